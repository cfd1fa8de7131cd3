import Automata
import ChubbyProtocol

/// What clients are waiting for at the master. None of it is in the store.
package struct CellWaits: Sendable {
    package struct LockWaiter: Sendable {
        package let path: CellPath
        package let session: UInt64
        package let isShared: Bool
    }

    /// A session that holds up writes because it has not acknowledged a notice.
    package struct Blocker: Sendable {
        package let session: UInt64
        /// The node that the session has cached. Nil for a fail-over notice, which holds up all writes.
        package let path: CellPath?
        package let waited: TimeSpan
    }

    /// The waiters of one lock are in the order of their arrival.
    package var lockWaiters: [LockWaiter] = []
    package var blockers: [Blocker] = []
    /// How long each session's lease still runs.
    package var leases: [(session: UInt64, left: TimeSpan)] = []

    package init() {}
}

extension Tenure {
    var waits: CellWaits {
        var waits = CellWaits()
        waits.lockWaiters = locks.waiters
        waits.blockers = table.blockers(at: now)
        table.sessions.visit { id, session in waits.leases.append((id, max(session.end, now).since(now))) }
        return waits
    }
}
