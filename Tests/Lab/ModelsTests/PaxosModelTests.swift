import ModelChecking
import Models
import Testing

@Suite("Paxos of the production's values", .serialized) struct PaxosModelTests {
    @Test("agreement and validity hold in every reachable state")
    func safe() throws {
        var options = CheckOptions()
        options.workers = 2
        let report = try ModelCatalogue.model("paxos", ["ballots": .numbers([1, 1])]).run(options)
        #expect(report.verdict == .holds, "\(report.trace.joined(separator: "\n"))")
        #expect(report.distinctStates == 6_167)
    }

    @Test("an acceptor that forgets its promise on restart is refuted by a shortest trace")
    func forgetful() throws {
        let report = try ModelCatalogue.model("paxos", ["forgetful": .said, "crashes": 1]).run()
        #expect(report.verdict == .violated("agreement"))
        #expect(report.depth == 22 && report.steps.count == 22)
        #expect(report.steps.count { $0.label.hasSuffix("crashes and restarts") } == 1)
        let careful = try ModelCatalogue.model("paxos", ["crashes": 1]).run()
        #expect(careful.verdict == .holds)
    }

    @Test("quorums that miss each other are refuted by a shortest trace")
    func missingQuorums() throws {
        let report = try ModelCatalogue.model("paxos", ["quorum-size": 1]).run()
        #expect(report.verdict == .violated("agreement"))
        // Two ballots that each begin, get one promise made durable, propose, and get one acceptance so.
        #expect(report.steps.count == 1 + 2 * 6)
        let halves = try ModelCatalogue.model("paxos", ["acceptors": 4, "quorum-size": 2]).run()
        #expect(halves.verdict == .violated("agreement") && halves.steps.count == 1 + 2 * 10)
        let all = try ModelCatalogue.model("paxos", ["acceptors": 2, "quorum-size": 2]).run()
        #expect(all.verdict == .holds)
    }
}
