/// A point on the monotonic clock, or a duration.
typealias Nanoseconds = Int

extension Nanoseconds {
    static var now: Nanoseconds { Nanoseconds(monotonicNanoseconds()) }

    static func milliseconds(_ count: Int) -> Nanoseconds { count * 1_000_000 }
}

/// Counts durations in buckets that are at most 0.8% wide. A percentile is the upper end of its bucket.
struct Histogram {
    private static let precisionBits = 7

    private(set) var count = 0
    private var maximum: Nanoseconds = 0
    private var buckets = [Int](repeating: 0, count: 64 << precisionBits)

    mutating func record(_ duration: Nanoseconds) {
        let shift = max(0, Int.bitWidth - duration.leadingZeroBitCount - Self.precisionBits - 1)
        buckets[shift << Self.precisionBits + duration >> shift] += 1
        maximum = max(maximum, duration)
        count += 1
    }

    /// The durations are in milliseconds.
    var json: String {
        let durations = [
            ("p50", percentile(500)), ("p99", percentile(990)), ("p99.9", percentile(999)), ("max", maximum),
        ]
        return "{\"count\": \(count), "
            + durations.map { "\"\($0)\": \(Double($1) / 1e6)" }.joined(separator: ", ") + "}"
    }

    private func percentile(_ thousandths: Int) -> Nanoseconds {
        var remaining = count * thousandths / 1_000
        for (index, size) in buckets.enumerated() {
            remaining -= size
            guard remaining < 0 else { continue }
            let shift = max(0, index >> Self.precisionBits - 1)
            return min(maximum, (index - shift << Self.precisionBits + 1) << shift - 1)
        }
        return maximum
    }
}

/// The latencies of a run. Each counts from the time at which the request was due, whenever it was sent.
final class Measurements {
    enum Row: Int, CaseIterable {
        case leaseUpdate, podChange, eventCreation, watcherLag, consistentRead, pagedList, streamedList,
            count,
            compaction, sendDelay

        var name: String {
            switch self {
            case .leaseUpdate: "lease update"
            case .podChange: "pod change"
            case .eventCreation: "event creation"
            case .watcherLag: "watcher lag"
            case .consistentRead: "consistent read"
            case .pagedList: "paged list"
            case .streamedList: "streamed list"
            case .count: "count"
            case .compaction: "compaction"
            case .sendDelay: "send delay"
            }
        }
    }

    /// Requests that were due earlier belong to the warm-up.
    var start = Nanoseconds.max
    private var total = [Histogram](repeating: Histogram(), count: Row.allCases.count)
    private var recent = [Histogram](repeating: Histogram(), count: Row.allCases.count)

    func record(_ row: Row, due: Nanoseconds) {
        let latency = max(0, .now - due)
        recent[row.rawValue].record(latency)
        if due >= start { total[row.rawValue].record(latency) }
    }

    var json: String { Self.json(of: total) }

    /// The latencies since the last call, including those of the warm-up.
    func takeRecentJSON() -> String {
        defer { recent = recent.map { _ in Histogram() } }
        return Self.json(of: recent)
    }

    private static func json(of histograms: [Histogram]) -> String {
        let rows = zip(Row.allCases, histograms).filter { $1.count > 0 }
        return "{" + rows.map { "\"\($0.name)\": \($1.json)" }.joined(separator: ", ") + "}"
    }
}
