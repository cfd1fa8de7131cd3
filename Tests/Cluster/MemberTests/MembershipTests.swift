import Automata
import Coordination
import Paxos
import Testing

@testable import Member
@testable import Replica

@Suite("Changes of the members") struct MembershipTests {
    @Test("a change is answered once it is applied, and by its own number among all proposals")
    func applied() throws {
        var desk = try MemberDesk()
        desk.put("a", token: 1)
        desk.ask(.changeMembers(.add(ProcessID(2))), token: 2)
        #expect(desk.answers.isEmpty)
        try desk.write()
        #expect(desk.member.replica.configuration.learners == [ProcessID(2)])
        #expect(desk.answers.map(\.token) == [1, 2])
        guard case .success(.done) = desk.answers[1].result else {
            Issue.record("\(desk.answers[1].result)")
            return
        }
    }

    @Test("a change that does not fit the configuration is refused, and nothing is proposed")
    func unsuitable() throws {
        var desk = try MemberDesk()
        try desk.write()
        let chosen = desk.member.replica.chosenUpTo
        desk.ask(.changeMembers(.remove(ProcessID(7))))
        guard case .failure(.unsuitableChange) = desk.answers.last?.result else {
            Issue.record("\(desk.answers)")
            return
        }
        #expect(desk.member.replica.chosenUpTo == chosen)
    }

    @Test("a voter that is alone is not replaced in one step")
    func soleVoter() throws {
        var desk = try MemberDesk()
        try desk.write()
        desk.tell(
            .changeRequested(.replace(ProcessID(1), with: ProcessID(2)), by: ClientToken(port: 1, token: 1)))
        desk.tell(.gathered)
        guard case .failure(.unsuitableChange) = desk.answers.last?.result else {
            Issue.record("\(desk.answers)")
            return
        }
        #expect(desk.member.replica.configuration.epoch == 1)
    }

    @Test("without a leader a change waits, and ends when its time is over")
    func held() throws {
        var desk = try MemberDesk(voters: [1, 2, 3])
        desk.ask(.changeMembers(.remove(ProcessID(3))))
        desk.pass(.seconds(7))
        desk.beat()
        #expect(desk.answers.isEmpty)
        desk.pass(.seconds(1))
        desk.beat()
        #expect(desk.answers.count == 1)
    }

    @Test("who was taken in for a vote gets it once it is there and has what was chosen")
    func votePromise() throws {
        var desk = try MemberDesk()
        desk.ask(.changeMembers(.add(ProcessID(2))), token: 1)
        try desk.write()
        let commands: [LedgerCommand] = [
            .publishMember(id: 2, name: "", peerURLs: ["http://two"], clientURLs: []), .promiseVote(to: 2),
        ]
        for command in commands { desk.ask(.command(EntryPayload.encode(command.command)), token: 2) }
        try desk.write()
        #expect(desk.answers.count == 3)
        #expect(desk.member.applier.members.filter { $0.awaitsVote }.map(\.id) == [2])
        desk.tell(.reached([ProcessID(2)]))
        for _ in 0..<3 {
            desk.beat()
            try desk.write()
        }
        #expect(desk.member.replica.configuration.learners == [ProcessID(2)])

        let ballot = try #require(desk.member.replica.leadership?.ballot)
        let accepted = ReplicaMessage.Accepted(
            ballot: ballot, upTo: desk.member.replica.chosenUpTo, standing: .init())
        desk.tell(.received(.replica(.accepted(accepted)), from: ProcessID(2)))
        desk.beat()
        try desk.write()
        #expect(desk.member.replica.configuration.voters == [ProcessID(1), ProcessID(2)])
    }
}
