import Testing

@testable import Runtime

@Suite("The pace of compaction") struct CompactionPaceTests {
    /// The units of work in one second after the first, with ten batches in each beat.
    private func unitsPerSecond(changesPerBatch: Int, hasIdleTime: Bool) -> Int {
        var (pace, units) = (CompactionPace(), 0)
        for beat in 0..<20 {
            if beat == 10 { units = 0 }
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
            pace.beat()
        }
        return units
    }

    @Test("a light load does not slow it down", arguments: [0, 9])
    func lightLoad(changesPerBatch: Int) {
        let units = unitsPerSecond(changesPerBatch: changesPerBatch, hasIdleTime: true)
        #expect(units == 100 * 100 * CompactionPace.usualStep)
    }

    @Test(
        "under a heavy load it removes a quarter more than is written, idle or not", arguments: [true, false])
    func heavyLoad(hasIdleTime: Bool) {
        let removedChanges = unitsPerSecond(changesPerBatch: 300, hasIdleTime: hasIdleTime) / 2
        #expect((37_000...38_000).contains(removedChanges))
    }

    @Test("a compaction begins without a burst, and later steps are in proportion to the batches")
    func evenSteps() {
        var pace = CompactionPace()
        for _ in 0..<100 { pace.noteApplied(changes: 40, hasCompactionLeft: false) }
        pace.beat()
        var steps: [Int] = []
        for _ in 0..<100 {
            if let step = pace.overdueStep {
                pace.noteStep(of: step)
                steps.append(step)
            }
            pace.noteApplied(changes: 40, hasCompactionLeft: true)
        }
        #expect(steps == [1024] + Array(repeating: 600, count: 16))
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

    @Test("a load that is only just heavy leaves it 5,000 changes a second")
    func lowestRate() {
        #expect((4_900...5_300).contains(unitsPerSecond(changesPerBatch: 10, hasIdleTime: true) / 2))
    }
}
