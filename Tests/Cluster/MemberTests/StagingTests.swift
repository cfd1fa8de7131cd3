import Automata
import Coordination
import Paxos
import Testing

@testable import Member

@Suite("A member with a staged command") struct StagingTests {
    private let learner = ProcessID(2)
    private let deletion = EntryPayload.encode(
        KeyValueCommand.delete(DeleteOperation(range: KeyRange(key: [1], end: []))).command)

    private func leader(learner versions: CommandVersions? = nil, isReached: Bool = true) throws -> MemberDesk
    {
        var desk = try MemberDesk()
        try desk.write()
        if let versions {
            desk.ask(.changeMembers(.add(learner)))
            try desk.write()
            desk.tell(.understood([MemberVersions(learner, versions)]))
            desk.tell(.reached(isReached ? [learner] : []))
        }
        desk.answers = []
        return desk
    }

    private func delete(token: UInt64, at desk: inout MemberDesk) throws {
        desk.tell(.largeCommandRequested(deletion, by: ClientToken(port: 1, token: token)))
        try desk.write()
    }

    private func finishAttempt(at desk: inout MemberDesk) throws {
        desk.tell(.prepared(nil, attempt: try #require(desk.member.glance.stagingAttempt)))
        try desk.write()
    }

    private func wait(_ span: TimeSpan, at desk: inout MemberDesk) throws {
        desk.pass(span)
        desk.beat()
        try desk.write()
    }

    private func succeeded(_ desk: MemberDesk) -> [UInt64] {
        desk.answers.filter { (try? $0.result.get()) != nil }.map(\.token)
    }

    @Test("serves reads and other APIs, and lets writes of the same API go before the next large command")
    func order() throws {
        var desk = try leader()
        try delete(token: 1, at: &desk)
        try delete(token: 2, at: &desk)
        desk.put("a", token: 3)
        desk.ask(.command(TreeCommand.configure([1], at: 0).command), token: 4)
        try desk.write()
        desk.ask(.linearizableRead, token: 5)
        try wait(.seconds(60), at: &desk)
        #expect(succeeded(desk) == [4, 5])
        try finishAttempt(at: &desk)
        try finishAttempt(at: &desk)
        #expect(succeeded(desk) == [4, 5, 1, 3, 2])
    }

    @Test("waits only briefly for a member that does not get ready")
    func slowMember() throws {
        var desk = try leader(learner: CommandVersions())
        try delete(token: 1, at: &desk)
        try finishAttempt(at: &desk)
        #expect(desk.answers.isEmpty)
        try wait(.seconds(1), at: &desk)
        #expect(succeeded(desk) == [1])
    }

    @Test("stages nothing beside a member that is older or down", arguments: [true, false])
    func unsupported(isOlder: Bool) throws {
        var desk = try leader(learner: isOlder ? .base : CommandVersions(), isReached: isOlder)
        try delete(token: 1, at: &desk)
        #expect(succeeded(desk) == [1])
    }

    @Test("gives up staging when conflicts go on")
    func conflicts() throws {
        var desk = try leader()
        try delete(token: 1, at: &desk)
        for number in 0..<UInt8(25) {
            desk.ask(.command(TreeCommand.mirror([97 + number]).command), token: 2)
            try wait(.milliseconds(100), at: &desk)
            if number == 5 { #expect(!succeeded(desk).contains(1)) }
        }
        #expect(succeeded(desk).contains(1))
    }

    @Test("holds no write back for an announcement from before its restart")
    func orphan() throws {
        var desk = try leader()
        desk.ask(.command(StagingCommand.announce(deletion.withUnsafeBytes { [UInt8]($0) }).command))
        try desk.write()
        desk.put("a", token: 2)
        try desk.write()
        #expect(succeeded(desk) == [1, 2])
    }

    @Test("answers all waiting clients when it stops")
    func stop() throws {
        var desk = try leader()
        try delete(token: 1, at: &desk)
        desk.put("a", token: 2)
        var outputs: [MemberOutput] = []
        desk.member.finish(into: &outputs)
        #expect(outputs.count { if case .answer(_, .failure(.stopped)) = $0 { true } else { false } } == 2)
    }
}
