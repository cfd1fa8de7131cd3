import Automata
import Synchronization
import SynodClient

/// A machine with any number of clients of a ``TestCluster``. A fault of a host strikes all of its clients.
public final class TestHost: Sendable {
    /// What becomes of a write whose response is lost.
    public enum LostWrite: Hashable, Sendable {
        case applied
        case dropped
        /// It takes effect when this much time has passed, as a request does that was held up in the network.
        case delayed(Duration)
    }

    struct Faults {
        var isConnected: Bool = true
        var lostWrites: [LostWrite] = []
    }

    let number: Int
    let cluster: TestCluster
    let faults: Mutex<Faults> = Mutex(Faults())

    init(_ number: Int, of cluster: TestCluster) { (self.number, self.cluster) = (number, cluster) }

    /// Settings with which an `EtcdClient` or a `Cell` runs on this host. Their endpoints and encryption are not used.
    public var settings: ClientSettings {
        var settings = ClientSettings(endpoints: [])
        // It counts real time, so a slow machine or a breakpoint would otherwise make calls fail.
        settings.timeout = .seconds(86_400)
        settings.environment = Environment(host: self)
        return settings
    }

    public func makeClient() throws -> EtcdClient { try EtcdClient(settings) }

    public func makeCell(principal: String = "") async throws -> Cell {
        try await Cell(settings, principal: principal)
    }

    /// Cuts the host off from the cluster.
    ///
    /// A call of an `EtcdClient` then throws `unavailable` at once, as a real one does at its deadline. Watches, waits for
    /// locks and the calls of a `Cell` go on waiting. Leases and sessions expire when the test advances the clock.
    public func disconnect() {
        faults.withLock { $0.isConnected = false }
        cluster.server.withLock { $0.drop { $0.host == number } }
    }

    /// Ends the network partition, and waits until the clients have caught up.
    public func reconnect() async {
        faults.withLock { $0.isConnected = true }
        cluster.clock.timers.wakeDue(andRetries: true)
        await cluster.settle()
    }

    /// Ends the leases and Chubby sessions of this host now, and waits until the clients have reacted.
    ///
    /// Lock-delays do not apply. For those, disconnect the host and advance the clock.
    public func expireLeases() async {
        cluster.server.withLock { server in
            server.etcd.expireLeases(of: number)
            server.cell.endSessions(of: number)
        }
        await cluster.settle()
    }

    /// Loses the response to the next put, delete or writing transaction, or to the next write to a cell.
    ///
    /// An `EtcdClient` then throws `outcomeUnknown`. Recipes and a `Cell` find out what has happened and go on.
    /// Each call affects one more write.
    public func loseNextWriteResponse(_ write: LostWrite = .applied) {
        faults.withLock { $0.lostWrites.append(write) }
    }

    private struct Environment: ClientEnvironment {
        let host: TestHost

        var clock: any ClientClock { host.cluster.clock.timers }

        func makeTransport() -> any CallTransport { InProcessTransport(of: host) }
    }
}
