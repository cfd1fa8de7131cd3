import NIOCore
import Synchronization

/// How long the writes of this member's Consul clients took, from their proposal to their result.
final class WriteLatencies: Sendable {
    private typealias Total = (count: Double, milliseconds: Double)

    private let totals: Mutex<(all: Total, keys: Total)> = Mutex(((0, 0), (0, 0)))

    func record(_ duration: TimeAmount, isKey: Bool) {
        let milliseconds: Double = Double(duration.nanoseconds) / 1e6
        totals.withLock { totals in
            totals.all = (totals.all.count + 1, totals.all.milliseconds + milliseconds)
            if isKey { totals.keys = (totals.keys.count + 1, totals.keys.milliseconds + milliseconds) }
        }
    }

    var readings: [AgentMetrics.Reading] {
        let (all, keys): (Total, Total) = totals.withLock { $0 }
        return [
            .init(name: "consul.raft.commitTime", value: .times(count: all.count, sum: all.milliseconds)),
            .init(name: "consul.kvs.apply", value: .times(count: keys.count, sum: keys.milliseconds)),
        ]
    }
}
