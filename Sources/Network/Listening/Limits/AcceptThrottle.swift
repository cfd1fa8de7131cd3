import NIOCore

/// Stops a listening socket from accepting while too many descriptors are outside the connection table. These
/// belong to connections that wait for another event loop to admit or close them, and would grow without
/// limit while that loop is busy.
final class AcceptThrottle: ChannelDuplexHandler {
    typealias InboundIn = any Channel
    typealias OutboundIn = NIOAny

    private let limiter: ResourceLimiter

    init(_ limiter: ResourceLimiter) { self.limiter = limiter }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        let loop = unwrapInboundIn(data).eventLoop
        context.fireChannelRead(data)
        // This task runs after the one that admits the connection.
        if !loop.inEventLoop { limiter.settleDescriptor(on: loop) {} }
    }

    func read(context: ChannelHandlerContext) {
        guard limiter.hasManyUnsettledDescriptors, context.channel.isActive else { return context.read() }
        context.eventLoop.assumeIsolated().scheduleTask(in: .milliseconds(1)) { [self] in
            read(context: context)
        }
    }
}
