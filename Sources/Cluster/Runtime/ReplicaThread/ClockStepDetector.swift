import Automata

/// Notices when the wall clock jumps ahead of the monotonic one. A faulty time source could otherwise make all members
/// discard their change history at once.
struct ClockStepDetector {
    private static let smallestStepMilliseconds: Int64 = 60_000
    /// The time in which a wrong clock can be corrected without a loss.
    private static let gracePeriod: TimeSpan = .seconds(3600)

    private var lastOffset: Int64?
    private var graceEnd: Instant = .zero

    mutating func hasSteppedRecently(unixMilliseconds: Int64, at now: Instant) -> Bool {
        let offset: Int64 = unixMilliseconds - Int64(now.nanoseconds / 1_000_000)
        if let lastOffset, offset - lastOffset >= Self.smallestStepMilliseconds {
            graceEnd = now + Self.gracePeriod
        }
        lastOffset = offset
        return now < graceEnd
    }
}
