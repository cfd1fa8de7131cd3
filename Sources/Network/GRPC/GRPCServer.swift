import Listening
import NIOCore
import NIOHTTP1
import NIOPosix

/// Listens on one or several addresses and serves gRPC over HTTP/2 and HTTP/1.1 on each.
package final class GRPCServer: Sendable {
    package struct Options: Sendable {
        package var grpc = GRPCSettings()
        package var listening = ClientListener.Options()
        /// How long a new connection may be silent; nil for ever.
        package var firstByteTimeLimit: Duration? = .seconds(60)

        package init() {}
    }

    package let listener: ClientListener

    private init(_ listener: ClientListener) { self.listener = listener }

    /// Binds all addresses or none, and throws `ClientListener.ListenError`. `makeService` is called once per HTTP/2
    /// connection on its event loop. `configureHTTP1` adds what serves `HTTPServerRequestPart` to a channel that already
    /// has NIO's HTTP/1.1 codecs, and serves what comes over HTTP/2 and is no call as well; without it HTTP/1.1 connections are
    /// closed, and such requests refused. `encrypt` puts what encrypts a connection before everything else.
    package static func bind(
        to addresses: [SocketAddress], group: any EventLoopGroup, options: Options = Options(),
        encrypt: (@Sendable (any Channel) throws -> Void)? = nil,
        configureHTTP1: (@Sendable (any Channel) throws -> Void)? = nil,
        makeService: @escaping @Sendable (any GRPCConnection) -> any GRPCService
    ) async throws -> GRPCServer {
        let listener = try await ClientListener.bind(
            to: addresses, group: group, options: options.listening
        ) { channel in
            try channel.pipeline.syncOperations.addHandler(
                ProtocolSniffer(
                    timeLimit: options.firstByteTimeLimit,
                    onHTTP2: { channel, certificate in
                        try channel.pipeline.syncOperations.addHandler(
                            GRPCHandler(
                                settings: options.grpc, clientCertificate: certificate,
                                configureHTTP1: configureHTTP1, makeService: makeService))
                    },
                    onHTTP1: { channel in
                        guard let configureHTTP1 else {
                            channel.close(promise: nil)
                            return
                        }
                        try channel.pipeline.syncOperations.addHTTP1Codecs()
                        try configureHTTP1(channel)
                    }))
            try encrypt?(channel)
        }
        return GRPCServer(listener)
    }

    /// Accepts from now on, where `ClientListener.Options.acceptsAtOnce` was off.
    package func accept() async throws { try await listener.accept() }

    /// Where it listens, in the order of the addresses given to `bind`; ports that were 0 are real here.
    package var localAddresses: [SocketAddress] { listener.localAddresses }

    package var connectionCount: Int { listener.connectionCount }

    /// See `ClientListener.drain`.
    package func drain(limit: Duration) async { await listener.drain(limit: limit) }

    /// As `drain`, and closes what is still there after `grace`.
    package func stop(grace: Duration = .seconds(5)) async { await listener.stop(grace: grace) }
}

extension ChannelPipeline.SynchronousOperations {
    /// NIO's codecs for a server, with the limits that Go's server has.
    func addHTTP1Codecs() throws {
        var limits = NIOHTTPDecoderLimitConfiguration()
        limits.maxHeaderFieldSize = 1 << 20
        limits.maxHeaderListSize = 1 << 20
        limits.maxHeaderFieldCount = 16_384
        try addHandlers([
            HTTPResponseEncoder(),
            ByteToMessageHandler(
                HTTPRequestDecoder(leftOverBytesStrategy: .dropBytes, limitConfiguration: limits)),
            HTTPServerPipelineHandler(), HTTPServerProtocolErrorHandler(),
        ])
    }
}
