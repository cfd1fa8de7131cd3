/// Decides when the apply thread removes compacted history. Work is counted in the units of `nextCompaction`, of which
/// removing one change takes two.
///
/// A member with few writes removes history whenever it has nothing else to do. Under a heavy load, that would take a whole
/// core from the clients, or never happen at all. The writes then earn the work instead: the removal proceeds at twice
/// their rate, and a step goes ahead of the next batch when it has fallen behind. A batch waits for at most one step,
/// which is only as large as the batches before it make necessary.
struct CompactionPace {
    static let usualStep: Int = 256
    private static let largestStep: Int = 2048
    private static let unitsPerChange: Int = 4
    /// Keeps the removal going at 5,000 changes a second when the load is only just heavy.
    private static let unitsPerBeat: Int = 1024
    private static let creditLimit: Int = 4 * largestStep
    private static let overdueCredit: Int = creditLimit / 2
    /// This is 1,000 changes a second.
    private static let heavyChangesPerBeat: Int = 100

    private var credit: Int = 0
    private var changesInBeat: Int = 0
    private var isLoadHeavy: Bool = false
    private var hasAppliedSinceStep: Bool = false

    /// Whether a step may run while no batch is waiting.
    var allowsStep: Bool { !isLoadHeavy || credit >= Self.usualStep }

    /// Whether a step is to run before the next batch.
    var isStepOverdue: Bool { isLoadHeavy && hasAppliedSinceStep && credit > Self.overdueCredit }

    mutating func noteApplied(changes: Int) {
        hasAppliedSinceStep = true
        changesInBeat += changes
        credit = min(credit + changes * Self.unitsPerChange, Self.creditLimit)
    }

    /// Notes that a step begins, and returns its size.
    mutating func takeStep() -> Int {
        let overdue: Int = isLoadHeavy ? credit - Self.overdueCredit : 0
        let units: Int = min(max(overdue, Self.usualStep), Self.largestStep)
        credit = max(0, credit - units)
        hasAppliedSinceStep = false
        return units
    }

    /// Call this every 100 ms.
    mutating func beat() {
        isLoadHeavy = changesInBeat >= Self.heavyChangesPerBeat
        credit = max(credit, Self.unitsPerBeat - changesInBeat * Self.unitsPerChange)
        changesInBeat = 0
    }
}
