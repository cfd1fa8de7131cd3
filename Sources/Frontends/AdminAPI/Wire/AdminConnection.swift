import Endpoints
import HTTP
import NIOCore
import NIOHTTP1
import TextForms

/// Serves the requests of one connection to the admin API. Used on its event loop only.
final class AdminConnection: HTTPRequests {
    private let server: AdminServer
    private let connection: HTTPConnection
    private let client: AdminClient
    private let eventLoop: any EventLoop
    private var body: [UInt8] = []
    private var download: BackupDownload?
    /// Unlike other operations, it stops when its client has gone.
    private var undo: Task<JSONValue?, any Error>?

    init(
        _ server: AdminServer, _ connection: HTTPConnection, _ client: AdminClient,
        on eventLoop: any EventLoop
    ) {
        (self.server, self.connection, self.client, self.eventLoop) = (server, connection, client, eventLoop)
    }

    func onHead(_ head: HTTPRequestHead) {
        let limit: Int = (try? AdminRoute.find(head))?.maxBodyBytes ?? 0
        // A parameter in a body would be ignored, and the request would do something else than intended.
        guard
            head.headers.contains(name: "transfer-encoding")
                || head.headers["content-length"].contains(where: { Int($0) ?? .max > limit })
        else { return }
        connection.refuse(
            .badRequest,
            limit == 0
                ? "the admin API takes its parameters in the query, not in a body"
                : "the body needs a length of at most \(limit) bytes")
    }

    func onBody(_ bytes: ByteBuffer) { body += bytes.readableBytesView }

    func onEnd(of head: HTTPRequestHead) {
        let work: Task<JSONValue?, any Error> = Task { [server, client, body] in
            try await server.serve(head, body: body, from: client)
        }
        if (try? AdminRoute.find(head))?.operation == .undo { undo = work }
        eventLoop.makeFutureWithTask { try await work.value }
            .assumeIsolated().whenComplete { [self] (result: Result<JSONValue?, any Error>) in
                switch result {
                case .success(let response?): respond(200, response)
                case .success(nil): beginBackup(uri: head.uri)
                case .failure(let error):
                    let failure = AdminFailure(error)
                    respond(failure.status, failure.response)
                }
            }
    }

    func onRoom() { download?.drained() }

    func onAbandon() {
        download?.abandon()
        undo?.cancel()
    }

    private func beginBackup(uri: String) {
        guard connection.channel?.isActive == true else { return }
        download = BackupDownload(
            to: connection, on: eventLoop, from: server.service, readingIn: server.downloads)
        download?.begin(uri: uri)
    }

    private func respond(_ status: Int, _ response: JSONValue) {
        connection.respond(
            HTTPResponseStatus(statusCode: status), Array((response.adminEncoded + "\n").utf8),
            type: "application/json")
    }
}
