import NIOHTTP1

/// What an HTTP/1.1 request asks for.
enum GatewayRoute: Equatable {
    case call(EtcdMethod)
    case page(OperatorPage)
    case preflight
    /// A path of the gateway, or a page, asked for with a method that it does not know.
    case methodNotAllowed(allowed: String?)
    /// Below the gateway's prefix, where nothing is.
    case noSuchCall
    case notFound
}

/// Pages for operators and their tools.
enum OperatorPage: Equatable {
    case health, version, metrics
    case live(check: String?)
    case ready(check: String?)
    /// A checkpoint of the whole store, which `synod backup` asks for.
    case backup
    /// From which level on the log is written; etcd 3.4 has it there.
    case logLevel
}

extension GatewayRoute {
    private static let prefixes = ["/v3", "/v3beta", "/v3alpha"]

    init(_ method: HTTPMethod, path: String) {
        if method == .OPTIONS {
            self = .preflight
        } else if let page = OperatorPage(path: path) {
            let isAllowed =
                method == .GET || page == .metrics || method == .HEAD || page == .logLevel && method == .PUT
            self =
                isAllowed ? .page(page) : .methodNotAllowed(allowed: page == .logLevel ? "GET, PUT" : "GET")
        } else if let prefix = Self.prefixes.first(where: { path.hasPrefix($0 + "/") }) {
            guard let call = MethodTable.byGatewayPath[String(path.dropFirst(prefix.count))] else {
                self = .noSuchCall
                return
            }
            self = method == .POST ? .call(call) : .methodNotAllowed(allowed: nil)
        } else {
            self = .notFound
        }
    }
}

extension OperatorPage {
    fileprivate init?(path: String) {
        switch path {
        case "/health": self = .health
        case "/version": self = .version
        case "/metrics": self = .metrics
        case "/synod/backup": self = .backup
        case "/config/local/log": self = .logLevel
        case "/livez", "/livez/": self = .live(check: nil)
        case "/readyz", "/readyz/": self = .ready(check: nil)
        default:
            if path.hasPrefix("/livez/") {
                self = .live(check: String(path.dropFirst(7)))
            } else if path.hasPrefix("/readyz/") {
                self = .ready(check: String(path.dropFirst(8)))
            } else {
                return nil
            }
        }
    }
}
