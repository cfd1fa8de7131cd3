import Coordination
import HTTP

extension MetricsText {
    /// What the service says of itself, under the name that the dialect's users know it by.
    package mutating func metric(_ metric: ServiceMetric, as name: String? = nil) {
        let name = name ?? "synod_" + metric.name
        switch metric.value {
        case .counter(let value): counter(name, value, metric.labels)
        case .gauge(let value): gauge(name, value, metric.labels)
        case .histogram(let bounds, let counts, let count, let sum):
            histogram(name, bounds: bounds, counts: counts, count: count, sum: sum, metric.labels)
        }
    }
}
