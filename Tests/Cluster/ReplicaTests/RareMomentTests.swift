import Automata
import Paxos
import Testing

@testable import Replica

/// Rules whose moment lasts a message or two, so that seeded runs seldom meet it.
@Suite("Rules for rare moments") struct RareMomentTests {
    private let change = ProposalID(process: ProcessID(1), number: 1)

    /// p1 leads three, and all have just answered it.
    private func led(_ adjust: (inout Replica.Settings) -> Void = { _ in }) -> Cluster {
        var cluster = Cluster.started(3, adjust)
        cluster.elect(1)
        cluster.fire(.heartbeat, at: p1)
        cluster.settle()
        return cluster
    }

    /// p1 knows that the removal of p3 is chosen, and p1 and p2 have chosen nothing since.
    private func removing() -> Cluster {
        var cluster = led()
        cluster.step(.reconfigurationRequested(change, .remove(p3)), at: p1)
        cluster.sync(p1)
        for other: UInt64 in [2, 3] {
            cluster.deliverAll(1, other)
            cluster.sync(ProcessID(other))
        }
        cluster.deliverAll(2, 1)
        #expect(!cluster.replica(1).configuration.isMember(p3) && !cluster.replica(1).isConfigurationSettled)
        return cluster
    }

    /// What the process says to a message.
    private func answers(
        to message: ReplicaMessage, from sender: UInt64, at process: UInt64, _ cluster: inout Cluster
    ) -> [ReplicaMessage] {
        cluster.step(.received(message, from: ProcessID(sender)), at: ProcessID(process))
        cluster.sync(ProcessID(process))
        return cluster.take(process, sender).map(\.message)
    }

    // MARK: While the members change

    @Test("a removed member stays until the others have chosen something without it")
    func removedStays() {
        var cluster = removing()
        cluster.deliverAll(1, 3)
        #expect(!cluster.replica(3).configuration.isMember(p3) && !cluster[3].isRetired)
        cluster.run(.seconds(1), among: cluster.everybody)
        #expect(cluster[3].isRetired)
    }

    @Test("a removed member that stands is dismissed only when the others can do without it")
    func dismissedLater() {
        var cluster = removing()
        let epoch = cluster.replica(1).configuration.epoch
        let canvass = ReplicaMessage.canvass(.init(ballot: Ballot(round: 9, process: p3), epoch: epoch - 1))
        #expect(!answers(to: canvass, from: 3, at: 1, &cluster).contains(.dismissed(epoch: epoch)))
        cluster.settle(among: [p1, p2])
        #expect(answers(to: canvass, from: 3, at: 1, &cluster).contains(.dismissed(epoch: epoch)))
    }

    @Test("only a later configuration dismisses a member")
    func dismissedByLater() {
        var cluster = led()
        let epoch = cluster.replica(3).configuration.epoch
        cluster.step(.received(.dismissed(epoch: epoch), from: p1), at: p3)
        #expect(!cluster[3].isRetired)
        cluster.step(.received(.dismissed(epoch: epoch + 1), from: p1), at: p3)
        #expect(cluster[3].isRetired)
    }

    @Test(
        "a removed member that starts again leaves, where a newcomer with the same store waits",
        arguments: [true, false])
    func removedStarts(wasMember: Bool) throws {
        var durable = ReplicaDurableState(storedUpTo: Slot(5), Configuration(voters: [p1, p2]))
        try durable.absorb(.started(incarnation: 1, isMember: wasMember))
        #expect(start(durable).contains(.retire) == wasMember)
    }

    private func start(_ durable: ReplicaDurableState) -> [ReplicaOutput] {
        var replica = Replica(settings: .init(process: p3), recovered: durable)
        var outputs: [ReplicaOutput] = []
        replica.step(.start, at: Instant(nanoseconds: 1), into: &outputs)
        return outputs
    }

    @Test("a member that learns of its removal by a checkpoint leaves")
    func removedByCheckpoint() throws {
        var cluster = led()
        let next = try cluster.replica(3).configuration.applying(.remove(p3))
        cluster.step(.checkpointInstalled(upTo: Slot(9), next), at: p3)
        #expect(cluster[3].isRetired)
    }

    @Test("the quorum of the members before does not speak for those after")
    func confirmedAnew() {
        var cluster = removing()
        #expect(!cluster.replica(1).hasRecentQuorum(at: cluster.now))
        cluster.settle()
        #expect(cluster.replica(1).hasRecentQuorum(at: cluster.now))
    }

    @Test("an acceptor does not vote under a configuration that it does not know")
    func unknownConfiguration() {
        var cluster = led()
        let leader = cluster.replica(1)
        let accept = ReplicaMessage.Accept(
            ballot: leader.ballot, epoch: leader.configuration.epoch + 1, first: leader.chosenUpTo.next,
            entries: [.noop],
            chosenUpTo: leader.chosenUpTo)
        #expect(
            answers(to: .accept(accept), from: 1, at: 2, &cluster) == [
                .missing(.init(ballot: leader.ballot, from: accept.first))
            ])
    }

    @Test("a leader hands over only after it has entered the new configuration")
    func handsOverLater() {
        var cluster = removing()
        cluster.step(.transferRequested(to: p2), at: p1)
        let ballot = cluster.replica(1).ballot
        _ = cluster.take(1, 2)
        let upTo = cluster.replica(1).chosenUpTo
        #expect(
            !answers(to: .accepted(.init(ballot: ballot, upTo: upTo)), from: 2, at: 1, &cluster).contains(
                .takeOver(ballot: ballot)))
        #expect(cluster.replica(1).leadership?.transfer?.isTold == false)
    }

    @Test("a leader that is deposed while it holds a write back says that the write was not made")
    func heldIsRefused() {
        var cluster = removing()
        cluster.propose("held", 2, at: 1)
        let nack = ReplicaMessage.Nack(
            refused: cluster.replica(1).ballot, promised: Ballot(round: 9, process: p2))
        cluster.step(.received(.nack(nack), from: p2), at: p1)
        #expect(cluster[1].refused.filter { $0.0.number == 2 }.map(\.1) == [.noLeader])
    }

    @Test("a new leader changes no members before it has chosen something")
    func noChangeAtOnce() {
        var cluster = Cluster.started(3)
        cluster.fire(.election, at: p1)
        for _ in 0..<100 where cluster.replica(1).leadership == nil {
            for process in cluster.everybody { cluster.sync(process) }
            if !cluster.network.isEmpty { cluster.deliver(cluster.network.removeFirst()) }
        }
        cluster.step(.reconfigurationRequested(change, .setQuorums(.majority)), at: p1)
        #expect(cluster[1].refused.map(\.1) == [.changeInProgress])
    }

    // MARK: Leaders that may be none any more

    @Test("a quorum speaks for its leader for one election timeout")
    func recentQuorum() {
        let cluster = led()
        #expect(cluster.replica(1).hasRecentQuorum(at: cluster.now + .milliseconds(999)))
        #expect(!cluster.replica(1).hasRecentQuorum(at: cluster.now + .milliseconds(1_000)))
    }

    @Test("a process that hears its leader would follow no other")
    func canvassRefused() {
        var cluster = led()
        let (ballot, follower) = (Ballot(round: 9, process: p3), cluster.replica(2))
        let said = answers(
            to: .canvass(.init(ballot: ballot, epoch: follower.configuration.epoch)), from: 3, at: 2, &cluster
        )
        #expect(said.contains(.canvassed(.init(ballot: ballot, granted: false, promised: follower.ballot))))
    }

    @Test(
        "a follower takes nothing for chosen from the answer of a ballot under which it has accepted nothing")
    func answerOfLaterBallot() {
        var cluster = led()
        cluster.propose("overruled later", 1, at: 1)
        cluster.deliverAll(1, 2)
        cluster.step(.readRequested(ReadID(1)), at: p2)
        let follower = cluster.replica(2)
        let answer = ReplicaMessage.ReadAnswer(
            incarnation: follower.incarnation, number: follower.forwardedReads.number,
            ballot: Ballot(round: 9, process: p1), at: follower.chosenUpTo.next)
        cluster.step(.received(.readAnswer(answer), from: p1), at: p2)
        #expect(cluster[2].reads[ReadID(1)] == answer.at)
        #expect(cluster.replica(2).chosenUpTo == follower.chosenUpTo)
    }

    @Test("an acceptance that runs ahead is no vote for what the leader proposes afterwards")
    func acceptedAhead() {
        var cluster = led()
        let leader = cluster.replica(1)
        cluster.step(
            .received(.accepted(.init(ballot: leader.ballot, upTo: leader.chosenUpTo.next)), from: p2), at: p1
        )
        cluster.propose("seen by nobody", 1, at: 1)
        cluster.sync(p1)
        #expect(!cluster.hasApplied("seen by nobody"))
    }

    @Test("a start writes down that its log below the store is not known to be chosen")
    func floorAtStart() {
        let durable = ReplicaDurableState(storedUpTo: Slot(5), Configuration(voters: [p1, p2, p3]))
        #expect(start(durable).contains(.persist(.floor(Slot(5)))))
    }
}
