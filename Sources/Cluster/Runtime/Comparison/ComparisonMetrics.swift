import Coordination
import Glibc
import Synchronization

/// The outcomes of the store comparisons that this process has taken part in.
final class ComparisonMetrics: Sendable {
    private let successes = Counter()
    private let mismatches = Counter()
    /// Seconds since 1970; 0 before the first success.
    private let lastSuccess: Atomic<Int> = Atomic(0)

    func record(areEqual: Bool) {
        if areEqual { lastSuccess.store(time(nil), ordering: .relaxed) }
        (areEqual ? successes : mismatches).add(1)
    }

    var readings: [ServiceMetric] {
        [
            ServiceMetric(name: "store_comparison_successes_total", value: .counter(Double(successes.value))),
            ServiceMetric(
                name: "store_comparison_mismatches_total", value: .counter(Double(mismatches.value))),
            ServiceMetric(
                name: "store_comparison_last_success",
                value: .gauge(Double(lastSuccess.load(ordering: .relaxed)))),
        ]
    }
}
