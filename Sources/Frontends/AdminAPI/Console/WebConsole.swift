import ChubbyProtocol
import Coordination
import Endpoints
import HTTP
import Listening
import NIOCore
import NIOHTTP1
import NIOPosix
import Synchronization
import TextForms

/// The web console of one member: its files, and the JSON routes below `api/` that its pages call.
///
///     request ─► `ConsoleRoute` ─► `ConsoleSessions` ─► `Viewer` ─► handler, which asks the viewer about every key
///
/// It uses no cookies, so a browser sends no credentials that the console's own script has not added.
package final class WebConsole: WebApplication {
    package struct Settings: Sendable {
        package var isReadOnly: Bool = false
        package var accountProviders: [any AccountProvider] = []
        package var maxConsulValueBytes: Int = 0
        package var maxZooKeeperFrameBytes: Int = 0

        package init() {}
    }

    /// What anybody may send, which is ample for a login.
    static let smallBodyBytes: Int = 64 << 10
    private static let maxPendingRequests: Int = 128

    private static let securityHeaders: [(String, String)] = [
        (
            "Content-Security-Policy",
            "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; connect-src 'self'; base-uri 'none'; "
                + "form-action 'none'; frame-ancestors 'none'; require-trusted-types-for 'script'; trusted-types 'none'"
        ),
        ("X-Frame-Options", "DENY"), ("X-Content-Type-Options", "nosniff"),
        ("Referrer-Policy", "no-referrer"),
        ("Cross-Origin-Resource-Policy", "same-origin"), ("Cache-Control", "no-store"),
    ]

    let settings: Settings
    let sessions = ConsoleSessions()
    let metrics = MetricsHistory()
    let authors = AuthorCache()
    private let samplers: Mutex<[Task<Void, any Error>]> = Mutex([])
    private let admin: Mutex<AdminServer?> = Mutex(nil)
    /// For reads of one page. Searches and counts wait for the admin API's one scan thread.
    private let reads = ReadPool(.singleton, limit: 2)
    private let pendingRequests: Atomic<Int> = Atomic(0)

    package init(_ settings: Settings) { self.settings = settings }

    /// Until then, the routes respond with status 503.
    package func open(_ server: AdminServer) { admin.withLock { $0 = server } }

    /// Begins to record the history for the charts.
    package func startSampling(_ server: AdminServer) {
        let tasks: [Task<Void, any Error>] = [
            Task { [metrics] in try await metrics.recordSamples(of: server) },
            Task { [metrics] in try await metrics.recordLeaders(of: server.service) },
        ]
        samplers.withLock { $0 += tasks }
    }

    package func stopSampling() { for task in samplers.withLock({ $0 }) { task.cancel() } }

    /// The limit that the API sets for its own clients.
    func maxValueBytes(of api: DataAPI, keyBytes: Int = 0, on server: AdminServer) -> Int {
        switch api {
        case .etcd: server.service.limits.requestBytes - keyBytes
        // A setData request has 20 bytes beside its path and its data.
        case .zookeeper: settings.maxZooKeeperFrameBytes - keyBytes - 20
        case .consul: settings.maxConsulValueBytes
        case .chubby: CellRequest.mostContentBytes
        }
    }

    package func maxBodyBytes(of request: WebRequest) -> Int {
        guard let server: AdminServer = admin.withLock({ $0 }),
            let viewer: Viewer = try? identify(request, on: server)
        else { return Self.smallBodyBytes }
        return DataAPI.allCases.filter(viewer.mayUse).reduce(Self.smallBodyBytes) {
            max($0, maxValueBytes(of: $1, on: server))
        }
    }

    package func respond(to request: WebRequest) async -> WebResponse {
        var response: WebResponse
        if request.path.hasPrefix("api/") {
            do { response = Self.response(200, try await serve(request)) } catch {
                let failure = AdminFailure(error)
                response = Self.response(failure.status, failure.response)
            }
        } else {
            response = ConsoleFiles.response(to: request)
        }
        response.headers += Self.securityHeaders
        return response
    }

    private static func response(_ status: Int, _ body: JSONValue) -> WebResponse {
        WebResponse(status: status, Array(body.adminEncoded.utf8), type: "application/json")
    }

    private func serve(_ request: WebRequest) async throws -> JSONValue {
        // A page of another origin needs a preflight for this header, and no preflight is answered.
        guard request.head.headers.contains(name: "x-synod-console") else {
            throw AdminFailure(status: 403, "the request lacks the header X-Synod-Console")
        }
        guard let server: AdminServer = admin.withLock({ $0 }) else {
            throw AdminFailure.unavailable("the member is starting")
        }
        let route: ConsoleRoute = try ConsoleRoute.find(request)
        let pending: Int = pendingRequests.add(1, ordering: .relaxed).newValue
        defer { pendingRequests.subtract(1, ordering: .relaxed) }
        guard pending <= Self.maxPendingRequests else {
            throw AdminFailure(status: 429, "the console has too many requests in progress; try again")
        }
        let viewer: Viewer = try identify(request, on: server)
        var arguments = try AdminArguments(uri: request.head.uri, allowing: route.parameters)
        arguments.client = viewer.label
        do {
            try route.authorize(viewer, isReadOnly: settings.isReadOnly)
            return try await route.handler(
                ConsoleCall(
                    console: self, server: server, viewer: viewer, request: request, arguments: arguments))
        } catch let failure as AdminFailure where failure.status == 403 {
            server.audit.denied(
                AuditEvent(api: "console", action: route.path, by: viewer.label), because: failure.message)
            throw failure
        }
    }

    private func identify(_ request: WebRequest, on server: AdminServer) throws -> Viewer {
        let isSecured: Bool = server.isAnyAPISecured
        if !isSecured, !request.hasTrustedCertificate {
            try checkHost(request.head.headers.first(name: "host") ?? "")
        }
        let token: String = request.bearerToken
        let account: Account? =
            try token.isEmpty
            ? nil
            : server.service.read { (view: any OrderedReader) in
                if let login: Login = sessions.login(of: token, at: .now()) { return try login.account(view) }
                // A Consul token needs no session, so it also works through a client agent or a load balancer.
                return try settings.accountProviders.first { $0.api == .consul }?.logIn(
                    name: "", password: token, in: view)?.account(view)
            }
        return Viewer(
            account: account, origin: request.origin.label, isClusterSecured: isSecured,
            hasTrustedCertificate: request.hasTrustedCertificate)
    }

    /// The listeners check the name only on loopback. A console without a login needs the check on every address.
    private func checkHost(_ host: String) throws(AdminFailure) {
        guard BrowserCheck.isOwn(host: host) else {
            throw AdminFailure(
                status: 421,
                "no API is secured, so the console answers only under an IP address or a name of this server; add the name in \(AuditEvent.quoted(host)) to --console-hosts"
            )
        }
    }

    func read<Value: Sendable>(
        on server: AdminServer, _ body: @escaping @Sendable (any OrderedReader) throws -> Value
    ) async throws -> Value {
        try await server.scan(in: reads, body)
    }
}

extension WebRequest {
    var bearerToken: String {
        String((head.headers.first(name: "authorization") ?? "").trimmingPrefix("Bearer "))
    }
}

/// One authorized request of the console.
struct ConsoleCall: Sendable {
    let console: WebConsole
    let server: AdminServer
    let viewer: Viewer
    let request: WebRequest
    let arguments: AdminArguments

    var api: DataAPI {
        get throws(AdminFailure) {
            _ = try arguments.required("api")
            return try DataAPI.selected(by: arguments)[0]
        }
    }

    /// Keys travel in base64, because they need not be UTF-8. An absent parameter is empty.
    func bytes(_ name: String) throws(AdminFailure) -> [UInt8] {
        guard let bytes: [UInt8] = try? Base64.decode(arguments[name] ?? "") else {
            throw .invalid("\(name) must be in base64")
        }
        return bytes
    }

    func read<Value: Sendable>(_ body: @escaping @Sendable (any OrderedReader) throws -> Value) async throws
        -> Value
    {
        try await console.read(on: server, body)
    }
}

extension JSONValue {
    init(base64 bytes: [UInt8]) { self = .text(String(decoding: Base64.encode(bytes), as: UTF8.self)) }

    /// An object with the fields of both.
    func merging(_ other: JSONValue) -> JSONValue { .members(fields + other.fields) }
}
