import Automata
import TextForms

/// Sends HTTP/1.1 requests one at a time, and keeps its connection until a request fails.
@Simulated final class HTTPClient {
    struct Response {
        var status: Int = 0
        /// With names in lowercase.
        var headers: [String: String] = [:]
        var body: String = ""

        /// The first field of that name in the JSON body, at any depth.
        subscript(field: String) -> String? {
            var reader = FormReader(body)
            return (try? reader.form()).flatMap { Self.find(field, in: $0) }
        }

        func number(_ field: String) -> UInt64 { self[field].flatMap { UInt64($0) } ?? 0 }

        private static func find(_ field: String, in form: Form) -> String? {
            switch form {
            case .map(let parts):
                let name: Int? = stride(from: 0, to: parts.count - 1, by: 2).first {
                    parts[$0] == .quoted(field)
                }
                return name.map { parts[$0 + 1].text } ?? find(field, in: .list(parts))
            case .list(let parts): return parts.lazy.compactMap { find(field, in: $0) }.first
            default: return nil
            }
        }
    }

    /// If this is nil, each connection goes to any of the client's servers.
    var server: Machine? {
        didSet { connection = nil }
    }
    /// The connection of the latest request.
    private(set) weak var latestConnection: Connection?
    private let client: ClientProcess
    private let port: UInt64
    private var connection: Connection?

    init(_ client: ClientProcess, port: UInt64, server: Machine? = nil) {
        (self.client, self.port, self.server) = (client, port, server)
    }

    /// - Parameter line: The method and the target, such as `GET /readyz`.
    /// - Parameter statuses: Any other is a failure. Nil accepts all.
    @discardableResult
    func send(
        _ line: String, _ body: String = "", headers: [String] = [], accepting statuses: [Int]? = [200],
        timeout: TimeSpan = .seconds(8)
    ) async throws -> Response {
        let open: Connection =
            if let kept: Connection = connection.take() { kept } else {
                try await Connection(client, to: server ?? client.anyServer(), port: port)
            }
        latestConnection = open
        open.deadline = World.now + timeout
        open.send(Self.request(line, body, headers: headers))
        let response: Response = try await Self.response(from: open)
        guard statuses?.contains(response.status) ?? true else {
            throw RequestFailure("\(line): \(response.status) \(response.body.prefix(200))")
        }
        if response.headers["connection"] != "close" { connection = open }
        return response
    }

    static func request(_ line: String, _ body: String, headers: [String]) -> [UInt8] {
        let head: [String] = ["\(line) HTTP/1.1", "Host: localhost", "Content-Length: \(body.utf8.count)"]
        return Array((head + headers + ["", body]).joined(separator: "\r\n").utf8)
    }

    private static func response(from connection: Connection) async throws -> Response {
        var response = Response()
        let first: String = try await connection.readLine()
        guard let status = Int(first.dropFirst(9).prefix(3)) else {
            World.fail("a response begins with \(first)")
        }
        response.status = status
        while case let line:String = try await connection.readLine(), !line.isEmpty {
            let name: Substring = line.prefix { $0 != ":" }
            response.headers[name.lowercased()] = String(line[name.endIndex...].dropFirst(2))
        }
        var body: [UInt8] = try await connection.read(Int(response.headers["content-length"] ?? "") ?? 0)
        while response.headers["transfer-encoding"] == "chunked" {
            let size = Int(try await connection.readLine(), radix: 16) ?? 0
            body += try await connection.read(size + 2).dropLast(2)
            if size == 0 { break }
        }
        response.body = String(decoding: body, as: UTF8.self)
        return response
    }
}
