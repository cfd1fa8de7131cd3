import NIOCore

/// Keeps a socket read while a request waits for its answer. NIO's pipeline handler, before which this one stands, stops
/// reading for that time, which takes two system calls for each request although most clients send nothing meanwhile.
package final class ReadAhead: ChannelDuplexHandler {
    package typealias InboundIn = ByteBuffer
    package typealias OutboundIn = NIOAny

    /// Of a client that does send on, no more is read once so many bytes have come.
    private static let limit = 4 << 10

    /// Since the handlers behind it last asked for more.
    private var bytes = 0

    package init() {}

    package func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        bytes += unwrapInboundIn(data).readableBytes
        context.fireChannelRead(data)
    }

    package func channelReadComplete(context: ChannelHandlerContext) {
        if bytes < Self.limit { context.read() }
        context.fireChannelReadComplete()
    }

    package func read(context: ChannelHandlerContext) {
        bytes = 0
        context.read()
    }
}
