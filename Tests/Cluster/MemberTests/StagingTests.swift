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
        desk.tell(.timerFired(.heartbeat))
        desk.beat()
        try desk.write()
    }

    private func succeeded(_ desk: MemberDesk) -> [UInt64] {
        desk.answers.filter { (try? $0.result.get()) != nil }.map(\.token)
    }

    @Test("serves reads and other APIs, and keeps the order of one API's commands")
    func order() throws {
        var desk = try leader()
        try delete(token: 1, at: &desk)
        try delete(token: 2, at: &desk)
        desk.put("a", token: 3)
        desk.ask(.command(TreeCommand.configure([1], at: 0).command), token: 4)
        try desk.write()
        desk.ask(.linearizableRead, token: 5)
        try wait(.seconds(5), at: &desk)
        #expect(succeeded(desk) == [4, 5])
        try finishAttempt(at: &desk)
        try finishAttempt(at: &desk)
        #expect(succeeded(desk) == [4, 5, 1, 2, 3])
    }

    @Test("is not overtaken by a write that arrives before its announcement is applied")
    func earlyWrite() throws {
        var desk = try leader()
        desk.tell(.largeCommandRequested(deletion, by: ClientToken(port: 1, token: 1)))
        desk.put("a", token: 2)
        try desk.write()
        #expect(desk.answers.isEmpty)
        try finishAttempt(at: &desk)
        #expect(succeeded(desk) == [1, 2])
    }

    @Test("drops a late command whose client has gone, unless the members are preparing it")
    func abandonment() throws {
        var desk = try leader()
        for token: UInt64 in [1, 2] { try delete(token: token, at: &desk) }
        desk.ask(.abandon(tokens: [1, 2]), token: 7)
        try wait(.seconds(8), at: &desk)
        desk.put("a", token: 3)
        desk.tell(.requested(.abandon(tokens: [2]), by: ClientToken(port: 2, token: 8)))
        desk.ask(.abandon(tokens: [1, 2, 3]), token: 9)
        try finishAttempt(at: &desk)
        #expect(desk.answers.map(\.token) == [7, 8, 2, 9, 1, 3] && succeeded(desk) == [7, 8, 9, 1, 3])
        #expect(desk.member.glance.stagingAttempt == nil)
    }

    @Test("lets a renewal overtake a large command that waits for another API")
    func renewal() throws {
        var desk = try leader()
        try delete(token: 1, at: &desk)
        let tree = EntryPayload.encode(CatalogCommand.key(.deleteTree([]), fence: nil).command)
        desk.tell(.largeCommandRequested(tree, by: ClientToken(port: 1, token: 2)))
        desk.ask(.command(CatalogCommand.endSession(UniqueID(high: 1, low: 1)).command), token: 3)
        desk.ask(.command(CatalogCommand.renewSession(UniqueID(high: 1, low: 1)).command), token: 4)
        try desk.write()
        #expect(succeeded(desk) == [4])
    }

    @Test("does not announce a command that a member would not understand")
    func notUnderstood() throws {
        var desk = try leader(learner: .base)
        let command: Command = CatalogCommand.key(.deleteTree([]), fence: nil).command.requiring([
            .responseFits
        ])
        desk.tell(.largeCommandRequested(EntryPayload.encode(command), by: ClientToken(port: 1, token: 1)))
        try desk.write()
        #expect(
            desk.answers.count == 1 && succeeded(desk).isEmpty && desk.member.glance.stagingAttempt == nil)
    }

    @Test("reports its outcome after a minute, but does not propose a write that has waited so long")
    func lateWrite() throws {
        var desk = try leader()
        try delete(token: 1, at: &desk)
        desk.put("a", token: 2)
        try wait(.seconds(60), at: &desk)
        try finishAttempt(at: &desk)
        #expect(desk.answers.map(\.token) == [2, 1] && succeeded(desk) == [1])
        #expect(desk.member.glance.revision == 1)
    }

    @Test("lets a lease expire between two large commands")
    func expiry() throws {
        var desk = try leader()
        desk.ask(.command(LedgerCommand.grantLease(LeaseID(1), seconds: 2).command))
        for token: UInt64 in [2, 3] { try delete(token: token, at: &desk) }
        try wait(.seconds(4), at: &desk)
        #expect(desk.member.glance.leases == 1)
        desk.pass(.milliseconds(1))
        try finishAttempt(at: &desk)
        #expect(desk.member.glance.leases == 0 && desk.member.glance.stagingAttempt != nil)
    }

    @Test("proposes the held writes while it still executes the chosen command in place")
    func inPlace() throws {
        var desk = try leader()
        // As if another member had announced it.
        desk.tell(.reached([ProcessID(1)]))
        desk.member.propose(StagingCommand.announce(deletion.withUnsafeBytes { [UInt8]($0) }), .staging)
        try desk.write()
        desk.put("a", token: 2)
        #expect(desk.member.staging.queue.count == 1)
        desk.member.propose(
            try EntryPayload.withCommand(in: deletion) {
                Command(space: $2, version: $1, payload: [UInt8]($0))
            }, .staging)
        desk.tell(.gathered)
        desk.tell(.batchLeft)
        desk.beat()
        #expect(desk.member.staging.queue.count == 0 && desk.answers.isEmpty)
    }

    @Test("archives it with the time of its proposal")
    func time() throws {
        var desk = try leader()
        desk.member.recording = ChangeRecording(keepsCommands: true)
        let entry = OriginEnvelope.wrap(
            CatalogCommand.key(.deleteTree([]), fence: nil).command,
            from: ClientLabel(address: "a", principal: "".utf8), at: 1000)
        desk.tell(.largeCommandRequested(entry, by: ClientToken(port: 1, token: 1)))
        try desk.write()
        desk.pass(.seconds(20))
        desk.tell(.prepared(nil, attempt: try #require(desk.member.glance.stagingAttempt)))
        let batch = try desk.store.write { try desk.member.applier.batch(in: $0) }
        #expect(batch.appliedCommands?.items.map(\.unixMilliseconds) == [21_000])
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

    @Test("stages beside a member of release 0.5")
    func olderMember() throws {
        var desk = try leader(learner: .base)
        try delete(token: 1, at: &desk)
        #expect(succeeded(desk).isEmpty && desk.member.glance.stagingAttempt != nil)
    }

    @Test("stages beside a member that is down, and does not wait for it")
    func memberDown() throws {
        var desk = try leader(learner: CommandVersions(), isReached: false)
        try delete(token: 1, at: &desk)
        #expect(succeeded(desk).isEmpty)
        try finishAttempt(at: &desk)
        #expect(succeeded(desk) == [1])
    }

    @Test("gives up staging when conflicts go on")
    func conflicts() throws {
        var desk = try leader()
        desk.ask(.command(TreeCommand.configure([1], at: 0).command), token: 2)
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
