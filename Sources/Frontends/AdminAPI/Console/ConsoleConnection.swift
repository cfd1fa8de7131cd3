import Endpoints
import HTTP
import NIOCore
import NIOHTTP1

/// Serves the requests of one connection to the console's own listener. Used on its event loop only.
final class ConsoleConnection: HTTPRequests {
    private let console: WebConsole
    private let connection: HTTPConnection
    private let client: AdminClient
    private var body: [UInt8] = []
    private var maxBodyBytes: Int = 0

    init(_ console: WebConsole, _ connection: HTTPConnection, _ client: AdminClient) {
        (self.console, self.connection, self.client) = (console, connection, client)
    }

    func isForPage(_ request: HTTPRequestHead) -> Bool { true }

    func onHead(_ head: HTTPRequestHead) {
        body = []
        maxBodyBytes =
            head.method == .POST
            ? console.maxBodyBytes(of: request(head, path: "")) : WebConsole.smallBodyBytes
        connection.askForBody()
    }

    func onBody(_ bytes: ByteBuffer) {
        guard body.count + bytes.readableBytes <= maxBodyBytes else {
            return connection.refuse(
                .payloadTooLarge, "the request exceeds the limit of \(maxBodyBytes) bytes for this login")
        }
        body += bytes.readableBytesView
    }

    func onEnd(of head: HTTPRequestHead) {
        guard case .path(let path) = RequestTarget(head.method, head.uri) else {
            return connection.respond(.badRequest, [])
        }
        connection.serve(request(head, path: String(path.dropFirst())), with: console)
    }

    /// Hands over the body that has arrived.
    private func request(_ head: HTTPRequestHead, path: String) -> WebRequest {
        var request = WebRequest(head, path: path, body: exchange(&body, with: []), from: client.origin)
        request.hasTrustedCertificate = client.hasTrustedCertificate
        return request
    }
}

extension WebConsole {
    /// Adds the handlers to an accepted connection. Call it on the connection's event loop.
    package func configure(_ channel: any Channel, requiresCertificates: Bool) throws {
        let client = AdminClient(
            origin: ClientOrigin(of: channel, isEncrypted: false), hasTrustedCertificate: requiresCertificates
        )
        try channel.pipeline.syncOperations.configureHTTPServerPipeline(withErrorHandling: true)
        try channel.pipeline.syncOperations.addHandler(
            HTTPConnection(HTTPConnection.Rules(patience: .seconds(60))) {
                ConsoleConnection(self, $0, client)
            })
    }
}
