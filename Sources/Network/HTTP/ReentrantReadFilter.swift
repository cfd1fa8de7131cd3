import NIOCore
import NIOHTTP1

/// Drops the input that arrives during a flush.
///
/// When a write fails, NIO reads what the socket still holds from within that flush, and then closes the channel. Its HTTP
/// handlers may be in the middle of a pipelined request. A parse error in that input would get its response out of turn,
/// which violates their preconditions. No response could reach the client any more.
package final class ReentrantReadFilter: ChannelDuplexHandler {
    package typealias InboundIn = NIOAny
    package typealias OutboundIn = NIOAny

    private var flushDepth: Int = 0

    private init() {}

    /// Adds one in front of NIO's request decoder, if the channel has that.
    package static func add(to channel: any Channel) {
        let pipeline: ChannelPipeline.SynchronousOperations = channel.pipeline.syncOperations
        guard let decoder = try? pipeline.handler(type: ByteToMessageHandler<HTTPRequestDecoder>.self) else {
            return
        }
        // This fails only for a channel that is closed already.
        try? pipeline.addHandler(ReentrantReadFilter(), position: .before(decoder))
    }

    package func flush(context: ChannelHandlerContext) {
        flushDepth += 1
        context.flush()
        flushDepth -= 1
    }

    package func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        if flushDepth == 0 { context.fireChannelRead(data) }
    }
}
