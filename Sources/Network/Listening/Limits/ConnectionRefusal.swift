import NIOCore

/// Tells a client why its connection is refused, in the protocol that its first bytes show, and closes it.
/// ZooKeeper, DNS and TLS have no way to say so, and their connections are only closed.
package final class ConnectionRefusal: ChannelInboundHandler {
    package typealias InboundIn = ByteBuffer
    package typealias OutboundOut = ByteBuffer

    private static let timeout: TimeAmount = .seconds(1)
    private static let methods: [String] = ["GET ", "PUT ", "POST", "HEAD", "DELE", "OPTI", "PATC"]

    private let limit: ResourceLimit
    private var timer: Scheduled<Void>?
    private var hasResponded: Bool = false

    init(_ limit: ResourceLimit) { self.limit = limit }

    /// An HTTP/2 GOAWAY frame with the code ENHANCE_YOUR_CALM (RFC 9113, section 6.8). The client may repeat
    /// the calls above `lastStream`.
    package static func goAway(_ limit: ResourceLimit, lastStream: Int32) -> ByteBuffer {
        var frame = ByteBuffer()
        // The length has 24 bits, and the type follows it. The flags and the stream are 0.
        frame.writeInteger(UInt32(8 + limit.message.utf8.count) << 8 | 7)
        frame.writeRepeatingByte(0, count: 5)
        frame.writeInteger(lastStream)
        frame.writeInteger(UInt32(11))
        frame.writeString(limit.message)
        return frame
    }

    package func handlerAdded(context: ChannelHandlerContext) {
        let channel = context.channel
        timer = context.eventLoop.scheduleTask(in: Self.timeout) { channel.close(promise: nil) }
    }

    package func handlerRemoved(context: ChannelHandlerContext) { timer?.cancel() }

    package func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        guard !hasResponded else { return }
        hasResponded = true
        let start = String(decoding: unwrapInboundIn(data).readableBytesView.prefix(4), as: UTF8.self)
        var response = ByteBuffer()
        if start == "PRI " {
            // A server's first frame must be SETTINGS.
            response.writeBytes([0, 0, 0, 4, 0, 0, 0, 0, 0])
            response.writeImmutableBuffer(Self.goAway(limit, lastStream: 0))
        } else if Self.methods.contains(start) {
            response.writeString(
                "HTTP/1.1 429 Too Many Requests\r\nContent-Type: text/plain; charset=utf-8\r\n"
                    + "Content-Length: \(limit.message.utf8.count + 1)\r\nConnection: close\r\n\r\n"
                    + "\(limit.message)\n")
        } else {
            return context.close(promise: nil)
        }
        context.writeAndFlush(wrapOutboundOut(response), promise: nil)
        // Closing both directions while the client still sends would reset the connection and lose the
        // response.
        context.close(mode: .output, promise: nil)
    }

    package func errorCaught(context: ChannelHandlerContext, error: any Error) { context.close(promise: nil) }
}
