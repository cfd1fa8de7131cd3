import Automata
import Paxos
import Testing

@testable import Replica

@Suite("Proposals that are bound to their leader") struct LeaderBoundProposalTests {
    private func proposal(_ text: String, _ number: UInt64, at process: ProcessID, isBound: Bool) -> Proposal
    {
        var proposal = Proposal(id: ProposalID(process: process, number: number), payload: Payload(text))
        proposal.isBoundToLeader = isBound
        return proposal
    }

    private func elect(_ process: ProcessID, with voter: ProcessID, in cluster: inout Cluster) {
        cluster.network = []
        cluster.now = cluster.now + .seconds(5)
        for _ in 0..<3
        where cluster.replica(process.rawValue).ballot.process != process
            || !cluster.replica(process.rawValue).isReady
        {
            cluster.fire(.election, at: voter)
            cluster.network = []
            cluster.elect(process.rawValue, among: [process, voter])
        }
        #expect(cluster.replica(process.rawValue).hasAppliedInherited)
    }

    @Test(
        "an entry that only the first leader holds is chosen after the second has served, unless it is bound",
        arguments: [false, true])
    func recoveredLate(isBound: Bool) {
        var cluster = Cluster.started(3)
        cluster.elect(1)
        cluster.propose("write", 1, at: 1)
        cluster.step(.proposed([proposal("expiry", 2, at: p1, isBound: isBound)]), at: p1)
        cluster.sync(p1)
        cluster.crash(p1)

        elect(p2, with: p3, in: &cluster)
        #expect(!cluster.hasApplied("expiry"))
        cluster.crash(p2)

        cluster.start(p1)
        elect(p3, with: p1, in: &cluster)
        #expect(cluster.hasApplied("expiry") == !isBound)
    }

    @Test("it waits until the slots before it are chosen, and later proposals keep their order")
    func order() {
        var cluster = Cluster.started(3)
        cluster.elect(1)
        let texts = ["a", "first expiry", "second expiry", "b", "c"]
        let proposals = texts.enumerated().map {
            proposal($1, UInt64($0 + 1), at: p1, isBound: $1.hasSuffix("expiry"))
        }
        cluster.step(.proposed(Array(proposals.prefix(4))), at: p1)
        cluster.step(.proposed([proposals[4]]), at: p1)
        #expect(cluster.replica(1).entriesInFlight == 1)

        cluster.settle()
        #expect(cluster.history.suffix(5) == proposals.map { Entry.payload($0.id, $0.payload) })
        #expect(cluster.replica(1).leadership?.held == HeldProposals())
    }

    @Test("a follower does not forward it")
    func follower() {
        var cluster = Cluster.started(3)
        cluster.elect(1)
        let proposals = [
            proposal("expiry", 1, at: p2, isBound: true), proposal("write", 2, at: p2, isBound: false),
        ]
        cluster.step(.proposed(proposals), at: p2)
        cluster.settle()
        #expect(cluster.hasApplied("write") && !cluster.hasApplied("expiry"))
    }
}
