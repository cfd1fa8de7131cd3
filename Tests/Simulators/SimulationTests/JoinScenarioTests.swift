import Testing

@testable import ClusterSimulation

@Suite("The join scenario") struct JoinScenarioTests {
    @Test("a second cluster stops when the older one reaches it, and an older or forced one keeps serving")
    func secondClusters() {
        let events: [String] = [
            "stops, because its cluster is a second one", "is contacted by a later cluster",
            "is contacted by a former member",
        ]
        var counts: [Int] = events.map { _ in 0 }
        for seed: UInt64 in 1...200 {
            let scheduler = ScenarioScheduler(seed: seed, keepsTrace: true)
            defer { scheduler.finish() }
            #expect(throws: Never.self, "seed \(seed)") { try JoinScenario(scheduler).run() }
            for (index, event) in events.enumerated()
            where scheduler.trace.contains(where: { $0.hasSuffix(event) }) {
                counts[index] += 1
            }
        }
        #expect(!counts.contains(0), "\(events): \(counts)")
    }
}
