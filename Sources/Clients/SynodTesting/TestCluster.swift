import Automata
import Synchronization
import SynodClient

/// A Synod cluster for unit tests. It runs in the test's process, without sockets or files, on a clock that the test controls.
///
/// ```swift
/// try await TestCluster.run { cluster in
///     let host = cluster.addHost()
///     let etcd = try host.makeClient()
///     await #expect(throws: ClientError.self) {
///         try await etcd.withLock("report") { _ in
///             host.disconnect()
///             await cluster.advance(by: .seconds(10))
///         }
///     }
/// }
/// ```
///
/// Keys, transactions, watches, leases and the Chubby cell are the server's own code. Replication is not simulated, and
/// there are no users.
public final class TestCluster: Sendable {
    /// How often the server looks at its clock. A lease or session therefore ends up to this much after its time.
    private static let tickInterval: TimeSpan = .milliseconds(500)

    public let clock: TestClock
    let server: Mutex<InProcessServer>
    private let lastHost: Atomic<Int> = Atomic(0)

    /// - Parameter seed: Chooses the order in which ready tasks run. With nil, they run in the order of their arrival.
    public init(seed: UInt64? = nil) throws {
        clock = TestClock(timers: VirtualTimers(seed: seed))
        server = Mutex(try InProcessServer(clock.timers))
    }

    /// Runs `body` with a new cluster, on the executor of that cluster.
    ///
    /// ``settle()`` and ``advance(by:)`` then also wait for the child tasks of `body`. They cannot wait for tasks that
    /// `Task { }` starts, or for the main actor. Use ``start(_:)`` in place of the former.
    public static func run<Result: Sendable>(
        seed: UInt64? = nil, _ body: @Sendable (TestCluster) async throws -> Result
    ) async throws -> Result {
        let cluster = try TestCluster(seed: seed)
        return try await withTaskExecutorPreference(cluster.clock.timers.tasks) { try await body(cluster) }
    }

    /// Starts a task for which ``settle()`` and ``advance(by:)`` wait.
    @discardableResult
    public func start<Result: Sendable>(_ body: @escaping @Sendable () async throws -> Result) -> Task<
        Result, any Error
    > {
        Task(executorPreference: clock.timers.tasks, operation: body)
    }

    /// A machine for clients, which can fail independently of the others.
    public func addHost() -> TestHost { TestHost(lastHost.add(1, ordering: .relaxed).newValue, of: self) }

    /// A client on a host of its own.
    public func makeClient() throws -> EtcdClient { try addHost().makeClient() }

    /// A Chubby session on a host of its own.
    public func makeCell(principal: String = "") async throws -> Cell {
        try await addHost().makeCell(principal: principal)
    }

    /// Returns when the clients have done all that they can do without time passing.
    public func settle() async { await clock.timers.tasks.idle() }

    /// Lets time pass. Connected clients renew their leases meanwhile, and the leases of the others expire.
    public func advance(by duration: Duration) async {
        let timers: VirtualTimers = clock.timers
        let end: Instant = timers.now + TimeSpan(duration)
        await settle()
        while timers.now < end {
            timers.move(to: min(end, timers.now + Self.tickInterval, timers.nextDue ?? end))
            server.withLock { $0.tick() }
            timers.wakeDue()
            await settle()
        }
    }

    /// Replaces the leader. All connections break, leases get their full TTL again, and the cell gets a new master.
    public func failOver() async throws {
        try server.withLock { try $0.restart() }
        clock.timers.wakeDue(andRetries: true)
        await settle()
    }

    /// Ends a lease now and deletes its keys. Its holder finds out at its next renewal, or through a deleted key.
    public func expire(_ lease: Lease.ID) async {
        server.withLock { $0.etcd.expire([lease.rawValue]) }
        await settle()
    }
}
