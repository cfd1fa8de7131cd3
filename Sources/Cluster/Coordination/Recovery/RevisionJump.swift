import ProtobufWire

/// Raises a cluster's revision and counters above all that a lost part of its history may have used.
///
/// After a restore, a forced cluster or a forced cutover, clients have seen numbers that the store has not reached. A fixed
/// distance would not do as the default, because two restores of one backup would issue the same numbers. The jump therefore
/// goes to a reading of the clock that no cluster can overtake: one revision for each microsecond since 2025, and one step of
/// any other counter for each millisecond. That stays below 2^53, which every JSON parser reads exactly, until the year 2310.
/// The history stays, and clients are refused only the `SkippedRevisions`.
package struct RevisionJump: CodedMessage {
    /// 2025-01-01.
    private static let epochMilliseconds: Int64 = 1_735_689_600_000
    /// For a number that is ahead of the clock, because it was imported or the clock is wrong.
    private static let fallbackDistance: Int64 = 1_000_000_000

    /// It counts only if the jump follows the clock.
    package var unixMilliseconds: Int64 = 0
    package private(set) var followsClock: Bool = false
    private var distance: Int64 = 0
    /// Whether all of etcd's history before the jump counts as compacted, as with etcd's `--mark-compacted`.
    package var marksCompacted: Bool = false
    /// False in the jumps of release 0.5, which must still be applied as they were.
    package var raisesSequences: Bool = false

    package init() {}

    package init(toClockAt unixMilliseconds: Int64) {
        (self.unixMilliseconds, followsClock) = (unixMilliseconds, true)
        (distance, raisesSequences) = (Self.fallbackDistance, true)
    }

    /// `distance` must be in `0..<1 << 60`.
    package init(by distance: Int64) { (self.distance, raisesSequences) = (distance, distance > 0) }

    private var clockMilliseconds: Int64 {
        followsClock ? min(max(unixMilliseconds, 0), 1 << 45) - Self.epochMilliseconds : 0
    }

    package func revision(after current: Int64) -> Int64 {
        clockMilliseconds * 1000 > current ? clockMilliseconds * 1000 : current + distance
    }

    /// For a counter that advances less than once per millisecond, such as a term.
    package func counter(after current: UInt64) -> UInt64 {
        let clock = UInt64(max(0, clockMilliseconds))
        return clock > current ? clock : current.saturatingAdding(UInt64(distance))
    }

    /// For the counter that numbers sequential znodes, which clients parse into 32 bits.
    ///
    /// No reading of the clock that fits is out of a busy counter's reach. The counter therefore gives up a share of the
    /// numbers that it has left, so no series of jumps makes it overflow. For a counter at 0, that is 2^25 numbers and one
    /// more for each second since 2025, so that two restores of one backup differ. The share is 4.5% in 2027, and never
    /// more than half.
    package func sequence(after current: Int64) -> Int64 {
        let left: Int64 = max(0, Int64(Int32.max) - max(0, current))
        let share: Int64 = min(1 << 25 + max(0, clockMilliseconds) / 1000, 1 << 30)
        return current + (left * share) >> 31
    }

    package mutating func fields(_ coder: inout some FieldCoder) {
        coder.code(1, "unixMilliseconds", &unixMilliseconds)
        coder.code(2, "distance", &distance)
        coder.code(3, "marksCompacted", &marksCompacted)
        coder.code(4, "followsClock", &followsClock)
        coder.code(5, "raisesSequences", &raisesSequences)
    }
}

/// A state machine that gives clients numbers of its own.
protocol JumpingSpace: Space {
    /// Is called only if the state machine has data. The turn is at the new revision, `turn.nextRevision`.
    mutating func onJump(_ jump: RevisionJump, in turn: inout Turn) throws
}
