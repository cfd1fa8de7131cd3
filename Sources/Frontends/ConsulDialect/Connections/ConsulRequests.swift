import Coordination
import Endpoints
import HTTP
import NIOCore
import NIOHTTP1

/// The requests of one connection of a client.
final class ConsulRequests: HTTPRequests {
    private let connection: HTTPConnection
    private let endpoint: ConsulEndpoint
    private let body: RequestBody
    private var call: ConsulCall?
    /// What the web console accepts as the body of the current request. It also writes the larger values of other APIs.
    private var consoleBodyBytes: Int = 0
    private lazy var client: ClientLabel = ClientOrigin(of: connection.channel, isEncrypted: false).label

    init(on connection: HTTPConnection, _ endpoint: ConsulEndpoint) {
        self.connection = connection
        self.endpoint = endpoint
        body = RequestBody(endpoint.server)
    }

    func isForPage(_ request: HTTPRequestHead) -> Bool { request.isForConsulUI }

    func onHead(_ head: HTTPRequestHead) {
        body.reset()
        consoleBodyBytes = 0
        if head.method == .POST, head.uri.hasPrefix("/ui/api/put?") {
            let origin = ClientOrigin(of: connection.channel, isEncrypted: false)
            let request = WebRequest(head, path: "api/put", body: [], from: origin)
            consoleBodyBytes = endpoint.server.settings.console?.maxBodyBytes(of: request) ?? 0
        }
        let length = head.headers.first(name: "content-length").flatMap { UInt64($0) } ?? 0
        if admitBody(of: Int(clamping: length), head) { connection.askForBody() }
    }

    func onBody(_ bytes: ByteBuffer) {
        guard let head = connection.head, admitBody(of: body.count + bytes.readableBytes, head) else {
            return
        }
        body.append(bytes)
    }

    /// Returns false if it has refused the request.
    private func admitBody(of total: Int, _ head: HTTPRequestHead) -> Bool {
        if consoleBodyBytes > 0, total <= consoleBodyBytes { return true }
        do throws(ConsulFault) {
            try body.admit(total, head) { () throws(ConsulFault) in
                var path = ""
                if case .path(let text) = RequestTarget(head.method, head.uri) { path = text }
                let call: ConsulCall = makeCall(ConsulRequest(head, path: path, body: []), head)
                try BodyAuthorization(call: call).authorize(
                    ConsulRoute(path: path), isSnapshotUpload: RequestBody.isSnapshotUpload(head))
            }
            return true
        } catch {
            connection.refuse(
                error.status, Array(error.text.utf8), type: "text/plain; charset=utf-8",
                extra: [("X-Consul-Default-Acl-Policy", endpoint.server.access.settings.policy)])
            return false
        }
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
            if let console: any WebApplication = endpoint.server.settings.console {
                let origin: ClientOrigin = ClientOrigin(of: connection.channel, isEncrypted: false)
                return connection.serve(
                    WebRequest(
                        head, path: String(path.dropFirst("/ui/".count)), body: body.take(), from: origin),
                    with: console)
            }
            return connection.respond(.ok, Self.frontPage, type: "text/html; charset=utf-8")
        }
        guard let route = ConsulRoute(path: path) else { return connection.respond(.notFound, []) }
        let content: [UInt8] = body.take()
        var binaryKey: [UInt8]?
        // U+FFFD, which replaces invalid bytes, begins with 0xEF.
        if path.utf8.contains(0xEF), let bytes = RequestTarget.pathBytes(of: head.uri),
            !bytes.elementsEqual(path.utf8)
        {
            guard case .key(let key) = route else {
                return connection.respondText(.badRequest, "The name in the request path is not valid UTF-8.")
            }
            binaryKey = Array(bytes.dropFirst(path.utf8.count - key.utf8.count))
        }
        let call: ConsulCall = makeCall(
            ConsulRequest(head, path: path, body: content, binaryKey: binaryKey), head)
        self.call = call
        call.begin(route)
    }

    private func makeCall(_ request: ConsulRequest, _ head: HTTPRequestHead) -> ConsulCall {
        ConsulCall(request, headers: head.headers, from: client, respondingTo: .http(connection), endpoint)
    }

    private static let frontPage = Array(
        """
        <!doctype html>
        <html lang="en"><meta charset="utf-8"><title>Synod</title>
        <h1>Synod serves Consul's clients here</h1>
        <p>To serve the web console at this address, set <code>ui_config { enabled = true }</code> or <code>--consul-ui</code>.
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

    func onResponseEnd() {
        call = nil
        body.reset()
    }

    func onAbandon() {
        body.reset()
        let call = call
        self.call = nil
        call?.abandon()
        endpoint.server.settings.logReaders.remove(connection)
    }

    /// Its answer says that the connection ends.
    func onDraining() {
        if let call { QueryRunner(call: call).endWait() }
        if endpoint.server.settings.logReaders.remove(connection) { connection.endResponse() }
    }
}
