import HTTP
import NIOCore
import NIOHTTP1

/// The requests of one connection of a client.
final class ConsulRequests: HTTPRequests {
    private let connection: HTTPConnection
    private let endpoint: ConsulEndpoint
    private var body: [UInt8] = []
    private var call: ConsulCall?

    init(on connection: HTTPConnection, _ endpoint: ConsulEndpoint) {
        self.connection = connection
        self.endpoint = endpoint
    }

    private var bodyLimit: Int {
        connection.head?.uri.hasPrefix("/v1/snapshot") == true
            ? SnapshotArchive.mostBytes : endpoint.server.settings.maxBodyBytes
    }

    func onHead(_ head: HTTPRequestHead) {
        body = []
        let length = head.headers.first(name: "content-length").flatMap { Int($0) } ?? 0
        guard length <= bodyLimit else { return refuseBody(length, head) }
        if head.method == .PUT, head.uri.hasPrefix("/v1/snapshot") {
            // Nobody else may have this process keep so much.
            let call = ConsulCall(head, path: "/v1/snapshot", [], on: connection, endpoint)
            do { try call.rights().demand(.write, .acl) } catch {
                return connection.refuse(
                    error.status, Array(error.text.utf8), type: "text/plain; charset=utf-8")
            }
        }
        connection.askForBody()
    }

    func onBody(_ bytes: ByteBuffer) {
        body += bytes.readableBytesView
        if body.count > bodyLimit, let head = connection.head { refuseBody(body.count, head) }
    }

    /// Vault looks for these words.
    private func refuseBody(_ count: Int, _ head: HTTPRequestHead) {
        let limit = head.uri.hasPrefix("/v1/txn") ? "txn_max_req_len" : "kv_max_value_size"
        let text =
            "Request body(\(count) bytes) too large, max size: \(bodyLimit) bytes. "
            + "See https://www.consul.io/docs/agent/options.html#\(limit)."
        connection.refuse(
            .payloadTooLarge, Array(text.utf8), type: "text/plain; charset=utf-8",
            extra: [("X-Consul-Default-Acl-Policy", endpoint.server.access.settings.policy)])
    }

    func onEnd(of head: HTTPRequestHead) {
        let path: String
        switch RequestTarget(head.method, head.uri) {
        case .path(let text): path = text
        case .moved(let location): return connection.respondMoved(to: location)
        case .malformed: return connection.respond(.badRequest, [])
        }
        // Whoever asks so has not meant it.
        guard !path.utf8.contains(where: { $0 < 0x20 || $0 == 0x7F }) else {
            return connection.respond(.badRequest, [])
        }
        if path == "/v1/kv" { return connection.respondMoved(to: "/v1/kv/" + Self.query(of: head.uri)) }
        if path == "/" || path == "/ui" { return connection.respondMoved(to: "/ui/") }
        // Checks ask for it as well as people.
        if path.hasPrefix("/ui/") {
            return connection.respond(.ok, Self.frontPage, type: "text/html; charset=utf-8")
        }
        guard let route = ConsulRoute(path: path) else { return connection.respond(.notFound, []) }
        let call = ConsulCall(head, path: path, body, on: connection, endpoint)
        self.call = call
        body = []
        call.begin(route)
    }

    private static let frontPage = Array(
        """
        <!doctype html>
        <html lang="en"><meta charset="utf-8"><title>Synod</title>
        <h1>Synod serves Consul's clients here</h1>
        <ul>
        <li><a href="/v1/catalog/services?pretty">services</a>
        <li><a href="/v1/catalog/nodes?pretty">nodes</a>
        <li><a href="/v1/health/state/any?pretty">checks</a>
        <li><a href="/v1/session/list?pretty">sessions</a>
        <li><a href="/v1/kv/?keys&amp;pretty">keys</a>
        </ul>
        </html>

        """.utf8)

    private static func query(of uri: String) -> Substring {
        uri.firstIndex(of: "?").map { uri[$0...] } ?? ""
    }

    func onReadComplete() { endpoint.flushWithOthers() }

    func onResponseEnd() { call = nil }

    func onAbandon() {
        let call = call
        self.call = nil
        call?.abandon()
        endpoint.server.settings.logReaders.remove(connection)
    }

    /// Its answer says that the connection ends.
    func onDraining() {
        call?.endWait()
        if endpoint.server.settings.logReaders.remove(connection) { connection.endResponse() }
    }
}
