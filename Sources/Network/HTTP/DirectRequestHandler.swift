import Listening
import NIOCore
import NIOHTTP1

/// Passes a `SimpleRequest` straight to its `HTTPConnection`, and writes a small response in one piece. NIO's HTTP
/// handlers, which stand behind this one, would cost as much CPU time as the rest of a short request together.
///
/// Anything else makes it fall back for good: another kind of request, a pipelined one, an event such as a half-close,
/// or a response that is large, streamed or the last. It then feeds the bytes of the unanswered request to those handlers,
/// so that they are in the state that they would have had without it.
final class DirectRequestHandler: ChannelInboundHandler {
    typealias InboundIn = ByteBuffer
    typealias InboundOut = ByteBuffer
    typealias OutboundOut = ByteBuffer

    /// The `ConnectionMeter` counts a larger response in steps, and a client may be slow to read it.
    private static let bodyLimit: Int = 32 << 10

    /// Nil after the fallback.
    private var connection: HTTPConnection?
    private var context: ChannelHandlerContext?
    private var meter: ConnectionMeter?
    /// The bytes of the request that has no response yet.
    private var unanswered: ByteBuffer?
    /// The connection has this request already, and must ignore it when it comes from NIO's handlers.
    private(set) var isReplaying: Bool = false

    init(for connection: HTTPConnection) { self.connection = connection }

    func handlerAdded(context: ChannelHandlerContext) {
        self.context = context
        meter = ConnectionMeter.of(context.channel)
    }

    func handlerRemoved(context: ChannelHandlerContext) {
        (connection, self.context, meter) = (nil, nil, nil)
    }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        guard let connection else { return context.fireChannelRead(data) }
        let input: ByteBuffer = unwrapInboundIn(data)
        guard unanswered == nil, let request = SimpleRequest(input) else {
            fallBack()
            return context.fireChannelRead(data)
        }
        // A copy, so that the channel can use its buffer again.
        unanswered = input.withUnsafeReadableBytes { ByteBuffer(bytes: $0) }
        meter?.setInput(.exempt)
        meter?.setHeldBytes(input.readableBytes)
        connection.receive(.head(request.head))
        if request.body.readableBytes > 0 { connection.receive(.body(request.body)) }
        connection.receive(.end(nil))
    }

    func channelReadComplete(context: ChannelHandlerContext) {
        if let connection { connection.onReadComplete() } else { context.fireChannelReadComplete() }
    }

    func userInboundEventTriggered(context: ChannelHandlerContext, event: Any) {
        if unanswered != nil { fallBack() }
        context.fireUserInboundEventTriggered(event)
    }

    /// Leaves the current request and all later ones to NIO's handlers.
    func fallBack() {
        connection = nil
        guard let context, let request: ByteBuffer = unanswered.take() else { return }
        isReplaying = true
        context.fireChannelRead(wrapInboundOut(request))
        context.fireChannelReadComplete()
        isReplaying = false
    }

    /// Whether `respond` can write such a response now.
    func canRespond(_ status: HTTPResponseStatus, bodyBytes: Int) -> Bool {
        unanswered != nil && status.mayHaveResponseBody && bodyBytes <= Self.bodyLimit
            && context?.channel.isWritable == true
    }

    /// Writes and flushes a whole response. The headers must be valid in HTTP.
    func respond(
        _ status: HTTPResponseStatus, _ body: UnsafeRawBufferPointer, type: String?, extra: [(String, String)]
    ) {
        var bytes: ByteBuffer = ByteBufferAllocator().buffer(capacity: 512 + body.count)
        if status == .ok {
            bytes.writeStaticString("HTTP/1.1 200 OK\r\n")
        } else {
            bytes.writeString("HTTP/1.1 \(status.code) \(status.reasonPhrase)\r\n")
        }
        if let type { bytes.writeHeader("Content-Type", type) }
        for (name, value) in extra { bytes.writeHeader(name, value) }
        bytes.writeHeader("Date", HTTPDate.now)
        bytes.writeHeader("Content-Length", String(body.count))
        bytes.writeStaticString("\r\n")
        bytes.writeBytes(body)
        unanswered = nil
        meter?.setInput(.idle)
        meter?.setHeldBytes(0)
        context?.writeAndFlush(wrapOutboundOut(bytes), promise: nil)
    }
}

extension ByteBuffer {
    fileprivate mutating func writeHeader(_ name: String, _ value: String) {
        var (name, value): (String, String) = (name, value)
        let count: Int = name.utf8.count + value.utf8.count + 4
        writeWithUnsafeMutableBytes(minimumWritableBytes: count) { line in
            let colon: Int = name.utf8.count
            name.withUTF8 { line.copyMemory(from: UnsafeRawBufferPointer($0)) }
            (line[colon], line[colon + 1]) = (UInt8(ascii: ":"), UInt8(ascii: " "))
            value.withUTF8 {
                UnsafeMutableRawBufferPointer(rebasing: line[(colon + 2)...])
                    .copyMemory(from: UnsafeRawBufferPointer($0))
            }
            (line[count - 2], line[count - 1]) = (UInt8(ascii: "\r"), UInt8(ascii: "\n"))
            return count
        }
    }
}
