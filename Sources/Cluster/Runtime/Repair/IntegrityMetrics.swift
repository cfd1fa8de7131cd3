import Automata
import Coordination
import Synchronization

/// What the scrub and the repairs of the store have done since the process started.
final class IntegrityMetrics: Sendable {
    let repairs = Counter()
    let rewrittenPages = Counter()
    let scrubs = Counter()
    let scrubbedBytes = Counter()
    /// The share of the file that the current scrub has covered.
    let scrubProgress: Mutex<Double> = Mutex(0)
    /// When the last scrub ended, or the process started.
    let lastScrub: Mutex<Instant> = Mutex(MonotonicClock.now())
    /// Zero while the scrub is off.
    let scrubInterval: Mutex<TimeSpan> = Mutex(.zero)

    var readings: [ServiceMetric] {
        [
            ServiceMetric(name: "store_repairs_total", value: .counter(Double(repairs.value))),
            ServiceMetric(name: "store_rewritten_pages_total", value: .counter(Double(rewrittenPages.value))),
            ServiceMetric(name: "store_scrubs_total", value: .counter(Double(scrubs.value))),
            ServiceMetric(name: "store_scrubbed_bytes_total", value: .counter(Double(scrubbedBytes.value))),
            ServiceMetric(name: "store_scrub_progress", value: .gauge(scrubProgress.withLock { $0 })),
            ServiceMetric(
                name: "store_scrub_age_seconds",
                value: .gauge(lastScrub.withLock { MonotonicClock.now().since($0).seconds })),
            ServiceMetric(
                name: "store_scrub_interval_seconds", value: .gauge(scrubInterval.withLock { $0.seconds })),
        ]
    }
}
