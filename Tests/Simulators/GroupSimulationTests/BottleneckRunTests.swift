import Testing

@testable import GroupSimulation

@Suite("Groups with slow processes and limited bandwidth") struct BottleneckRunTests {
    @Test(
        "the state survives, and exactly the members without progress are excluded",
        arguments: 5...10 as ClosedRange<UInt64>)
    func scenarios(seed: UInt64) { #expect(BottleneckRun(seed: seed).tally.violation == nil) }
}
