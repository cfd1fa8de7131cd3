import Testing

@testable import MulticastSimulation

@Suite("Groups that come together again, under simulation") struct ReunionRunTests {
    @Test(
        "a host that leaves something undone breaks a promise, with a seed that keeps them otherwise",
        arguments: [
            (ReunionRun.Neglect.looking, "two groups for good"), (.refounding, "stands still for good"),
            (.foundingWithoutFirst, "nobody has founded"), (.resending, "nobody was told"),
        ])
    func neglects(neglect: ReunionRun.Neglect, violation: String) throws {
        let seed = try #require(
            (1...60 as ClosedRange<UInt64>).first {
                ReunionRun(seed: $0, neglect: neglect).tally.violation?.contains(violation) == true
            })
        print("NEGLECT", neglect, seed, ReunionRun(seed: seed).counts)
        #expect(ReunionRun(seed: seed).tally.violation == nil)
    }
}
