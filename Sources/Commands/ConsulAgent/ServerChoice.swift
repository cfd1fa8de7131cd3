import CommandSupport
import NIOCore
import NIOHTTP1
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

    typealias Initializer = @Sendable (any Channel) throws -> Void

    private static let patience = TimeAmount.seconds(3)
    private static let probeTimeout: TimeAmount = .milliseconds(1_500)

    let servers: [Server]
    private let first: Mutex<Int>
    private let connections: Mutex<[ObjectIdentifier: (place: Int, channel: any Channel)]> = Mutex([:])

    /// - Parameters:
    ///   - servers: at least one.
    ///   - node: selects the first server, so that agents with the same list spread over it.
    init(_ servers: [Server], node: String) {
        self.servers = servers
        first = Mutex(node.utf8.reduce(0) { ($0 * 31 + Int($1)) % 65_521 } % servers.count)
    }

    /// The positions of the servers in the order in which they are tried.
    var order: [Int] {
        let start: Int = first.withLock { $0 }
        return servers.indices.map { ($0 + start) % servers.count }
    }

    /// A connection to the first that takes one.
    func connect(on loop: any EventLoop, _ initialize: @escaping Initializer) -> EventLoopFuture<any Channel>
    {
        connect(on: loop, trying: order[...], initialize)
    }

    private func connect(
        on loop: any EventLoop, trying places: ArraySlice<Int>, _ initialize: @escaping Initializer
    ) -> EventLoopFuture<any Channel> {
        let place: Int = places[places.startIndex]
        return open(servers[place], on: loop, initialize).map { channel in
            let key: ObjectIdentifier = ObjectIdentifier(channel)
            self.connections.withLock { $0[key] = (place, channel) }
            channel.closeFuture.whenComplete { _ in self.connections.withLock { $0[key] = nil } }
            return channel
        }.flatMapError { error in
            guard let next: Int = places.dropFirst().first else { return loop.makeFailedFuture(error) }
            self.first.withLock { if $0 == place { $0 = next } }
            return self.connect(on: loop, trying: places.dropFirst(), initialize)
        }
    }

    private func open(_ server: Server, on loop: any EventLoop, _ initialize: @escaping Initializer)
        -> EventLoopFuture<any Channel>
    {
        ClientBootstrap(group: loop).connectTimeout(Self.patience)
            .channelOption(.tcpOption(.tcp_nodelay), value: 1)
            .channelInitializer { channel in
                channel.eventLoop.makeCompletedFuture {
                    try initialize(channel)
                    try server.encryption?.encrypt(channel, host: server.requiredName ?? server.url.host)
                    if let name = server.requiredName { try ServerNameCheck.add(to: channel, name: name) }
                    try channel.pipeline.syncOperations.addHandler(SocketCloser(), position: .first)
                }
            }
            .connect(host: server.url.host, port: Int(server.url.port))
    }

    /// Leaves the servers that are silent or know no leader, if another one is better. It closes their connections, so
    /// that reads continue elsewhere. Returns the new server, or nil if the current one stays.
    func failOver(on loop: any EventLoop) -> EventLoopFuture<Server?> {
        let probes: [EventLoopFuture<Bool>] = servers.map { probe($0, on: loop) }
        return EventLoopFuture.whenAllSucceed(probes, on: loop).map { (isHealthy: [Bool]) -> Server? in
            let order: [Int] = self.order
            guard let best: Int = order.first(where: { isHealthy[$0] }) else { return nil }
            self.first.withLock { $0 = best }
            for (place, channel) in self.connections.withLock({ Array($0.values) }) where !isHealthy[place] {
                SocketCloser.close(channel)
            }
            return best == order[0] ? nil : self.servers[best]
        }
    }

    private func probe(_ server: Server, on loop: any EventLoop) -> EventLoopFuture<Bool> {
        let result: EventLoopPromise<Bool> = loop.makePromise()
        let timeout: Scheduled<Void> = loop.scheduleTask(in: Self.probeTimeout) { result.succeed(false) }
        open(server, on: loop) { channel in
            try channel.pipeline.syncOperations.addHTTPClientHandlers()
            try channel.pipeline.syncOperations.addHandler(LeaderProbe(host: server.url.host, result: result))
        }.whenComplete { opened in
            guard case .success(let channel) = opened else { return result.succeed(false) }
            result.futureResult.whenComplete { _ in SocketCloser.close(channel) }
        }
        return result.futureResult.always { _ in timeout.cancel() }
    }
}

/// Sits below TLS, whose own shutdown would wait for a frozen server.
private final class SocketCloser: ChannelInboundHandler {
    typealias InboundIn = NIOAny

    static func close(_ channel: any Channel) {
        channel.eventLoop.execute {
            try? channel.pipeline.syncOperations.context(handlerType: SocketCloser.self).close(promise: nil)
        }
    }
}
