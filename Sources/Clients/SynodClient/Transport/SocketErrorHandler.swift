// `Hosting` compiles this file too, through a symlink, because the two libraries share no module that may import NIO.
import NIOCore

/// Takes a socket's pending error before each read, so that the read finds the end of the stream instead. The later
/// handlers get the error before the channel becomes inactive. Add this handler first in the pipeline.
///
/// Linux reports EINVAL for a connection that has timed out on a `blackhole` route, and SwiftNIO terminates the process
/// if `read` fails with that error. The receive buffer allocator is the only code of ours that it calls before a read.
final class SocketErrorHandler: ChannelInboundHandler {
    typealias InboundIn = NIOAny

    private struct Allocator: RecvByteBufferAllocator {
        var base: any RecvByteBufferAllocator
        let handler: NIOLoopBound<SocketErrorHandler>

        func nextBufferSize() -> Int? {
            handler.value.takePendingError()
            return base.nextBufferSize()
        }

        func buffer(allocator: ByteBufferAllocator) -> ByteBuffer { base.buffer(allocator: allocator) }

        mutating func record(actualReadBytes: Int) -> Bool { base.record(actualReadBytes: actualReadBytes) }
    }

    private var options: (any NIOSynchronousChannelOptions)?
    private var error: IOError?

    func handlerAdded(context: ChannelHandlerContext) {
        options = context.channel.syncOptions
        guard let base: any RecvByteBufferAllocator = try? options?.getOption(.recvAllocator) else { return }
        let handler = NIOLoopBound(self, eventLoop: context.eventLoop)
        try? options?.setOption(.recvAllocator, value: Allocator(base: base, handler: handler))
    }

    /// The options refer to the channel, whose allocator refers to this handler.
    func handlerRemoved(context: ChannelHandlerContext) { options = nil }

    func channelInactive(context: ChannelHandlerContext) {
        if let error { context.fireErrorCaught(error) }
        context.fireChannelInactive()
    }

    private func takePendingError() {
        guard let code: SocketOptionValue = try? options?.getOption(.socketOption(.so_error)), code != 0
        else {
            return
        }
        error = IOError(errnoCode: CInt(code), reason: "the connection failed")
    }
}
