/// Decides when the replica thread removes compacted history. Work is counted in the units of `nextCompaction`, of which
/// removing one change takes two.
///
/// A member with few writes removes history whenever it has nothing else to do. Under a heavy load, that would take a whole
/// core from the clients, or never happen at all. The writes then earn the work instead: the removal proceeds at 1.25 times
/// their rate, so it takes most of the time until the next periodic compaction and adds little load at any moment. A step
/// goes ahead of the next batch when it has fallen behind, and is only as large as the batches before it make necessary.
///
/// The steps are short enough for the replica thread. On the apply thread a batch would still wait for each, and for two
/// thread handovers as well, which take longer than a step when all cores are busy.
struct CompactionPace {
    static let usualStep: Int = 256
    private static let largestStep: Int = 2048
    private static let unitsPerTwoChanges: Int = 5
    /// Keeps the removal going at 5,000 changes a second when the load is only just heavy.
    private static let unitsPerBeat: Int = 1024
    private static let creditLimit: Int = 4 * largestStep
    /// This is 1,000 changes a second.
    private static let heavyChangesPerBeat: Int = 100
    /// An overloaded member may apply nothing during a beat, and removal at full speed would prolong the overload.
    private static let quietBeatsUntilLight: Int = 5

    private var credit: Int = 0
    private var changesInBeat: Int = 0
    private var heavyBeatsLeft: Int = 0

    private var isLoadHeavy: Bool { heavyBeatsLeft > 0 }

    /// Whether a step may run while no batch is waiting.
    var allowsStep: Bool { !isLoadHeavy || credit >= Self.usualStep }

    /// The size of the step that is to run before the next batch, if one is.
    var overdueStep: Int? {
        isLoadHeavy && credit >= 2 * Self.usualStep ? min(credit, Self.largestStep) : nil
    }

    /// Little credit is saved while there is nothing to remove, so that a compaction does not begin with a burst.
    mutating func noteApplied(changes: Int, hasCompactionLeft: Bool) {
        changesInBeat += changes
        let limit: Int = hasCompactionLeft ? Self.creditLimit : Self.unitsPerBeat
        credit = min(credit + Self.units(earnedBy: changes), limit)
    }

    mutating func noteStep(of units: Int) { credit = max(0, credit - units) }

    /// Call this every 100 ms.
    mutating func beat() {
        heavyBeatsLeft =
            changesInBeat >= Self.heavyChangesPerBeat ? Self.quietBeatsUntilLight : max(0, heavyBeatsLeft - 1)
        let shortfall: Int = max(0, Self.unitsPerBeat - Self.units(earnedBy: changesInBeat))
        credit = min(credit + shortfall, Self.creditLimit)
        changesInBeat = 0
    }

    /// Rounds up, so that batches of one change also earn more than its removal takes.
    private static func units(earnedBy changes: Int) -> Int { (changes * unitsPerTwoChanges + 1) / 2 }
}
