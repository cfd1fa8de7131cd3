import NIOCore
import NIOHPACK
import NIOHTTP2
import TextForms

/// gRPC on one connection: calls as frames of HTTP/2, and a ping where the server is silent for too long.
///
/// It stands directly behind SwiftNIO's codec, without a channel for each call, which would cost more than the call itself.
final class Connection: ChannelInboundHandler {
    typealias InboundIn = HTTP2Frame
    typealias OutboundOut = HTTP2Frame

    static let streamWindowBytes = 1 << 20
    private static let connectionWindowBytes = 16 << 20
    /// Servers throw out a client that pings more often than every 5 s.
    private static let pingInterval = TimeAmount.seconds(6)
    /// How long a server may be silent while a request waits, and then how long the answer to a ping may take.
    private static let patience = TimeAmount.seconds(2)
    /// Streams that only urgent calls may use, capped at half of the server's limit.
    private static let reservedStreams: Int = 8
    /// How long an additional connection stays open without a call.
    private static let idleTimeout: TimeAmount = .seconds(30)

    let address: ServerAddress
    private let transport: Transport
    private var context: ChannelHandlerContext?
    private(set) var exchanges: [HTTP2StreamID: Exchange] = [:]
    private var limitedCalls: Int = 0
    private var nextStream: Int32 = 1
    /// The server's SETTINGS_MAX_CONCURRENT_STREAMS. The default is what SwiftNIO assumes without it.
    private var streamLimit: Int = 100
    private var unacknowledgedBytes = 0
    private var isFlushDue = false
    private var hasGreeted = false
    /// Takes no new calls, and closes after its last one.
    private var isRetired = false
    private var failure: String?
    private var lastHeard = NIODeadline.now()
    private var lastPing = NIODeadline.distantPast
    private var nextLook: Scheduled<Void>?

    init(to address: ServerAddress, of transport: Transport) {
        self.address = address
        self.transport = transport
    }

    /// What stands before a connection in its pipeline.
    static func codec() -> NIOHTTP2Handler {
        var configuration = NIOHTTP2Handler.ConnectionConfiguration()
        configuration.initialSettings = [
            HTTP2Setting(parameter: .enablePush, value: 0),
            HTTP2Setting(parameter: .initialWindowSize, value: streamWindowBytes),
            HTTP2Setting(parameter: .maxFrameSize, value: 1 << 18),
            HTTP2Setting(parameter: .maxHeaderListSize, value: 1 << 16),
        ]
        configuration.headerBlockValidation = .disabled
        configuration.contentLengthValidation = .disabled
        return NIOHTTP2Handler(mode: .client, connectionConfiguration: configuration)
    }

    // MARK: Calls

    /// Whether the call would be sent at once. Beyond the limit SwiftNIO would queue it behind other calls.
    func hasFreeStream(for head: CallHead) -> Bool {
        exchanges.count < streamLimit - (head.isUrgent ? 0 : min(Self.reservedStreams, streamLimit / 2))
    }

    func isAtCallLimit(for head: CallHead) -> Bool {
        head.isLimited && limitedCalls >= transport.settings.maxConcurrentCalls
    }

    func start(_ exchange: Exchange) {
        if exchange.head.isLimited { limitedCalls += 1 }
        let stream = HTTP2StreamID(nextStream)
        nextStream += 2
        if exchanges.isEmpty { lastHeard = .now() }
        (exchange.connection, exchange.stream, exchanges[stream]) = (self, stream, exchange)
        var headers = HPACKHeaders()
        headers.reserveCapacity(6 + exchange.head.metadata.count)
        headers.add(name: ":method", value: "POST")
        headers.add(name: ":scheme", value: address.isEncrypted ? "https" : "http")
        headers.add(name: ":path", value: exchange.head.path)
        headers.add(name: ":authority", value: authority)
        headers.add(name: "content-type", value: "application/grpc")
        headers.add(name: "te", value: "trailers")
        for (name, value) in exchange.head.metadata { headers.add(name: name, value: value) }
        write(.headers(.init(headers: headers)), on: stream)
        sendUnsent(of: exchange)
        // The numbers of streams run out after a billion calls.
        if nextStream > .max - 2 { transport.stopUsing(self) }
    }

    private lazy var authority = address.authority

    func sendUnsent(of exchange: Exchange) {
        guard let stream = exchange.stream, let context else { return }
        for message in exchange.unsent {
            var buffer = context.channel.allocator.buffer(capacity: 5 + message.count)
            buffer.writeMultipleIntegers(UInt8(0), UInt32(message.count))
            buffer.writeBytes(message)
            let isLast: Bool = !exchange.isStream || exchange.head.hasOneRequest
            write(.data(.init(data: .byteBuffer(buffer), endStream: isLast)), on: stream)
        }
        exchange.unsent.removeAll()
    }

    /// Ends a call that the server takes for open.
    func reset(_ exchange: Exchange, _ failure: AttemptFailure?) {
        guard let stream = exchange.stream, exchanges[stream] != nil else { return }
        write(.rstStream(.cancel), on: stream)
        finish(stream, failure)
    }

    func openWindow(of exchange: Exchange) {
        guard let stream = exchange.stream, !exchange.isOver,
            exchange.unacknowledgedBytes >= Self.streamWindowBytes / 2, exchange.wantsMore
        else { return }
        write(.windowUpdate(windowSizeIncrement: exchange.unacknowledgedBytes), on: stream)
        exchange.unacknowledgedBytes = 0
    }

    /// Has all calls that can do so go on elsewhere. A write goes on waiting here, as no other server can say what became of it.
    func abandon(_ failure: AttemptFailure) {
        transport.note(silenceOf: address)
        transport.leave(self)
        for exchange in exchanges.values where exchange.head.isRepeatable { reset(exchange, failure) }
    }

    func retire() {
        isRetired = true
        if exchanges.isEmpty { close(.closed) }
    }

    func close(_ failure: AttemptFailure) {
        let ended = exchanges.values
        exchanges = [:]
        for exchange in ended { exchange.end(failure) }
        context?.close(promise: nil)
    }

    private func finish(_ stream: HTTP2StreamID, _ failure: AttemptFailure?) {
        let exchange: Exchange? = exchanges.removeValue(forKey: stream)
        if exchange?.head.isLimited == true { limitedCalls -= 1 }
        exchange?.end(failure)
        if isRetired, exchanges.isEmpty { context?.close(promise: nil) }
        transport.startWaitingCalls()
    }

    /// All that is written in one turn of the event loop leaves by one system call.
    private func write(_ payload: HTTP2Frame.FramePayload, on stream: HTTP2StreamID) {
        guard let context else { return }
        context.write(wrapOutboundOut(HTTP2Frame(streamID: stream, payload: payload)), promise: nil)
        guard !isFlushDue else { return }
        isFlushDue = true
        context.eventLoop.assumeIsolated().execute {
            self.isFlushDue = false
            self.context?.flush()
        }
    }

    // MARK: What the server sends

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        let frame = unwrapInboundIn(data)
        switch frame.payload {
        case .data(let payload):
            if case .byteBuffer(let bytes) = payload.data { onData(bytes, payload, on: frame.streamID) }
        case .headers(let payload): onHeaders(payload, on: frame.streamID)
        case .rstStream(.refusedStream): finish(frame.streamID, .notSent("\(address) refused the call"))
        case .rstStream(let code): finish(frame.streamID, .lost("\(address) reset the call: \(code)"))
        case .goAway(let last, _, _):
            transport.stopUsing(self)
            for stream in exchanges.keys where stream > last {
                finish(stream, .notSent("\(address) is stopping"))
            }
        case .settings(.settings(let settings)):
            streamLimit = settings.last { $0.parameter == .maxConcurrentStreams }?.value ?? streamLimit
            guard !hasGreeted else { return transport.startWaitingCalls() }
            hasGreeted = true
            write(.windowUpdate(windowSizeIncrement: Self.connectionWindowBytes), on: .rootStream)
            lookAtSilence()
            transport.onConnected(self)
        default: break
        }
    }

    func channelReadComplete(context: ChannelHandlerContext) { lastHeard = .now() }

    private func onHeaders(_ payload: HTTP2Frame.FramePayload.Headers, on stream: HTTP2StreamID) {
        guard let exchange = exchanges[stream] else { return }
        let status = payload.headers.first(name: ":status") ?? "200"
        guard status == "200" else {
            return reset(exchange, .lost("\(address) responded with HTTP status \(status)"))
        }
        guard payload.endStream else { return }
        let code = payload.headers.first(name: "grpc-status").flatMap { Int($0) }
        var failure: AttemptFailure?
        if code != 0 {
            let message = PercentEncoding.decode(Substring(payload.headers.first(name: "grpc-message") ?? ""))
            failure = .status(
                CallStatus(code: code.flatMap(CallStatus.Code.init) ?? .unknown, message: message))
        }
        if case .status(let status) = failure, status.code == .unavailable {
            transport.prefer(otherThan: self)
        }
        if exchange.isStream { reset(exchange, failure) } else { finish(stream, failure) }
    }

    private func onData(
        _ bytes: ByteBuffer, _ payload: HTTP2Frame.FramePayload.Data, on stream: HTTP2StreamID
    ) {
        let count = bytes.readableBytes + (payload.paddingBytes.map { $0 + 1 } ?? 0)
        acknowledge(count)
        guard let exchange = exchanges[stream] else { return }
        var buffer = exchange.partial.take() ?? ByteBuffer()
        if buffer.readableBytes == 0 { buffer = bytes } else { buffer.writeImmutableBuffer(bytes) }
        while let length = buffer.getInteger(at: buffer.readerIndex + 1, as: UInt32.self).map(Int.init) {
            guard length <= transport.settings.answerBytesLimit else {
                return reset(exchange, .answerTooLarge(length))
            }
            guard let message = buffer.getBytes(at: buffer.readerIndex + 5, length: length) else { break }
            buffer.moveReaderIndex(forwardBy: 5 + length)
            exchange.onMessage(message)
        }
        if buffer.readableBytes > 0 {
            exchange.partial = buffer.readerIndex == 0 ? buffer : ByteBuffer(buffer: buffer)
        }
        if payload.endStream { return reset(exchange, .lost("\(address) ended the call without a status")) }
        exchange.unacknowledgedBytes += count
        openWindow(of: exchange)
    }

    /// The connection's window is always open: a slow reader holds back its own stream only.
    private func acknowledge(_ count: Int) {
        unacknowledgedBytes += count
        guard unacknowledgedBytes >= Self.connectionWindowBytes / 4 else { return }
        write(.windowUpdate(windowSizeIncrement: unacknowledgedBytes), on: .rootStream)
        unacknowledgedBytes = 0
    }

    // MARK: Silence and the end

    private func lookAtSilence() {
        nextLook = context?.eventLoop.assumeIsolated().scheduleTask(in: .seconds(1)) { self.lookAtSilence() }
        let now = NIODeadline.now()
        guard !exchanges.isEmpty else {
            if now - lastHeard >= Self.idleTimeout { transport.retireIfAdditional(self) }
            return
        }
        if lastPing > lastHeard {
            guard now - lastPing >= Self.patience else { return }
            abandon(.lost("\(address) is not responding"))
        } else if now - lastHeard >= Self.patience, lastPing + Self.pingInterval <= now,
            now - lastHeard >= Self.pingInterval || exchanges.values.contains(where: { !$0.isStream })
        {
            lastPing = now
            write(.ping(HTTP2PingData(), ack: false), on: .rootStream)
        }
    }

    func handlerAdded(context: ChannelHandlerContext) { self.context = context }

    func errorCaught(context: ChannelHandlerContext, error: any Error) {
        // A frame for a stream that has just ended concerns no other call.
        if error is NIOHTTP2Errors.StreamError || error is NIOHTTP2Errors.NoSuchStream { return }
        failure = failure ?? Transport.reason(of: error)
        context.close(promise: nil)
    }

    func channelInactive(context: ChannelHandlerContext) {
        let reason = "\(address): " + (failure ?? "the server closed the connection")
        self.context = nil
        nextLook?.cancel()
        transport.onDisconnected(self, reason)
        close(.lost(reason))
    }

    func handlerRemoved(context: ChannelHandlerContext) { self.context = nil }
}
