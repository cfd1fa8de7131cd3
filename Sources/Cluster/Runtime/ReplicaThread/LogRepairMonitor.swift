import Automata
import Coordination
import Synchronization

/// Reports the progress of a WAL repair in the server log and as metrics.
final class LogRepairMonitor: Sendable {
    private struct State {
        var isPending: Bool = false
        var completed: Int = 0
        var nextWarning: Instant?
    }

    private static let warningInterval: TimeSpan = .seconds(10)

    private let state: Mutex<State> = Mutex(State())

    /// Also true for a copied data directory, which has no damage to report. Every response of the etcd API reads this.
    let hasLostVotes = Atomic(false)

    /// Notes that the server started with a damaged WAL, or with a repair that an earlier start began.
    func begin() { state.withLock { $0.isPending = true } }

    /// Takes the replica's state. The replica thread calls this periodically.
    func update(isRepairing: Bool, hasLeader: Bool, at now: Instant, _ report: Reporter) {
        hasLostVotes.store(isRepairing, ordering: .relaxed)
        state.withLock { state in
            guard state.isPending else { return }
            guard isRepairing else {
                state.isPending = false
                state.completed += 1
                return report(.info, "repaired the WAL: this member's votes count in full again")
            }
            let due: Instant = state.nextWarning ?? now + Self.warningInterval
            state.nextWarning = due <= now ? now + Self.warningInterval : due
            guard due <= now else { return }
            report(
                .warning,
                hasLeader
                    ? "the WAL repair is waiting for entries from the leader"
                    : """
                    the WAL repair is waiting for other members: this member may have lost acknowledged writes, \
                    and no member that it reaches is known to have a copy. Start all members. If all are \
                    running, no intact copy may exist: see docs/operations/disaster.md
                    """)
        }
    }

    var readings: [ServiceMetric] {
        state.withLock { state in
            [
                ServiceMetric(name: "wal_repairs_total", value: .counter(Double(state.completed))),
                ServiceMetric(name: "wal_repair_pending", value: .gauge(state.isPending ? 1 : 0)),
            ]
        }
    }
}
