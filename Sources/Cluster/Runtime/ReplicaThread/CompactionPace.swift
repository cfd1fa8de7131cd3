/// Decides when the replica thread removes compacted history. Work is counted in the units of `nextCompaction`, of which
/// removing one change takes two.
///
/// A member with few writes removes history whenever it has nothing else to do. Under a heavy load, that would take a whole
/// core from the clients, or never happen at all. The writes then earn the work instead: the removal proceeds at twice
/// their rate, and a step goes ahead of the next batch when it has fallen behind.
struct CompactionPace {
    static let usualStep: Int = 256
    private static let largestStep: Int = 2048
    private static let unitsPerChange: Int = 4
    /// Keeps the removal going at 5,000 changes a second when the load is only just heavy.
    private static let unitsPerBeat: Int = 1024
    private static let creditLimit: Int = 4 * largestStep
    /// This is 1,000 changes a second.
    private static let heavyChangesPerBeat: Int = 100

    private var credit: Int = 0
    private var changesInBeat: Int = 0
    private var isLoadHeavy: Bool = false

    /// Whether a step may run while no batch is waiting.
    var allowsStep: Bool { !isLoadHeavy || credit >= Self.usualStep }

    /// The size of the step that is to run before the next batch, if one is.
    var overdueStep: Int? { isLoadHeavy && credit > Self.creditLimit / 2 ? Self.largestStep : nil }

    mutating func noteApplied(changes: Int) {
        changesInBeat += changes
        credit = min(credit + changes * Self.unitsPerChange, Self.creditLimit)
    }

    mutating func noteStep(of units: Int) { credit = max(0, credit - units) }

    /// Call this every 100 ms.
    mutating func beat() {
        isLoadHeavy = changesInBeat >= Self.heavyChangesPerBeat
        credit = max(credit, Self.unitsPerBeat - changesInBeat * Self.unitsPerChange)
        changesInBeat = 0
    }
}
