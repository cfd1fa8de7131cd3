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
                pace.noteApplied(changes: changesPerBatch)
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

    @Test("under a heavy load it removes twice as much as is written, idle or not", arguments: [true, false])
    func heavyLoad(hasIdleTime: Bool) {
        let removedChanges = unitsPerSecond(changesPerBatch: 300, hasIdleTime: hasIdleTime) / 2
        #expect((58_000...62_000).contains(removedChanges))
    }

    @Test("a load that is only just heavy leaves it 5,000 changes a second")
    func lowestRate() {
        #expect((3_500...5_500).contains(unitsPerSecond(changesPerBatch: 10, hasIdleTime: true) / 2))
    }
}
