import Endpoints
import GRPC
import HTTP
import Listening
import NIOCore
import NIOHTTP1
import NIOWebSocket

/// Serves the HTTP/1.1 requests of one connection: the JSON gateway and the operators' pages.
final class GatewayRequests: HTTPRequests, GatewayConnection {
    /// What the listener is for.
    enum Offer {
        case all
        /// Everything but the JSON gateway.
        case pages
        /// Only metrics and health checks.
        case operators
    }

    private let connection: HTTPConnection
    private let endpoint: EtcdEndpoint
    private let offer: Offer
    private let client: ClientOrigin
    private var call: GatewayCall?
    private var download: BackupDownload?
    private var bodyBytes = 0
    /// Of a request for a page that takes one.
    private var pageBody: [UInt8] = []

    init(on connection: HTTPConnection, endpoint: EtcdEndpoint, offer: Offer, origin: ClientOrigin) {
        self.connection = connection
        self.endpoint = endpoint
        self.offer = offer
        client = origin
        let access: AccessSettings = endpoint.server.access
        connection.browserCheck = BrowserCheck(
            origins: Array(access.origins), hostNames: Array(access.hosts), isEncrypted: origin.isEncrypted)
    }

    /// A body of JSON, where bytes take four thirds of their room, for the largest message that gRPC takes.
    private var bodyLimit: Int { maxMessageBytes / 3 * 4 + (64 << 10) }
    var maxMessageBytes: Int { endpoint.limits.requestBytes + (512 << 10) }
    var background: ReadPool { endpoint.server.reads }
    var meter: ConnectionMeter? { connection.channel.flatMap { ConnectionMeter.of($0) } }
    var eventLoop: any EventLoop { endpoint.eventLoop }

    // MARK: The connection

    func onReadComplete() { endpoint.flush() }

    func onRoom() {
        call?.drained()
        download?.drained()
    }

    func onResponseEnd() {
        call = nil
        download = nil
    }

    /// It may take longer than the process has; the client sees that the end is missing.
    func onDraining() { if download != nil { connection.breakOff() } }

    func onAbandon() {
        let (call, download) = (call, download)
        onResponseEnd()
        call?.abandon()
        download?.abandon()
        endpoint.flush()
    }

    func headers(for request: HTTPRequestHead) -> HTTPHeaders {
        guard let origin = endpoint.server.access.allowedOrigin(for: request.headers.first(name: "origin")),
            !Self.isForBackup(request)
        else { return HTTPHeaders() }
        return [
            "Access-Control-Allow-Headers": "accept, content-type, authorization",
            "Access-Control-Allow-Methods": "POST, GET, OPTIONS, PUT, DELETE",
            "Access-Control-Allow-Origin": origin,
        ]
    }

    /// No web page may read a backup, whatever `--cors` says.
    private static func isForBackup(_ request: HTTPRequestHead) -> Bool {
        // The common case needs no parsing: only an escape could spell the path differently.
        if request.uri.hasPrefix("/v3/"), !request.uri.utf8.contains(UInt8(ascii: "%")) { return false }
        guard case .path(let path) = RequestTarget(request.method, request.uri),
            case .page(.backup) = GatewayRoute(.GET, path: path)
        else { return false }
        return true
    }

    // MARK: Requests

    func onHead(_ head: HTTPRequestHead) {
        bodyBytes = 0
        pageBody = []
        let path: String
        switch RequestTarget(head.method, head.uri) {
        case .path(let text): path = text
        case .moved: return
        case .malformed: return connection.refuse(.badRequest)
        }
        guard case .call(let method) = GatewayRoute(head.method, path: path), offer == .all else { return }
        if let length = head.headers.first(name: "content-length").flatMap({ Int($0) }), length > bodyLimit {
            return refuseBody()
        }
        connection.askForBody()
        let call = GatewayCall(method: method.description, handler: self)
        self.call = call
        let metadata = GRPCMetadata(gatewayHeaders: head.headers)
        let timeout = head.headers.first(name: "grpc-timeout")
        guard call.begin(GatewayTimeout(timeout), text: timeout ?? "", on: eventLoop) else { return }
        // As with etcd's, a certificate on this way is that of whoever stands in between.
        call.receiver = endpoint.open(
            call, method: method, metadata: metadata, by: Credential(metadata, certificateName: nil),
            from: client)
    }

    func onBody(_ bytes: ByteBuffer) {
        guard let call else {
            if pageBody.count <= OperatorPages.bodyLimit { pageBody += bytes.readableBytesView }
            return
        }
        bodyBytes += bytes.readableBytes
        guard bodyBytes <= bodyLimit || call.isStream else { return refuseBody() }
        call.onBody(bytes, limit: bodyLimit)
    }

    func onEnd(of head: HTTPRequestHead) {
        if let call { return call.onBodyEnd() }
        let path: String
        switch RequestTarget(head.method, head.uri) {
        case .path(let text): path = text
        case .moved(let location): return connection.respondMoved(to: location)
        case .malformed: return
        }
        if offer == .all, let opening = WebSocketOpening(head),
            case .call(let method) = GatewayRoute(.POST, path: path)
        {
            return goOn(opening, method, head)
        }
        switch GatewayRoute(head.method, path: path) {
        case .preflight: connection.respond(.ok, [])
        case .page(let page) where offer == .operators && !page.isForMonitoring:
            connection.respondText(.notFound, "404 page not found\n")
        case .page(.backup) where head.method == .GET:
            let metadata = GRPCMetadata(gatewayHeaders: head.headers)
            do throws(EtcdFault) {
                let event = try endpoint.authorizePage(
                    .backup, action: "begin a backup", Credential(metadata, certificateName: nil),
                    from: client)
                endpoint.server.authorizer.audit.succeeded(event)
            } catch {
                return connection.respondText(GatewayError.httpStatus(error.code), error.message + "\n")
            }
            download = BackupDownload(
                to: connection, on: endpoint.eventLoop, from: endpoint.service,
                readingIn: endpoint.server.reads)
            download?.begin(uri: head.uri)
        case .page(.logLevel):
            let credential = Credential(GRPCMetadata(gatewayHeaders: head.headers), certificateName: nil)
            OperatorPages.logLevel(
                head.method == .PUT ? pageBody : nil, by: credential, from: client, endpoint, connection)
        case .page(let page): OperatorPages.serve(page, QueryParameters(uri: head.uri), endpoint, connection)
        case .methodNotAllowed(let allowed):
            connection.respondText(
                .methodNotAllowed, "Method Not Allowed\n", extra: allowed.map { [("Allow", $0)] } ?? [])
        case .noSuchCall where offer == .all: connection.respondText(.notFound, "Not Found\n")
        case .notFound, .noSuchCall, .call: connection.respondText(.notFound, "404 page not found\n")
        }
    }

    private func refuseBody() {
        let call = call
        self.call = nil
        call?.abandon()
        let status = GRPCStatus(
            .resourceExhausted, "grpc: received message larger than max (more than \(maxMessageBytes))")
        connection.refuse(.payloadTooLarge, GatewayError.unary(status), type: "application/json")
    }

    /// The connection is a WebSocket's from here on.
    private func goOn(_ opening: WebSocketOpening, _ method: EtcdMethod, _ head: HTTPRequestHead) {
        let (endpoint, limit, client) = (endpoint, bodyLimit, client)
        let socket = WebSocketHandler(endpoint: endpoint, maxMessageBytes: maxMessageBytes, bodyLimit: limit)
        connection.upgrade(opening.answer) {
            [
                WebSocketFrameEncoder(), ByteToMessageHandler(WebSocketFrameDecoder(maxFrameSize: limit)),
                NIOWebSocketFrameAggregator(
                    minNonFinalFragmentSize: 0, maxAccumulatedFrameCount: 1 << 16,
                    maxAccumulatedFrameSize: limit), socket,
            ]
        } then: {
            socket.begin(method, head.headers, from: client)
            endpoint.flush()
        }
    }

    // MARK: Responses of calls

    var unwrittenBytes: Int { connection.unwrittenBytes }

    func respond(_ status: HTTPResponseStatus, _ body: [UInt8], type: String?, extra: [(String, String)]) {
        connection.respond(status, body, type: type, extra: extra)
    }

    func beginStream(_ status: HTTPResponseStatus, type: String, extra: [(String, String)]) {
        connection.beginStream(status, type: type, extra: extra)
    }

    func writeStream(_ bytes: [UInt8]) { connection.writeStream(bytes) }
    func endResponse() { connection.endResponse() }
}

extension OperatorPage {
    fileprivate var isForMonitoring: Bool {
        switch self {
        case .health, .live, .ready, .metrics: true
        case .version, .backup, .logLevel: false
        }
    }
}
