/// Decides when the replica thread removes compacted history. Work is counted in the units of `nextCompaction`, of which
/// removing one change takes two.
///
/// A member with few writes removes history whenever it has nothing else to do. Under load, that would take a whole
/// core from the clients, or never happen at all. The writes then earn the work instead: the removal proceeds at 1.25 times
/// their rate, so it takes most of the time until the next periodic compaction and adds little load at any moment. If the
/// thread is never idle, a short step goes ahead of each batch. Steps grow only when the removal is far behind, because
/// they would prolong every brief backlog.
///
/// The steps are short enough for the replica thread. On the apply thread a batch would still wait for each, and for two
/// thread handovers as well, which take longer than a step when all cores are busy.
struct CompactionPace {
    static let usualStep: Int = 256
    private static let largestStep: Int = 2048
    private static let unitsPerTwoChanges: Int = 5
    /// Keeps the removal going at 5,000 changes a second when there are fewer writes than that.
    private static let unitsPerBeat: Int = 1024
    /// What 100,000 writes earn.
    private static let deferrableUnits: Int = 250_000
    private static let creditLimit: Int = deferrableUnits + 4 * largestStep
    /// This is 100 changes a second.
    private static let busyChangesPerBeat: Int = 10
    /// An overloaded member may apply nothing during a beat, and removal at full speed would prolong the overload.
    private static let quietBeatsUntilIdle: Int = 5

    private var credit: Int = 0
    private var changesInBeat: Int = 0
    private var busyBeatsLeft: Int = 0
    private var isUrgent: Bool = false

    private var isBusy: Bool { busyBeatsLeft > 0 }

    /// Whether a step may run while no batch is waiting.
    var allowsStep: Bool { isUrgent || !isBusy || credit >= Self.usualStep }

    /// The size of the step that is to run before the next batch, if one is.
    var overdueStep: Int? {
        guard isBusy else { return nil }
        if isUrgent { return Self.largestStep }
        guard credit >= 2 * Self.usualStep else { return nil }
        return min(max(credit - Self.deferrableUnits, Self.usualStep), Self.largestStep)
    }

    /// Little credit is saved while there is nothing to remove, so that a compaction does not begin with a burst.
    mutating func noteApplied(changes: Int, hasCompactionLeft: Bool) {
        changesInBeat += changes
        let limit: Int = hasCompactionLeft ? Self.creditLimit : Self.unitsPerBeat
        credit = min(credit + Self.units(earnedBy: changes), limit)
    }

    mutating func noteStep(of units: Int) { credit = max(0, credit - units) }

    /// Call this every 100 ms.
    ///
    /// - Parameter isUrgent: whether freeing the space matters more than the latency of writes.
    mutating func beat(isUrgent: Bool = false) {
        self.isUrgent = isUrgent
        busyBeatsLeft =
            changesInBeat >= Self.busyChangesPerBeat ? Self.quietBeatsUntilIdle : max(0, busyBeatsLeft - 1)
        let shortfall: Int = max(0, Self.unitsPerBeat - Self.units(earnedBy: changesInBeat))
        credit = min(credit + shortfall, Self.creditLimit)
        changesInBeat = 0
    }

    /// Rounds up, so that batches of one change also earn more than its removal takes.
    private static func units(earnedBy changes: Int) -> Int { (changes * unitsPerTwoChanges + 1) / 2 }
}
