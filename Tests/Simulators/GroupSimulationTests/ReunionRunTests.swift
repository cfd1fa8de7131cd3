import GroupCommunication
import Testing

@testable import GroupSimulation

@Suite("Groups that come together again, under simulation") struct ReunionRunTests {
    @Test(
        "a host that leaves a duty undone breaks a promise, in a run that keeps them all otherwise",
        arguments: [
            (ReunionRun.Neglect.looking, "two groups for good"), (.refounding, "stands still for good"),
            (.foundingWithoutFirst, "nobody has founded"), (.resending, "nobody was told"),
        ])
    func neglects(neglect: ReunionRun.Neglect, violation: String) throws {
        let seed = try #require(
            (1...2000).first {
                ReunionRun(seed: $0, neglect: neglect).tally.violation?.contains(violation) == true
            })
        #expect(ReunionRun(seed: seed).tally.violation == nil)
    }

    @Test("runs come by groups that yield, reported losses and groups that are founded again")
    func reach() {
        #expect((1...2000).contains { ReunionRun(seed: $0).counts.losses > 0 })
        #expect((1...2000).contains { ReunionRun(seed: $0).counts.yields > 0 })
        #expect((1...2000).contains { ReunionRun(seed: $0).counts.refoundings > 0 })
    }

    @Test("with state directories, nothing is lost through power failures, lost disks and compactions")
    func durable() {
        let runs = (1...12).map { ReunionRun(seed: $0, isDurable: true) }
        #expect(runs.compactMap(\.tally.violation) == [])
        let counts = runs.compactMap(\.directories?.counts)
        #expect(counts.contains { $0.wipes > 0 && $0.powerFailures > 0 && $0.compactions > 10 })
    }

    @Test("each rule of the log is needed", arguments: DurableLog.Flaw.allCases)
    func flaws(flaw: DurableLog.Flaw) {
        #expect(
            (1...2000).contains { ReunionRun(seed: $0, isDurable: true, flaw: flaw).tally.violation != nil })
    }
}
