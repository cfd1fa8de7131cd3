import CCrypto
import Endpoints
import GRPC
import HTTP
import Listening
import NIOCore
import NIOHTTP1
import NIOWebSocket

/// A call of the gateway over a WebSocket (RFC 6455), for pages in browsers that watch: each message of the client is a
/// request in JSON, and each message to it a line that the gateway would write.
///
/// The handshake is an ordinary GET, after which this handler takes the place of `HTTPConnection` and of HTTP's codecs.
final class WebSocketHandler: ChannelInboundHandler, GatewayConnection {
    typealias InboundIn = WebSocketFrame
    typealias OutboundOut = WebSocketFrame

    private let endpoint: EtcdEndpoint
    private let bodyLimit: Int
    let maxMessageBytes: Int
    private var context: ChannelHandlerContext!
    private var call: GatewayCall?
    private var isClosing = false
    private(set) var meter: ConnectionMeter?
    private(set) var unwrittenBytes = 0

    init(endpoint: EtcdEndpoint, maxMessageBytes: Int, bodyLimit: Int) {
        self.endpoint = endpoint
        self.maxMessageBytes = maxMessageBytes
        self.bodyLimit = bodyLimit
    }

    var background: ReadPool { endpoint.server.reads }
    var eventLoop: any EventLoop { endpoint.eventLoop }

    func begin(_ method: EtcdMethod, _ headers: HTTPHeaders, from origin: ClientOrigin) {
        var metadata = GRPCMetadata(gatewayHeaders: headers)
        // A page can send no other header with a handshake.
        let words = headers[canonicalForm: "sec-websocket-protocol"]
        if words.count == 2, words[0] == "Bearer" {
            metadata.entries.append(("authorization", String(words[1])))
        }
        let call = GatewayCall(method: method.description, handler: self)
        self.call = call
        call.receiver = endpoint.open(
            call, method: method, metadata: metadata, by: Credential(metadata, certificateName: nil),
            from: origin)
    }

    // MARK: Frames

    func handlerAdded(context: ChannelHandlerContext) {
        self.context = context
        meter = ConnectionMeter.of(context.channel)
        meter?.setInput(.idle)
    }

    func handlerRemoved(context: ChannelHandlerContext) {
        abandon()
        self.context = nil
    }

    func channelInactive(context: ChannelHandlerContext) {
        abandon()
        context.fireChannelInactive()
    }

    func errorCaught(context: ChannelHandlerContext, error: any Error) {
        let code: WebSocketErrorCode =
            error is NIOWebSocketFrameAggregator.Error ? .messageTooLarge : .protocolError
        abandon()
        close(code)
    }

    func channelReadComplete(context: ChannelHandlerContext) {
        endpoint.flush()
        context.fireChannelReadComplete()
    }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        let frame = unwrapInboundIn(data)
        meter?.setInput(.idle)
        // The meter counts the bytes of a message until it is complete, also across control frames.
        if frame.opcode == .text || frame.opcode == .binary {
            meter?.setHeldBytes(0)
        } else {
            // A client's control frame has 6 bytes of header.
            meter?.setHeldBytes(max(0, (meter?.inputBytes ?? 0) - frame.length - 6))
        }
        switch frame.opcode {
        case .text, .binary:
            guard let call else { return }
            call.onBody(frame.unmaskedData, limit: bodyLimit)
            // What takes one request has it now.
            if !call.takesMany { call.onBodyEnd() }
        case .ping: send(.pong, frame.unmaskedData)
        case .connectionClose:
            abandon()
            close(.normalClosure)
        default: break
        }
    }

    private func abandon() {
        let call = call
        self.call = nil
        call?.abandon()
        endpoint.flush()
    }

    // MARK: Answers

    func respond(_ status: HTTPResponseStatus, _ body: [UInt8], type: String?, extra: [(String, String)]) {
        writeStream(body)
        endResponse()
    }

    func beginStream(_ status: HTTPResponseStatus, type: String, extra: [(String, String)]) {}

    func writeStream(_ bytes: [UInt8]) {
        guard let context, !isClosing else { return }
        let message = bytes.last == UInt8(ascii: "\n") ? bytes.dropLast() : bytes[...]
        unwrittenBytes += message.count
        let promise = context.eventLoop.makePromise(of: Void.self)
        promise.futureResult.assumeIsolated().whenComplete { [weak self] _ in self?.onWritten(message.count) }
        send(.text, ByteBuffer(bytes: message), promise)
    }

    private func onWritten(_ count: Int) {
        let before = unwrittenBytes
        unwrittenBytes -= count
        if before >= HTTPConnection.lowWaterBytes, unwrittenBytes < HTTPConnection.lowWaterBytes {
            call?.drained()
        }
    }

    func endResponse() {
        call = nil
        close(.normalClosure)
    }

    private func close(_ code: WebSocketErrorCode) {
        guard let context, !isClosing else { return }
        isClosing = true
        var reason = ByteBuffer()
        reason.write(webSocketErrorCode: code)
        let promise = context.eventLoop.makePromise(of: Void.self)
        promise.futureResult.assumeIsolated().whenComplete { _ in context.close(promise: nil) }
        send(.connectionClose, reason, promise)
    }

    private func send(
        _ opcode: WebSocketOpcode, _ data: ByteBuffer, _ promise: EventLoopPromise<Void>? = nil
    ) {
        guard let context else {
            promise?.fail(ChannelError.ioOnClosedChannel)
            return
        }
        context.writeAndFlush(
            wrapOutboundOut(WebSocketFrame(fin: true, opcode: opcode, data: data)), promise: promise)
    }
}

/// What a client says that wants to go on over a WebSocket.
struct WebSocketOpening {
    private let key: String
    private let hasProtocol: Bool

    /// Nil where it does not want that, or does not say it as RFC 6455 has it (section 4.2.1).
    init?(_ head: HTTPRequestHead) {
        let headers = head.headers
        func names(_ field: String) -> [String] { headers[canonicalForm: field].map { $0.lowercased() } }
        guard head.method == .GET, names("upgrade").contains("websocket"),
            names("connection").contains("upgrade"),
            names("sec-websocket-version") == ["13"], let key = headers.first(name: "sec-websocket-key")
        else { return nil }
        self.key = key
        hasProtocol = headers[canonicalForm: "sec-websocket-protocol"].first == "Bearer"
    }

    var answer: HTTPHeaders {
        var headers: HTTPHeaders = [
            "Upgrade": "websocket", "Connection": "upgrade", "Sec-WebSocket-Accept": accepted,
        ]
        if hasProtocol { headers.add(name: "Sec-WebSocket-Protocol", value: "Bearer") }
        return headers
    }

    /// The key and a text that the RFC gives, hashed by SHA-1: so a client sees that its words were understood.
    private var accepted: String {
        let text = Array((key + "258EAFA5-E914-47DA-95CA-C5AB0DC85B11").utf8)
        var hash = [UInt8](repeating: 0, count: 20)
        var count: UInt32 = 0
        let made = EVP_Digest(text, text.count, &hash, &count, EVP_sha1(), nil)
        precondition(made == 1 && count == 20, "libcrypto has no SHA-1")
        var encoded = [UInt8](repeating: 0, count: 4 * 7 + 1)
        let length = EVP_EncodeBlock(&encoded, hash, Int32(hash.count))
        return String(decoding: encoded.prefix(Int(length)), as: UTF8.self)
    }
}
