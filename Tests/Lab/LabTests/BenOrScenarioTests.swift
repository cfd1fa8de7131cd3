import Lab
import Testing

@Suite("Ben-Or's consensus in the lab") struct BenOrScenarioTests {
    @Test(
        "a crash that is asked for happens; of two it is one too many, and the run says so",
        arguments: [2, 3])
    func crash(processes: Int) throws {
        for seed in 1...10 {
            let outcome = try ScenarioCatalogue.scenario("ben-or")
                .run(["processes": "\(processes)", "crash": "yes", "seed": "\(seed)"])
            #expect(outcome.run.events.count { $0.kind == .crash } == 1)
            #expect(outcome.isKept == (processes > 2))
            #expect(outcome.run.summary.contains { $0.hasPrefix("p1 waits for ever") } == (processes == 2))
        }
    }
}
