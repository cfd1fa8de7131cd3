import CommandSupport
import NIOCore
import NIOPosix
import Synchronization
import TLS

/// Servers that answer alike, of which the one that answered last is asked first.
final class ServerChoice: Sendable {
    struct Server: Sendable {
        let url: ServerURL
        /// Where its address says `https`.
        let encryption: TLSCaller?
        /// The DNS name that its certificate must have, in place of the host of its URL.
        var requiredName: String?
    }

    private static let patience = TimeAmount.seconds(3)

    let servers: [Server]
    private let first = Mutex(0)

    /// - Parameter servers: at least one.
    init(_ servers: [Server]) { self.servers = servers }

    /// A connection to the first that takes one.
    func connect(
        on loop: any EventLoop, _ initialize: @escaping @Sendable (any Channel) throws -> Void
    ) -> EventLoopFuture<any Channel> {
        connect(on: loop, from: first.withLock { $0 }, left: servers.count, initialize)
    }

    private func connect(
        on loop: any EventLoop, from place: Int, left: Int,
        _ initialize: @escaping @Sendable (any Channel) throws -> Void
    ) -> EventLoopFuture<any Channel> {
        let server = servers[place]
        return ClientBootstrap(group: loop).connectTimeout(Self.patience)
            .channelOption(.tcpOption(.tcp_nodelay), value: 1)
            .channelInitializer { channel in
                channel.eventLoop.makeCompletedFuture {
                    try initialize(channel)
                    try server.encryption?.encrypt(channel, host: server.requiredName ?? server.url.host)
                    if let name = server.requiredName { try ServerNameCheck.add(to: channel, name: name) }
                }
            }
            .connect(host: server.url.host, port: Int(server.url.port))
            .map { channel in
                self.first.withLock { $0 = place }
                return channel
            }
            .flatMapError { error in
                left == 1
                    ? loop.makeFailedFuture(error)
                    : self.connect(
                        on: loop, from: (place + 1) % self.servers.count, left: left - 1, initialize)
            }
    }
}
