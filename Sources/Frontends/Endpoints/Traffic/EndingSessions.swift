import Coordination
import Synchronization

/// An etcd lease, or a session of one of the other APIs.
package enum ClientSession: Hashable, Sendable {
    case etcd(Int64)
    case zookeeper(SessionID)
    case consul(UniqueID)
    case chubby(UInt64)
}

/// The sessions that this member no longer renews, because an administrator has ended them. Called on any thread.
///
/// Such a session expires in the ordinary way, as if its client were partitioned from the cluster. No time that the client
/// was granted is taken back, so its locks pass on no earlier than it expects. The set may therefore lag behind the
/// replicated list: a member that lacks an entry can only keep the session alive for longer.
package final class EndingSessions: Sendable {
    private struct State {
        var all: Set<ClientSession> = []
        /// Those that this member was told of directly, and has not yet seen in the replicated list.
        var unreplicated: Set<ClientSession> = []
    }

    package static let capacity: Int = 1024

    private let state: Mutex<State> = Mutex(State())
    /// Spares every renewal the lock while the set is empty.
    private let isEmpty: Atomic<Bool> = Atomic(true)

    package var all: Set<ClientSession> { state.withLock { $0.all } }

    package func contains(_ session: ClientSession) -> Bool {
        !isEmpty.load(ordering: .relaxed) && state.withLock { $0.all.contains(session) }
    }

    package func awaitsReplication(_ session: ClientSession) -> Bool {
        state.withLock { $0.unreplicated.contains(session) }
    }

    package var chubbySessions: [UInt64] {
        guard !isEmpty.load(ordering: .relaxed) else { return [] }
        return all.compactMap { if case .chubby(let id) = $0 { id } else { nil } }
    }

    /// Returns false if the set is full.
    package func insert(_ session: ClientSession) -> Bool {
        state.withLock { (state: inout State) in
            guard !state.all.contains(session) else { return true }
            guard state.all.count < Self.capacity else { return false }
            state.all.insert(session)
            state.unreplicated.insert(session)
            isEmpty.store(false, ordering: .relaxed)
            return true
        }
    }

    /// Adopts the replicated list. Expired sessions are forgotten, because an etcd client may use a lease's ID again.
    package func update(replicated: Set<ClientSession>, expired: Set<ClientSession>) {
        state.withLock { (state: inout State) in
            state.unreplicated.subtract(replicated.union(expired))
            state.all = replicated.subtracting(expired).union(state.unreplicated)
            isEmpty.store(state.all.isEmpty, ordering: .relaxed)
        }
    }
}
