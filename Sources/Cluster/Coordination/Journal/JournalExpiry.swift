import Automata

/// Decides up to which time the change journal has expired.
///
/// Invariant: whatever the wall clock says, a change stays for 8/9 of the retention in the member's own running time.
/// The expiry therefore follows the wall clock, but advances at most an eighth faster than the monotonic clock. That
/// eighth makes up for the time in which the member was down. A wrong clock or a long outage only keeps changes longer.
struct JournalExpiry: Sendable {
    private let retentionMilliseconds: Int64
    /// The monotonic clock at the previous call, in milliseconds and with the eighth added.
    private var lastReading: Int64?

    init(retentionMilliseconds: Int64) { self.retentionMilliseconds = retentionMilliseconds }

    /// Advances `index.expiry`, and returns the time before which rows may be removed.
    mutating func advance(_ index: inout JournalIndex, unixMilliseconds: Int64, at now: Instant) -> Int64 {
        let reading = Int64(now.nanoseconds / 8_000 * 9 / 1000)
        let elapsed: Int64 = max(0, reading - (lastReading ?? reading))
        let byWallClock: Int64 = unixMilliseconds - retentionMilliseconds
        // The oldest row needs no more than the full retention, however far the expiry has fallen behind.
        let earliest: Int64 = index.oldestTime - retentionMilliseconds
        let previous: Int64 = index.expiry ?? earliest
        let expiry: Int64 = max(earliest, min(byWallClock, previous + elapsed))
        (index.expiry, lastReading) = (expiry, reading)
        return min(expiry, byWallClock)
    }
}
