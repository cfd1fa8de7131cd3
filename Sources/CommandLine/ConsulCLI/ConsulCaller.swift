import CommandSupport
import ConsulDialect
import NIOHTTP1
import NIOPosix
import TLS
import TextForms

/// Asks a server that speaks Consul's HTTP API, a Synod or another, as a command line says.
package struct ConsulCaller: Sendable {
    /// What came back, and at which index.
    package struct Reply {
        package var body: [UInt8]
        package var index: String

        var text: String { String(decoding: body, as: UTF8.self) }
    }

    /// Those of each verb that asks a server.
    package static let flags: [ServerFlag] = [
        .option(
            "http-addr", .text,
            """
            Address of the agent's HTTP API: HOST:PORT, a URL or unix://PATH. Default: \
            CONSUL_HTTP_ADDR, or else 127.0.0.1:8500.
            """),
        .option(
            "token", .text,
            """
            ACL token for the requests. Default: the content of CONSUL_HTTP_TOKEN_FILE, or else \
            CONSUL_HTTP_TOKEN.
            """),
        .option(
            "token-file", .text,
            """
            File that contains the ACL token. It takes precedence over -token, \
            CONSUL_HTTP_TOKEN_FILE and CONSUL_HTTP_TOKEN.
            """),
        .option("datacenter", .text, "Datacenter to query. Default: the agent's datacenter."),
        .option("stale", .bool, "Let any server respond from its local data, which may be stale."),
        .option(
            "ca-file", .text,
            """
            CA certificate (PEM) that verifies the agent over HTTPS. Default: CONSUL_CACERT, or \
            else the system's trust store.
            """),
        .option(
            "client-cert", .text, "Client certificate (PEM) for mutual TLS. Default: CONSUL_CLIENT_CERT."),
        .option(
            "client-key", .text, "Private key (PEM) of the client certificate. Default: CONSUL_CLIENT_KEY."),
        .option(
            "tls-server-name", .text,
            """
            Host name that the agent's certificate must contain. Default: CONSUL_TLS_SERVER_NAME, \
            or else the host in the agent's address.
            """),
    ]

    /// For a read that waits, beyond the time for which the server is to hold it.
    private static let graceSeconds: Int64 = 60

    private let call: MemberCall
    /// Sent with every request.
    package var headers: [(String, String)]
    private let places: [(String, String)]

    /// The environment speaks where the command line does not.
    package init(_ line: VerbLine, environment: [String: String]) throws(UsageError) {
        func text(_ flag: String, _ variable: String) -> String? {
            (line.text(flag) ?? environment[variable]).flatMap { $0.isEmpty ? nil : $0 }
        }
        var address = text("http-addr", "CONSUL_HTTP_ADDR") ?? "127.0.0.1:8500"
        if !address.contains("://") {
            let isEncrypted = GoSyntax.bool(environment["CONSUL_HTTP_SSL"] ?? "") == true
            address = (isEncrypted ? "https://" : "http://") + address
        }
        let url = try ServerURL(address)
        var encryption: TLSCaller?
        if url.isEncrypted {
            do {
                encryption = try TLSCaller(
                    authorities: text("ca-file", "CONSUL_CACERT"),
                    certificate: text("client-cert", "CONSUL_CLIENT_CERT"),
                    key: text("client-key", "CONSUL_CLIENT_KEY"),
                    verifies: GoSyntax.bool(environment["CONSUL_HTTP_SSL_VERIFY"] ?? "") != false)
            } catch { throw UsageError(message: "\(error)") }
        }
        var call = MemberCall(url: url, encryption: encryption)
        call.certifiedName = text("tls-server-name", "CONSUL_TLS_SERVER_NAME")
        self.call = call
        var token = text("token", "CONSUL_HTTP_TOKEN").map(Secrets.token)
        // Either flag takes precedence over both environment variables.
        let usesTokenFlag: Bool = line.text("token") ?? "" != "" && line.text("token-file") ?? "" == ""
        if !usesTokenFlag, let file = text("token-file", "CONSUL_HTTP_TOKEN_FILE") {
            token = try Secrets.readToken(from: file)
        }
        headers = token.map { [("X-Consul-Token", $0)] } ?? []
        places =
            (line.text("datacenter").map { [("dc", $0)] } ?? [])
            + (line.isTrue("stale") ? [("stale", "")] : [])
    }

    /// - Parameters:
    ///   - path: behind `/v1/`, with its own parts escaped.
    ///   - doing: what an error begins with.
    package func ask(
        _ path: String, _ method: HTTPMethod = .GET, _ query: [(String, String)] = [], body: [UInt8] = [],
        doing: String = "Error querying Consul agent"
    ) throws -> Reply {
        do { return try send(path, method, query, body) } catch let failure as MemberCall.Failure {
            throw UsageError(message: "\(doing): \(description(of: failure))")
        }
    }

    /// As `ask`, and null where there is no such thing.
    func find(
        _ path: String, _ query: [(String, String)] = [], doing: String = "Error querying Consul agent"
    ) throws -> Reply {
        do { return try send(path, .GET, query, []) } catch let failure as MemberCall.Failure {
            if failure.status == 404 {
                return Reply(body: Array("null".utf8), index: Self.index(failure.headers))
            }
            throw UsageError(message: "\(doing): \(description(of: failure))")
        }
    }

    package func json(
        _ path: String, _ query: [(String, String)] = [], doing: String = "Error querying Consul agent"
    ) throws -> JSONValue {
        try Self.json(try ask(path, query, doing: doing).body)
    }

    func json(_ path: String, _ method: HTTPMethod, body: JSONValue, doing: String) throws -> JSONValue {
        try Self.json(try ask(path, method, body: body.encoded(), doing: doing).body)
    }

    /// Passes on the body as it arrives, which may pause for up to a year.
    func stream(_ target: String, doing: String, into write: ([UInt8]) -> Void) throws {
        var call: MemberCall = call
        call.patienceSeconds = 365 * 86_400
        do { try call.send(.GET, "/v1/\(target)", headers: headers, into: write) } catch let failure
            as MemberCall.Failure
        {
            throw UsageError(message: "\(doing): \(description(of: failure))")
        }
    }

    private func ask(_ path: String, _ query: [(String, String)], doing: String) throws -> Reply {
        try ask(path, .GET, query, doing: doing)
    }

    static func json(_ bytes: [UInt8]) throws(UsageError) -> JSONValue {
        do { return try JSONReader.value(in: bytes) } catch {
            throw UsageError(
                message: "Error decoding the response: invalid JSON (\(error)); "
                    + "check that the address is that of a Consul HTTP API")
        }
    }

    private func description(of failure: MemberCall.Failure) -> String {
        guard let status = failure.status else { return "\(call.url.text): \(failure.reason)" }
        return "Unexpected response code: \(status) (\(failure.reason))"
    }

    private func send(
        _ path: String, _ method: HTTPMethod, _ query: [(String, String)], _ body: [UInt8]
    ) throws -> Reply {
        var call = call
        if let wait = query.first(where: { $0.0 == "wait" }).flatMap({ GoDuration.nanoseconds($0.1) }) {
            // The server adds up to a sixteenth, so that not all come back at once.
            call.patienceSeconds = wait / 1_000_000_000 * 17 / 16 + Self.graceSeconds
        }
        let pairs = (query + places).map { name, value in
            value.isEmpty ? name : "\(name)=\(Self.escaped(value, keeping: ""))"
        }
        var received: [UInt8] = []
        let answered = try call.send(
            method, "/v1/\(path)" + (pairs.isEmpty ? "" : "?" + pairs.joined(separator: "&")),
            headers: headers, body: body
        ) { received += $0 }
        return Reply(body: received, index: Self.index(answered))
    }

    /// Zero would mean that nobody waits.
    private static func index(_ headers: HTTPHeaders) -> String {
        headers.first(name: "X-Consul-Index").flatMap { $0 == "0" ? nil : $0 } ?? "1"
    }

    /// Between two tries. Blocks.
    package static func pause(seconds: Int64) {
        try? MultiThreadedEventLoopGroup.singleton.next().scheduleTask(in: .seconds(seconds)) {}.futureResult
            .wait()
    }

    /// A part of a path or of a query, with whatever could mean something else as percent signs.
    package static func escaped(_ text: String, keeping kept: String = "/") -> String {
        PercentEncoding(alphanumericsAnd: "-._~" + kept).encode(text)
    }
}
