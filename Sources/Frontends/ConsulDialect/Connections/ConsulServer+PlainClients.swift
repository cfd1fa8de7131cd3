import NIOCore
import NIOHTTP1

extension ConsulServer {
    /// Accepts two things that Go's HTTP server accepts and NIO's does not: a client that half-closes the
    /// connection after its request, and bytes above 127 in a request target.
    ///
    /// Call it on the channel's event loop, after `configureHTTPServerPipeline`.
    package static func acceptPlainClients(on channel: any Channel) throws {
        let pipeline: ChannelPipeline.SynchronousOperations = channel.pipeline.syncOperations
        let decoder: ByteToMessageHandler<HTTPRequestDecoder> = try pipeline.handler(
            type: ByteToMessageHandler<HTTPRequestDecoder>.self)
        let requests = HalfCloseHandler()
        try pipeline.addHandler(TargetEscaper(requests), position: .before(decoder))
        try pipeline.addHandler(requests, position: .after(decoder))
        try channel.syncOptions?.setOption(.allowRemoteHalfClosure, value: true)
    }
}
