import Automata
import Coordination
import Paxos
import Testing

@testable import Member
@testable import Replica

@Suite("The command versions that members understand") struct CommandVersionTests {
    private let two = ProcessID(2)
    private let three = ProcessID(3)
    /// Release 0.5 does not understand it.
    private let newer = EntryPayload.encode(
        Command(space: .catalog, version: KeyIndexImport.currentVersion, payload: []))

    /// A leader whose two learners are connected and run this release.
    private func leader() throws -> MemberDesk {
        var desk = try MemberDesk()
        for learner: ProcessID in [two, three] {
            desk.ask(.changeMembers(.add(learner)))
            try desk.write()
        }
        try connect([two: CommandVersions(), three: CommandVersions()], to: &desk)
        return desk
    }

    /// Lets the member hear these handshakes, and update the record.
    private func connect(
        _ peers: [ProcessID: CommandVersions], except down: ProcessID? = nil, to desk: inout MemberDesk
    ) throws {
        desk.tell(.understood(peers.map { MemberVersions($0.key, $0.value) }))
        desk.tell(.reached(peers.keys.filter { $0 != down }.sorted()))
        desk.beat()
        try desk.write()
    }

    private func recorded(_ desk: MemberDesk) -> [UInt64]? {
        VersionRecord(text: desk.member.applier.settings[.commandVersions])?.members.map(\.rawValue)
    }

    /// A member that starts on the store of `desk`, as one of three voters, and has reached nobody yet.
    private func restart(_ desk: MemberDesk) throws -> MemberDesk {
        let configuration = Configuration(voters: [ProcessID(1), two, three])
        let applied = Slot(try desk.store.read { try AppliedState.slot(in: $0) })
        return try MemberDesk(
            store: desk.store, recovered: ReplicaDurableState(storedUpTo: applied, configuration))
    }

    @Test("a command that a member may not understand is refused, and one of release 0.5 never is")
    func unknownMembers() throws {
        var desk = try MemberDesk(voters: [1, 2, 3])
        desk.ask(.command(BulkTreeDeletion(prefix: [97]).command))
        #expect(desk.answers.isEmpty)
        try connect([two: CommandVersions()], to: &desk)
        desk.ask(.command(newer))
        guard case .failure(.notUnderstoodByAll)? = desk.answers.first?.result else {
            Issue.record("\(desk.answers)")
            return
        }
        try connect([two: CommandVersions(), three: CommandVersions()], to: &desk)
        #expect(desk.member.isUnderstoodByAll(newer))
    }

    @Test("a member that is down keeps its versions across a restart of the others")
    func memberDown() throws {
        var desk = try leader()
        try connect([two: CommandVersions()], to: &desk)
        #expect(recorded(desk) == [1, 2, 3])
        #expect(try restart(desk).member.isUnderstoodByAll(newer))
    }

    @Test("the record is proposed once, and changes neither the revision nor the digest")
    func invisibleToOlderMembers() throws {
        var desk = try leader()
        try connect([two: .base], to: &desk)
        let (digest, slot) = (try desk.store.read { try StoreDigest(of: $0) }, desk.member.glance.applied)
        desk.tell(.understood([MemberVersions(two, CommandVersions())]))
        for _ in 0..<2 {
            desk.beat()
            desk.beat()
            try desk.write()
        }
        #expect(recorded(desk) == [1, 2] && desk.member.glance.applied == slot.next)
        #expect(try desk.store.read { try StoreDigest(of: $0) } == digest)
    }

    @Test("a downgrade of one member deletes the record of all, until each has been seen again")
    func downgrade() throws {
        var desk = try leader()
        desk.tell(.understood([MemberVersions(two, .base)]))
        desk.tell(.reached([]))
        #expect(!desk.member.isUnderstoodByAll(newer))
        try connect([two: .base, three: CommandVersions()], to: &desk)
        #expect(recorded(desk) == nil)
        // The third member may have been downgraded too.
        try connect([two: CommandVersions(), three: CommandVersions()], except: three, to: &desk)
        #expect(recorded(desk) == [1, 2] && !desk.member.isUnderstoodByAll(newer))
    }

    @Test("a follower deletes the record only if its leader is older", arguments: [true, false])
    func follower(isLeaderOlder: Bool) throws {
        var desk = try restart(try leader())
        let heartbeat = ReplicaMessage.heartbeat(
            .init(ballot: Ballot(round: 9, process: two), round: 1, chosenUpTo: .zero, isPulse: true))
        desk.tell(.received(.replica(heartbeat), from: two))
        try #require(desk.member.leader == two)
        desk.beat()
        let before: Int = desk.member.proposals.count
        try connect([two: isLeaderOlder ? .base : CommandVersions(), three: .base], to: &desk)
        #expect(desk.member.proposals.count - before == (isLeaderOlder ? 1 : 0))
    }

    @Test("a new member counts as release 0.5 until it has connected, and a removed one no longer counts")
    func newMember() throws {
        var desk = try leader()
        let four = ProcessID(4)
        desk.ask(.changeMembers(.add(four)))
        try desk.write()
        #expect(!desk.member.isUnderstoodByAll(newer))
        try connect([four: CommandVersions()], to: &desk)
        #expect(desk.member.isUnderstoodByAll(newer))
        desk.ask(.changeMembers(.remove(two)))
        try desk.write()
        try connect([two: .base], to: &desk)
        #expect(recorded(desk) == [1, 3, 4] && desk.member.isUnderstoodByAll(newer))
    }

    @Test("a restored or forced cluster begins without the record")
    func newCluster() throws {
        let desk = try leader()
        try desk.store.write { try NewBeginning.forgetMembers(except: 1, in: $0) }
        #expect(try !restart(desk).member.isUnderstoodByAll(newer))
    }

    @Test("a learner that has died while joining holds no command back", arguments: [true, false])
    func unfinishedJoin(hasServed: Bool) throws {
        var desk = try MemberDesk()
        let publication = LedgerCommand.publishMember(
            id: 2, name: "two", peerURLs: ["http://two"], clientURLs: hasServed ? ["http://two:2379"] : [])
        for request: ServiceRequest in [
            .command(LedgerCommand.promiseVote(to: 2).command), .changeMembers(.add(two)),
            .command(publication.command),
        ] {
            desk.ask(request)
            try desk.write()
        }
        #expect(desk.member.isUnderstoodByAll(newer) == !hasServed)
    }

    @Test("an announced downgrade keeps only preconditions out of the log")
    func downgradeTarget() throws {
        var desk = try leader()
        let conditional = EntryPayload.encode(
            BulkTreeDeletion(prefix: [97]).command.requiring([.responseFits]))
        for target: String? in ["0.5", nil] {
            desk.ask(.command(ClusterSettings.command(setting: .downgradeTarget, to: target).command))
            try desk.write()
            #expect(desk.member.isUnderstoodByAll(conditional) == (target == nil))
            #expect(desk.member.isUnderstoodByAll(newer))
        }
        try connect([two: .base], to: &desk)
        #expect(!desk.member.isUnderstoodByAll(conditional))
    }

    @Test("the only member asks nobody, and records nothing")
    func alone() throws {
        var desk = try MemberDesk()
        try desk.write()
        try connect([:], to: &desk)
        #expect(desk.member.isUnderstoodByAll(newer) && recorded(desk) == nil)
    }

    @Test("the base versions are those that release 0.5 sends in its handshake")
    func base() {
        #expect(CommandVersions.base.encoded == [6, 0, 6, 1, 1, 2, 2, 3, 1, 4, 3, 5, 1])
    }

    @Test("the wire form is read as it was written, and nothing else is")
    func wire() throws {
        let own = CommandVersions().encoded
        #expect(own == [6, 0, 8, 1, 1, 2, 2, 3, 1, 4, 5, 5, 1])
        let read = try own.withUnsafeBytes { try CommandVersions(decoding: $0) }
        #expect(read == CommandVersions())
        for bytes in [[], [1, 1], own + [1], Array(own.dropLast())] as [[UInt8]] {
            #expect(throws: CommandDecodingError.self) {
                try bytes.withUnsafeBytes { try CommandVersions(decoding: $0) }
            }
        }
    }
}
