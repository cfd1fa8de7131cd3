import Glibc
import NIOCore
import NIOPosix

/// Listens for clients on one or several addresses: connections can wait until there is something to serve them, and are
/// told when the server is about to end. Every connection is subject to the process's `ResourceLimiter`.
package final class ClientListener: Sendable {
    package struct Options: Sendable {
        /// Connections open at once, over all addresses; one more is closed as soon as it is accepted. Nil
        /// for no limit.
        package var maxConnections: Int?
        package var backlog: Int32 = 1024
        /// Sets `SO_REUSEPORT` on TCP sockets, so that another process of the same user can bind the same port.
        package var reusesPort: Bool = false
        /// Without it the system queues connections until `accept` is called.
        package var acceptsAtOnce = true
        /// How long a connection on which nobody waits for an answer may still bring a request when the server drains.
        package var drainLinger: Duration = .milliseconds(500)
        /// Bytes read from a socket at a time at most; a connection begins with little and grows into it.
        package var readBytes = 64 << 10
        /// Past so many bytes that the kernel has not taken, a connection produces and reads nothing until
        /// it is below `writeLowWaterBytes` again.
        package var writeHighWaterBytes = 1 << 20
        package var writeLowWaterBytes = 256 << 10

        package init() {}

        fileprivate var receiveBuffers: AdaptiveRecvByteBufferAllocator {
            AdaptiveRecvByteBufferAllocator(minimum: 512, initial: min(2048, readBytes), maximum: readBytes)
        }

        fileprivate var waterMark: ChannelOptions.Types.WriteBufferWaterMark {
            .init(low: writeLowWaterBytes, high: writeHighWaterBytes)
        }
    }

    /// To a connection's handlers, when the server drains: no new work, and an end when the old is done.
    package struct Draining: Sendable {
        /// How long to wait for a request that may be on its way.
        package let linger: TimeAmount
    }

    /// Why an address cannot be listened on.
    package struct ListenError: Error, CustomStringConvertible {
        package let address: SocketAddress
        package let cause: any Error

        package init(address: SocketAddress, cause: any Error) {
            (self.address, self.cause) = (address, cause)
        }

        package var description: String { "\(address): \(cause)" }
    }

    private let listeners: [any Channel]
    private let group: any EventLoopGroup
    private let connections: OpenConnections
    private let options: Options
    private let initialize: Initializer

    private typealias Initializer = @Sendable (any Channel) -> EventLoopFuture<Void>

    private init(
        listeners: [any Channel], group: any EventLoopGroup, connections: OpenConnections, options: Options,
        initialize: @escaping Initializer
    ) {
        self.listeners = listeners
        self.group = group
        self.connections = connections
        self.options = options
        self.initialize = initialize
    }

    /// Binds all addresses or none, and throws `ListenError`. `addHandlers` is called for each connection, on its event
    /// loop.
    package static func bind(
        to addresses: [SocketAddress], group: any EventLoopGroup, options: Options = Options(),
        addHandlers: @escaping @Sendable (any Channel) throws -> Void
    ) async throws -> ClientListener {
        let connections = OpenConnections(
            limit: options.maxConnections ?? .max, isServing: options.acceptsAtOnce)
        let limiter = ResourceLimiter.current
        let acceptBatch: UInt = limiter?.acceptBatch(for: group) ?? 4
        let initialize: Initializer = { channel in
            guard connections.insert(channel) else { return channel.close() }
            return channel.eventLoop.makeCompletedFuture {
                guard try limiter?.admit(channel, to: ObjectIdentifier(connections)) ?? true else { return }
                if channel.remoteAddress?.protocol != .unix {
                    try channel.syncOptions?.setOption(.tcpOption(.tcp_nodelay), value: 1)
                }
                try addHandlers(channel)
                // It was accepted just before the listeners closed.
                if connections.isDraining { tellOfDraining(channel, linger: options.drainLinger) }
            }
        }
        let bootstrap = ServerBootstrap(group: group)
            .serverChannelOption(.backlog, value: options.backlog)
            .serverChannelOption(.socketOption(.so_reuseaddr), value: 1)
            .serverChannelOption(.autoRead, value: options.acceptsAtOnce)
            .serverChannelOption(.maxMessagesPerRead, value: acceptBatch)
            .serverChannelInitializer { channel in
                channel.eventLoop.makeCompletedFuture {
                    if let limiter { try channel.pipeline.syncOperations.addHandler(AcceptThrottle(limiter)) }
                }
            }
            .childChannelOption(.recvAllocator, value: options.receiveBuffers)
            .childChannelOption(.writeBufferWaterMark, value: options.waterMark)
            .childChannelInitializer(initialize)
        var listeners: [any Channel] = []
        for address in addresses {
            do {
                if options.reusesPort {
                    // Linux refuses the option on Unix sockets.
                    _ = bootstrap.serverChannelOption(
                        .socketOption(.init(rawValue: SO_REUSEPORT)), value: address.protocol == .unix ? 0 : 1
                    )
                }
                listeners.append(try await bootstrap.bind(to: address).get())
            } catch {
                for listener in listeners { try? await listener.close() }
                throw ListenError(address: address, cause: error)
            }
        }
        return ClientListener(
            listeners: listeners, group: group, connections: connections, options: options,
            initialize: initialize)
    }

    /// Serves a bound local socket, and takes over its descriptor. At most 16 connections are open at once. They do not
    /// count against the `ResourceLimiter`, so that an operator can connect while clients use up its limits.
    package static func serve(
        boundSocket: Int32, group: any EventLoopGroup,
        addHandlers: @escaping @Sendable (any Channel) throws -> Void
    ) async throws -> ClientListener {
        let connections: OpenConnections = OpenConnections(limit: 16)
        let initialize: Initializer = { (channel: any Channel) in
            guard connections.insert(channel) else { return channel.close() }
            return channel.eventLoop.makeCompletedFuture { try addHandlers(channel) }
        }
        let listener: any Channel = try await ServerBootstrap(group: group).childChannelInitializer(
            initialize
        )
        .withBoundSocket(boundSocket).get()
        return ClientListener(
            listeners: [listener], group: group, connections: connections, options: Options(),
            initialize: initialize)
    }

    /// Serves a socket that was accepted elsewhere, under the same limits as its own. It takes over the descriptor.
    ///
    /// - Parameter received: the bytes that have already been read from the socket.
    package func adopt(_ descriptor: Int32, received: ByteBuffer) {
        let loop: any EventLoop = group.next()
        // On the loop, the bytes are passed on before the socket is read again.
        loop.execute { [options, initialize] in
            ClientBootstrap(group: loop)
                .channelOption(.recvAllocator, value: options.receiveBuffers)
                .channelOption(.writeBufferWaterMark, value: options.waterMark)
                .channelInitializer(initialize)
                .withConnectedSocket(descriptor)
                .whenSuccess { (channel: any Channel) in
                    channel.pipeline.fireChannelRead(received)
                    channel.pipeline.fireChannelReadComplete()
                }
        }
    }

    /// Accepts from now on, where `acceptsAtOnce` was off.
    package func accept() async throws {
        connections.beginServing()
        for listener in listeners { try await listener.setOption(.autoRead, value: true).get() }
    }

    /// A listener that refuses closes its connections, and each new one at once, so that the clients try another server.
    package func setRefusing(_ isRefusing: Bool) async throws {
        let takesConnections: Bool = connections.setRefusing(isRefusing)
        for listener: any Channel in listeners {
            try await listener.setOption(.autoRead, value: takesConnections).get()
        }
        if isRefusing { for channel: any Channel in connections.all { channel.close(promise: nil) } }
    }

    /// Where it listens, in the order of the addresses given to `bind`; ports that were 0 are real here.
    package var localAddresses: [SocketAddress] { listeners.compactMap(\.localAddress) }

    package var connectionCount: Int { connections.count }

    /// Accepts nothing more, tells every client so, serves what has arrived, and returns when the connections
    /// have ended or after `limit`. Calls that never end by themselves, such as watches, are the service's to end.
    package func drain(limit: Duration) async {
        connections.beginDraining()
        await closeListeners()
        for channel in connections.all { tellOfDraining(channel, linger: options.drainLinger) }
        await connections.empty(within: limit)
    }

    /// NIO hands a new connection from the listener's event loop to its own and back, and closes it when the listener has
    /// closed meanwhile: so each loop first does what it has been given.
    private func closeListeners() async {
        for listener in listeners { try? await listener.setOption(.autoRead, value: false).get() }
        for loop in group.makeIterator() { try? await loop.submit {}.get() }
        for listener in listeners {
            try? await listener.eventLoop.submit {}.get()
            try? await listener.close()
        }
    }

    /// As `drain`, and closes what is still there after `grace`.
    package func stop(grace: Duration = .seconds(5)) async {
        await drain(limit: grace)
        for channel in connections.all {
            channel.close(promise: nil)
            try? await channel.closeFuture.get()
        }
    }
}

private func tellOfDraining(_ channel: any Channel, linger: Duration) {
    channel.pipeline.fireUserInboundEventTriggered(
        ClientListener.Draining(linger: TimeAmount(linger)))
}
