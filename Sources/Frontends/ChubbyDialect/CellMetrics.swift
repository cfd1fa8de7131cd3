import ChubbyProtocol
import Coordination
import Synchronization

/// The metrics of the cell on one member. The desk's event loop writes them, and any thread reads them.
package final class CellMetrics: Sendable {
    /// All zero unless this member is the master.
    struct Gauges {
        var isMaster: Bool = false
        var sessions: Int = 0
        var lockWaiters: Int = 0
        var blockingSessions: Int = 0
        var blockedWrites: Int = 0
        var longestWriteWaitSeconds: Double = 0
    }

    private struct Series: Hashable {
        let method: String
        let result: String
    }

    private let gauges: Mutex<Gauges> = Mutex(Gauges())
    private let calls: Mutex<[Series: Int]>

    package init() {
        let methods: [String] =
            CellMethod.allCases.map(\.rawValue) + SessionlessRequest.Operation.allCases.map(\.rawValue)
        calls = Mutex(Dictionary(uniqueKeysWithValues: methods.map { (Series(method: $0, result: "ok"), 0) }))
    }

    func set(_ values: Gauges) { gauges.withLock { $0 = values } }

    /// Counts a call that has succeeded if `refusal` is nil.
    func count(_ method: String, refusal: CellRefusal?) {
        let result: String =
            switch refusal?.kind {
            case nil: "ok"
            case .invalid: "invalid"
            case .notFound: "not_found"
            case .alreadyExists: "already_exists"
            case .denied: "denied"
            case .overLimit: "over_limit"
            case .conflict: "conflict"
            case .staleSequencer: "stale_sequencer"
            case .invalidHandle: "invalid_handle"
            case .unavailable: "unavailable"
            case .expired: "expired"
            }
        calls.withLock { $0[Series(method: method, result: result), default: 0] += 1 }
    }

    func countCancelled(_ method: String) {
        calls.withLock { $0[Series(method: method, result: "canceled"), default: 0] += 1 }
    }

    package var readings: [ServiceMetric] {
        let now: Gauges = gauges.withLock { $0 }
        let values: [(name: String, value: Double)] = [
            ("chubby_is_master", now.isMaster ? 1 : 0), ("chubby_sessions", Double(now.sessions)),
            ("chubby_lock_waiters", Double(now.lockWaiters)),
            ("chubby_blocking_sessions", Double(now.blockingSessions)),
            ("chubby_blocked_writes", Double(now.blockedWrites)),
            ("chubby_longest_write_wait_seconds", now.longestWriteWaitSeconds),
        ]
        let counts: [(key: Series, value: Int)] = calls.withLock { $0 }.sorted {
            ($0.key.method, $0.key.result) < ($1.key.method, $1.key.result)
        }
        return values.map { ServiceMetric(name: $0.name, value: .gauge($0.value)) }
            + counts.map {
                ServiceMetric(
                    name: "chubby_calls_total",
                    labels: [("method", $0.key.method), ("result", $0.key.result)],
                    value: .counter(Double($0.value)))
            }
    }
}
