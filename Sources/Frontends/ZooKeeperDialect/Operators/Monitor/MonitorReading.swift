import Coordination
import TextForms

/// One of the numbers that ZooKeeper's dashboards and alerts read.
struct MonitorReading {
    enum Value {
        /// Only for people.
        case text(String)
        case gauge(Int64)
        case ratio(Double)
        /// Only goes up.
        case counter(Int64)
        case summary(Summary)
    }

    /// What is known of many values of one kind, such as times in milliseconds.
    struct Summary {
        var count: Int64
        var sum: Double?
        var least: Int64?
        var most: Int64?
        /// At most so much is that share of them.
        var quantile: ((Double) -> Double)?
    }

    let name: String
    let value: Value

    init(_ name: String, _ value: Value) { (self.name, self.value) = (name, value) }

    /// By the names that `mntr` has behind `zk_`, and the admin server alone.
    var fields: [(name: String, value: JSONValue)] {
        switch value {
        case .text(let text): return [(name, .text(text))]
        case .gauge(let number), .counter(let number): return [(name, .number(number))]
        case .ratio(let number): return [(name, .decimal(number))]
        case .summary(let summary):
            var fields: [(name: String, value: JSONValue)] = []
            if let sum = summary.sum {
                fields.append(("avg_\(name)", .decimal(summary.count == 0 ? 0 : sum / Double(summary.count))))
            }
            if let least = summary.least { fields.append(("min_\(name)", .number(least))) }
            if let most = summary.most { fields.append(("max_\(name)", .number(most))) }
            fields.append(("cnt_\(name)", .number(summary.count)))
            if let sum = summary.sum { fields.append(("sum_\(name)", .number(Int64(sum.rounded())))) }
            if let quantile = summary.quantile {
                for (title, share) in [("p50", 0.5), ("p95", 0.95), ("p99", 0.99), ("p999", 0.999)] {
                    fields.append(("\(title)_\(name)", .number(Int64(quantile(share).rounded()))))
                }
            }
            return fields
        }
    }
}

extension MonitorReading.Summary {
    /// Milliseconds.
    init(_ latency: LatencyRecord) {
        self.init(
            count: latency.count, sum: Double(latency.sum), least: latency.least, most: latency.most,
            quantile: { Double(latency.quantile($0)) })
    }

    /// Of seconds in buckets, as milliseconds; a quantile is the upper bound of its bucket.
    init(bounds: [Double], counts: [UInt64], count: UInt64, sum: Double) {
        self.init(
            count: Int64(count), sum: sum * 1000,
            quantile: { share in
                let rank = (share * Double(count)).rounded(.up)
                let bucket = counts.firstIndex { Double($0) >= rank } ?? bounds.count - 1
                return count == 0 ? 0 : bounds[bucket] * 1000
            })
    }
}
