import Testing

@testable import Runtime

@Suite("The pace of compaction") struct CompactionPaceTests {
    /// The units of work in the last second of a minute, with ten batches in each beat.
    private func unitsPerSecond(changesPerBatch: Int, hasIdleTime: Bool, isUrgent: Bool = false) -> Int {
        var (pace, units) = (CompactionPace(), 0)
        for beat in 0..<600 {
            if beat == 590 { units = 0 }
            for _ in 0..<10 {
                if let step = pace.overdueStep {
                    pace.noteStep(of: step)
                    units += step
                }
                pace.noteApplied(changes: changesPerBatch, hasCompactionLeft: true)
                for _ in 0..<100 where hasIdleTime && pace.allowsStep {
                    pace.noteStep(of: CompactionPace.usualStep)
                    units += CompactionPace.usualStep
                }
            }
            pace.beat(isUrgent: isUrgent)
        }
        return units
    }

    @Test("it runs at full speed without writes, or when it is urgent")
    func fullSpeed() {
        let full = 100 * 100 * CompactionPace.usualStep
        #expect(unitsPerSecond(changesPerBatch: 0, hasIdleTime: true) == full)
        #expect(unitsPerSecond(changesPerBatch: 300, hasIdleTime: true, isUrgent: true) >= full)
        #expect(unitsPerSecond(changesPerBatch: 300, hasIdleTime: false, isUrgent: true) == 100 * 2048)
    }

    @Test(
        "under a heavy load it removes a quarter more than is written, idle or not", arguments: [true, false])
    func heavyLoad(hasIdleTime: Bool) {
        let removedChanges = unitsPerSecond(changesPerBatch: 300, hasIdleTime: hasIdleTime) / 2
        #expect((37_000...38_000).contains(removedChanges))
    }

    @Test("a compaction begins without a burst")
    func beginning() {
        var pace = CompactionPace()
        for _ in 0..<100 { pace.noteApplied(changes: 40, hasCompactionLeft: false) }
        pace.beat()
        pace.noteStep(of: 1024)
        #expect(!pace.allowsStep && pace.overdueStep == nil)
    }

    @Test("steps stay short during a backlog, and the work is made up afterward")
    func backlog() {
        var pace = CompactionPace()
        for _ in 0..<10 {
            pace.noteApplied(changes: 4096, hasCompactionLeft: true)
            pace.beat()
            #expect(pace.overdueStep == CompactionPace.usualStep)
        }
        pace.noteStep(of: 2 * 10 * 4096)
        #expect(pace.allowsStep)
    }

    @Test("full speed returns after half a second without writes, not after a short stall")
    func stall() {
        var pace = CompactionPace()
        pace.noteApplied(changes: 400, hasCompactionLeft: true)
        pace.beat()
        for quietBeats in 1...5 {
            pace.beat()
            pace.noteStep(of: 2048)
            #expect(pace.allowsStep == (quietBeats == 5))
        }
    }

    @Test("a load of 100 writes a second leaves it 5,000 changes a second")
    func lowestRate() {
        #expect((4_900...5_300).contains(unitsPerSecond(changesPerBatch: 1, hasIdleTime: true) / 2))
    }
}
