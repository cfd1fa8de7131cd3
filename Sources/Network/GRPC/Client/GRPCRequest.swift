import CNghttp2
import NIOCore
import NIOPosix

/// One call of this process to somebody else's server: HTTP/2 on a connection of its own, one message each way.
package enum GRPCRequest {
    package struct Answer: Sendable {
        package let status: GRPCStatus
        /// Its first 64 KiB.
        package let message: [UInt8]
    }

    /// How the call ended, which is made in the clear. Fails where there was no end within the limit.
    package static func send(
        _ message: [UInt8], to path: String, host: String, port: Int, on group: any EventLoopGroup,
        within limit: TimeAmount
    ) -> EventLoopFuture<GRPCStatus> {
        ask(message, of: path, host: host, port: port, on: group.next(), within: limit, encrypt: nil).map(
            \.status)
    }

    /// The same with what the server has answered. `encrypt` puts TLS before the handlers of a new connection.
    package static func ask(
        _ message: [UInt8], of path: String, host: String, port: Int, on loop: any EventLoop,
        within limit: TimeAmount, encrypt: (@Sendable (any Channel) throws -> Void)?
    ) -> EventLoopFuture<Answer> {
        let ending = loop.makePromise(of: Answer.self)
        ClientBootstrap(group: loop)
            .connectTimeout(limit)
            .channelInitializer { channel in
                channel.eventLoop.makeCompletedFuture {
                    let fields = [
                        (":method", "POST"), (":scheme", encrypt == nil ? "http" : "https"), (":path", path),
                        (":authority", host.contains(":") ? "[\(host)]:\(port)" : "\(host):\(port)"),
                        ("content-type", "application/grpc"), ("te", "trailers"),
                    ]
                    try channel.pipeline.syncOperations.addHandler(RequestHandler(fields, message, ending))
                    try encrypt?(channel)
                }
            }
            .connect(host: host, port: port)
            .whenComplete { result in
                switch result {
                case .failure(let error): ending.fail(error)
                case .success(let channel):
                    let timer = loop.scheduleTask(in: limit) { channel.close(promise: nil) }
                    ending.futureResult.whenComplete { _ in
                        timer.cancel()
                        channel.close(promise: nil)
                    }
                }
            }
        return ending.futureResult
    }
}

private final class RequestHandler: ChannelInboundHandler {
    typealias InboundIn = ByteBuffer
    typealias OutboundOut = ByteBuffer

    private let fields: [(String, String)]
    /// With the prefix that gRPC has before each message.
    private let body: [UInt8]
    private var sent = 0
    private static let prefixBytes = 5
    private static let answerLimit = prefixBytes + 64 << 10
    private var answer: [UInt8] = []
    private let ending: EventLoopPromise<GRPCRequest.Answer>
    private var session: OpaquePointer?
    private var code: Int?
    private var text = ""

    init(_ fields: [(String, String)], _ message: [UInt8], _ ending: EventLoopPromise<GRPCRequest.Answer>) {
        self.fields = fields
        self.ending = ending
        body = [0] + withUnsafeBytes(of: UInt32(message.count).bigEndian) { Array($0) } + message
    }

    deinit { nghttp2_session_del(session) }

    func channelActive(context: ChannelHandlerContext) {
        let created = nghttp2_session_client_new(
            &session, Self.callbacks, Unmanaged.passUnretained(self).toOpaque())
        guard created == 0 else { fatalError("out of memory for an HTTP/2 session") }
        nghttp2_submit_settings(session, 0, nil, 0)
        submit()
        flush(context)
        context.fireChannelActive()
    }

    private func submit() {
        var source = nghttp2_data_provider()
        source.read_callback = { _, _, buffer, limit, flags, _, user in
            RequestHandler.from(user).read(
                UnsafeMutableRawBufferPointer(start: buffer, count: limit), &flags!.pointee)
        }
        var bytes: [UInt8] = []
        for (name, value) in fields { bytes += Array(name.utf8) + Array(value.utf8) }
        bytes.withUnsafeMutableBufferPointer { bytes in
            var at = bytes.baseAddress!
            let pairs = fields.map { name, value in
                defer { at += name.utf8.count + value.utf8.count }
                return nghttp2_nv(
                    name: at, value: at + name.utf8.count, namelen: name.utf8.count,
                    valuelen: value.utf8.count,
                    flags: UInt8(NGHTTP2_NV_FLAG_NONE.rawValue))
            }
            // What is to be sent is copied.
            nghttp2_submit_request(session, nil, pairs, pairs.count, &source, nil)
        }
    }

    private func read(_ buffer: UnsafeMutableRawBufferPointer, _ flags: inout UInt32) -> Int {
        let count = min(buffer.count, body.count - sent)
        buffer.copyBytes(from: body[sent..<sent + count])
        sent += count
        if sent == body.count { flags |= NGHTTP2_DATA_FLAG_EOF.rawValue }
        return count
    }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        let taken = unwrapInboundIn(data).withUnsafeReadableBytes {
            nghttp2_session_mem_recv(session, $0.baseAddress?.assumingMemoryBound(to: UInt8.self), $0.count)
        }
        guard taken >= 0 else { return context.close(promise: nil) }
        flush(context)
    }

    private func flush(_ context: ChannelHandlerContext) {
        var output = ByteBuffer()
        var bytes: UnsafePointer<UInt8>?
        while case let count = nghttp2_session_mem_send(session, &bytes), count > 0 {
            output.writeBytes(UnsafeBufferPointer(start: bytes, count: count))
        }
        if output.readableBytes > 0 { context.writeAndFlush(wrapOutboundOut(output), promise: nil) }
    }

    func channelInactive(context: ChannelHandlerContext) {
        ending.fail(ChannelError.eof)
        context.fireChannelInactive()
    }

    func errorCaught(context: ChannelHandlerContext, error: any Error) {
        ending.fail(error)
        context.close(promise: nil)
    }

    // MARK: nghttp2's side

    private func onField(_ name: String, _ value: String) {
        if name == "grpc-status" { code = Int(value) }
        if name == "grpc-message" { text = value }
    }

    private func onClosed() {
        let status = code.flatMap { GRPCStatus.Code(rawValue: $0) }.map { GRPCStatus($0, text) }
        ending.succeed(
            .init(
                status: status ?? GRPCStatus(.unknown, "the server ended the call without a status"),
                message: Array(answer.dropFirst(Self.prefixBytes))))
    }

    private func onData(_ bytes: UnsafeBufferPointer<UInt8>) {
        answer += bytes.prefix(Self.answerLimit - answer.count)
    }

    private static func from(_ user: UnsafeMutableRawPointer?) -> RequestHandler {
        Unmanaged<RequestHandler>.fromOpaque(user!).takeUnretainedValue()
    }

    /// Made once; nghttp2 copies what it needs.
    private nonisolated(unsafe) static let callbacks: OpaquePointer? = {
        var table: OpaquePointer?
        nghttp2_session_callbacks_new(&table)
        nghttp2_session_callbacks_set_on_header_callback(table) {
            _, _, name, count, value, valueCount, _, user in
            func text(_ start: UnsafePointer<UInt8>?, _ count: Int) -> String {
                String(decoding: UnsafeBufferPointer(start: start, count: count), as: UTF8.self)
            }
            from(user).onField(text(name, count), text(value, valueCount))
            return 0
        }
        nghttp2_session_callbacks_set_on_data_chunk_recv_callback(table) { _, _, _, bytes, count, user in
            from(user).onData(UnsafeBufferPointer(start: bytes, count: count))
            return 0
        }
        nghttp2_session_callbacks_set_on_stream_close_callback(table) { _, _, _, user in
            from(user).onClosed()
            return 0
        }
        return table
    }()
}
