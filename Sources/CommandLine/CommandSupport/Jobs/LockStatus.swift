import Synchronization

/// Tells a running job for how long its lock is certain to be held. The code that renews the lock writes it,
/// and `LockedJob` reads it on another thread.
package final class LockStatus: Sendable {
    package struct Snapshot: Sendable {
        /// The earliest instant at which the servers could grant the lock to another client.
        package var expiry: ContinuousClock.Instant
        /// How long before `expiry` a renewal is overdue. The job is not asked to stop earlier than that.
        package var warning: Duration
        /// Whether the servers have reported that the lock is gone.
        package var isLost: Bool = false
    }

    private let state: Mutex<Snapshot> = Mutex(Snapshot(expiry: .now, warning: .zero))

    package init() {}

    package var snapshot: Snapshot { state.withLock { $0 } }

    /// Records a renewal. The expiry never moves back.
    package func extend(to expiry: ContinuousClock.Instant, warning: Duration) {
        state.withLock { ($0.expiry, $0.warning) = (max($0.expiry, expiry), warning) }
    }

    package func markLost() { state.withLock { $0.isLost = true } }
}
