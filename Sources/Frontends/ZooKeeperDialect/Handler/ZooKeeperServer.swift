import Coordination
import Endpoints
import Listening
import NIOCore
import NIOPosix
import Synchronization

/// Serves ZooKeeper's clients over a coordination service.
///
/// A process makes one of it and adds its handlers to each connection. Connections of the same event loop share an
/// endpoint.
package final class ZooKeeperServer: Sendable {
    /// The version of Apache ZooKeeper whose behaviour is offered; some clients decide by it what they may ask for.
    package static let version = "3.9.5"

    let service: any CoordinationService
    let settings: ZooKeeperSettings
    /// For what would keep an event loop too long.
    let reads: ReadPool
    private static var concurrentReads: Int { 4 }
    let lists = ListCache()
    let operators: OperatorDesk
    let addresses: AddressLimit
    let log: ClientLog
    private let endpoints = EndpointTable<ZooKeeperEndpoint>()
    private let tasks = Mutex<[RepeatedTask]>([])
    let isTakingSnapshot: Atomic<Bool> = Atomic(false)
    let holdsHandshakes = Atomic(false)
    let readOnlyMode: Mutex<ReadOnlyMode>
    let quorum: QuorumMonitor

    /// - Parameter background: runs large reads; the process's own pool unless given.
    package init(
        service: any CoordinationService, settings: ZooKeeperSettings = ZooKeeperSettings(),
        installation: Installation = Installation(), background: NIOThreadPool = .singleton
    ) {
        self.service = service
        self.settings = settings
        operators = OperatorDesk(installation: installation)
        addresses = AddressLimit(settings.maxClientConnections)
        log = ClientLog(settings.notice)
        reads = ReadPool(background, limit: Self.concurrentReads)
        readOnlyMode = Mutex(ReadOnlyMode(tickTime: settings.tickTime))
        quorum = QuorumMonitor(service.limits)
    }

    /// Adds what serves a client; called on the channel's event loop.
    package func configure(_ channel: any Channel) throws {
        if let address = channel.remoteAddress?.ipAddress {
            guard addresses.enter(address) else {
                log.note(
                    .tooManyConnections,
                    "refused a ZooKeeper client at \(address): too many connections from this address, "
                        + "maxClientCnxns is \(settings.maxClientConnections)")
                return channel.close(promise: nil)
            }
            channel.closeFuture.whenComplete { [addresses] _ in addresses.leave(address) }
        }
        try channel.pipeline.syncOperations.addHandler(
            ClientSocketHandler(endpoint: endpoint(on: channel.eventLoop)))
    }

    /// Begins to take away containers and timed nodes whose time has come, and to see to the mirror, while this process leads.
    ///
    /// - Parameter servesClients: false for a member without a ZooKeeper listener. It leaves
    ///   `/zookeeper/config` alone, so that a cluster that does not use the API stores nothing for it.
    package func lookAfterTree(on eventLoop: any EventLoop, servesClients: Bool = true) {
        let endpoint = endpoint(on: eventLoop)
        let interval = TimeAmount.milliseconds(settings.collectionInterval)
        let task = eventLoop.scheduleRepeatedTask(initialDelay: .seconds(1), delay: interval) { [lists] _ in
            lists.forgetUnwanted()
            endpoint.lookAfterTree(servesClients: servesClients)
        }
        keep(task)
    }

    /// Cancels the task when the server stops.
    func keep(_ task: RepeatedTask) { tasks.withLock { $0.append(task) } }

    /// No session is opened or resumed until `releaseHandshakes`. Operators are answered meanwhile.
    package func holdHandshakes() { holdsHandshakes.store(true, ordering: .sequentiallyConsistent) }

    package func releaseHandshakes() {
        holdsHandshakes.store(false, ordering: .sequentiallyConsistent)
        endpoints.each { $0.releaseHandshakes() }
    }

    /// Ends the connections that are open and closes the doors to the service; returns when it is done.
    package func stop() async {
        for task in tasks.withLock({ $0 }) { task.cancel() }
        await endpoints.eachInTurn { $0.close() }
    }

    var allEndpoints: [ZooKeeperEndpoint] { endpoints.all }

    func endpoint(on eventLoop: any EventLoop) -> ZooKeeperEndpoint {
        endpoints.endpoint(on: eventLoop) {
            let endpoint = ZooKeeperEndpoint(server: self, eventLoop: eventLoop)
            // A session is heard at the leader a quarter of a tick late at most.
            let interval = TimeAmount.milliseconds(settings.sessionCheckMilliseconds)
            let task = eventLoop.scheduleRepeatedTask(initialDelay: interval, delay: interval) { _ in
                endpoint.lookAfterSessions()
                endpoint.server.log.endPeriods()
            }
            tasks.withLock { $0.append(task) }
            return endpoint
        }
    }

    /// The session goes on over another connection.
    func endEarlierConnections(of session: SessionID, before attachment: Int64) {
        endpoints.each { $0.endConnections(of: session, before: attachment) }
    }

    /// Milliseconds since 1970.
    func wallTime() -> Int64 { ClientTraffic.unixMilliseconds }

    /// 16 bytes that nobody can guess.
    func drawPassword() -> [UInt8] {
        var random = SystemRandomNumberGenerator()
        return (0..<2).flatMap { _ in withUnsafeBytes(of: random.next()) { [UInt8]($0) } }
    }
}
