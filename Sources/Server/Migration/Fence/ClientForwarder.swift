import CommandSupport
import NIOCore
import NIOPosix
import Synchronization

/// Passes TCP connections from a stopped server's client port on to Synod. It reads from one side only as fast as the other
/// side takes the bytes, and does not look into them, so TLS stays end to end.
final class ClientForwarder: Sendable {
    private let targets: [ServerURL]
    private let turn: Atomic<Int> = Atomic(0)
    private let listeners: Mutex<[any Channel]> = Mutex([])

    init(from addresses: [SocketAddress], to targets: [ServerURL]) throws {
        self.targets = targets
        for address in addresses {
            let bootstrap = ServerBootstrap(group: MultiThreadedEventLoopGroup.singleton)
                .serverChannelOption(.socketOption(.so_reuseaddr), value: 1)
                .childChannelOption(.autoRead, value: false)
                .childChannelInitializer { [self] (client: any Channel) in
                    connect(client, from: turn.add(1, ordering: .relaxed).newValue, tries: targets.count)
                }
            do {
                let listener: any Channel = try bootstrap.bind(to: address).wait()
                listeners.withLock { $0.append(listener) }
            } catch {
                listeners.withLock { for listener in $0 { listener.close(promise: nil) } }
                throw MigrationFailure("cannot listen on \(address.hostAndPort): \(error)")
            }
        }
    }

    static func checkReachable(_ targets: [ServerURL]) throws {
        let bootstrap = ClientBootstrap(group: MultiThreadedEventLoopGroup.singleton)
            .connectTimeout(.seconds(3))
        for target in targets {
            guard let channel = try? bootstrap.connect(host: target.host, port: Int(target.port)).wait()
            else { continue }
            return channel.close(promise: nil)
        }
        guard targets.isEmpty else {
            throw UsageError(
                message: "no address in --forward-to accepts connections; name Synod's port for this API")
        }
    }

    private func connect(_ client: any Channel, from index: Int, tries: Int) -> EventLoopFuture<Void> {
        let target: ServerURL = targets[index % targets.count]
        let connected: EventLoopFuture<any Channel> = ClientBootstrap(group: client.eventLoop).connectTimeout(
            .seconds(1)
        )
        .channelOption(.autoRead, value: false).connect(host: target.host, port: Int(target.port))
        return connected.flatMapThrowing { (server: any Channel) in
            for (channel, other) in [(client, server), (server, client)] {
                try channel.pipeline.syncOperations.addHandler(Pipe(to: other))
                channel.closeFuture.whenComplete { _ in other.close(promise: nil) }
            }
            server.read()
        }.flatMapError { [self] (error: any Error) in
            tries > 1
                ? connect(client, from: index + 1, tries: tries - 1)
                : client.eventLoop.makeFailedFuture(error)
        }
    }
}

/// One direction of a forwarded connection. Both channels are on one event loop.
private final class Pipe: ChannelInboundHandler {
    typealias InboundIn = ByteBuffer

    private let other: any Channel
    private var written: EventLoopFuture<Void>?

    init(to other: any Channel) { self.other = other }

    func channelActive(context: ChannelHandlerContext) { context.read() }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        written = other.writeAndFlush(unwrapInboundIn(data))
    }

    func channelReadComplete(context: ChannelHandlerContext) {
        let channel: any Channel = context.channel
        (written.take() ?? context.eventLoop.makeSucceededVoidFuture()).whenSuccess { channel.read() }
    }

    func errorCaught(context: ChannelHandlerContext, error: any Error) { context.close(promise: nil) }
}
