import Automata
import Coordination
import Paxos
import Testing

@testable import Member

@Suite("A member that was downgraded") struct DowngradeTests {
    private let learner = ProcessID(2)
    private let put: Command = CatalogCommand.key(.put([97], value: [1], flags: 0, .none), fence: nil).command

    /// A leader with one learner, both of the current release, that has applied the command.
    private func makeLeader(after command: Command) throws -> MemberDesk {
        var desk = try MemberDesk()
        try desk.write()
        desk.ask(.changeMembers(.add(learner)))
        try desk.write()
        try #require(desk.member.replica.configuration.isMember(learner))
        desk.tell(.understood([MemberVersions(learner, CommandVersions())]))
        try #require(try isAccepted(command, by: &desk))
        return desk
    }

    private func isAccepted(_ command: Command, by desk: inout MemberDesk) throws -> Bool {
        desk.answers = []
        desk.ask(.command(command))
        try desk.write()
        switch try #require(desk.answers.first).result {
        case .success: return true
        case .failure(let error):
            #expect(error == .notUnderstoodByAll)
            return false
        }
    }

    @Test("a write to an API that was used before is refused until the member is upgraded or removed")
    func refusesWrites() throws {
        var desk = try makeLeader(after: put)
        let older = CommandVersions(of: [KeyValueSpace.self, TreeSpace.self, UserSpace.self])
        desk.tell(.understood([MemberVersions(learner, older)]))
        #expect(try !isAccepted(put, by: &desk))
        #expect(try isAccepted(TreeCommand.openSession(milliseconds: 4000, password: [1]).command, by: &desk))

        desk.tell(.understood([MemberVersions(learner, CommandVersions())]))
        #expect(try isAccepted(put, by: &desk))

        desk.tell(.understood([MemberVersions(learner, older)]))
        desk.ask(.changeMembers(.remove(learner)))
        try desk.write()
        #expect(try isAccepted(put, by: &desk))
    }

    @Test("a member that has not been reached since startup does not block an API that was used before")
    func unreachedMember() throws {
        for command in [put, BulkTreeDeletion(prefix: [97]).command] {
            var desk = try makeLeader(after: command)
            desk.tell(.understood([]))
            #expect(try isAccepted(command, by: &desk))
        }
    }

    @Test("a session does not expire while a member lacks its state machine")
    func postponesExpiry() throws {
        var desk = try makeLeader(after: TreeCommand.openSession(milliseconds: 4000, password: [1]).command)
        func leasesAfterTwentySeconds() throws -> Int {
            for _ in 0..<20 {
                desk.pass(.seconds(1))
                desk.tell(.timerFired(.heartbeat))
                desk.beat()
                try desk.write()
            }
            return desk.member.glance.leases
        }
        desk.tell(.understood([MemberVersions(learner, .base)]))
        #expect(try leasesAfterTwentySeconds() == 1)
        desk.tell(.understood([MemberVersions(learner, CommandVersions())]))
        #expect(try leasesAfterTwentySeconds() == 0)
    }
}
