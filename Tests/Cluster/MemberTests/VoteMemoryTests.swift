import Automata
import Coordination
import Paxos
import Testing

@testable import Member
@testable import Replica

@Suite("Forgotten votes and forked logs") struct VoteMemoryTests {
    private static func position(_ slot: UInt64, round: UInt64 = 1) -> VotePosition {
        VotePosition(promised: Ballot(round: round, process: ProcessID(2)), slot: Slot(slot))
    }

    private static func mark(run: UInt64, _ slot: UInt64, round: UInt64 = 1) -> VoteMark {
        VoteMark(disk: nil, run: run, position: position(slot, round: round))
    }

    private static func entry(_ number: UInt64) -> Entry {
        .payload(ProposalID(process: ProcessID(2), number: number), Payload([]))
    }

    private func report(remembering mark: VoteMark? = nil, receiverRun: UInt64? = 7) -> VoteReport {
        VoteReport(
            disk: nil, run: 100, position: Self.position(3), receiverRun: receiverRun, remembered: mark,
            wantsReply: false, landmarks: Landmarks(), conflict: nil)
    }

    /// Member 1 in its run 7, with an empty WAL.
    private func started(voters: [UInt64] = [1, 2, 3], isCopy: Bool = false) throws -> MemberDesk {
        var desk = try MemberDesk(voters: voters)
        var recovered = ReplicaDurableState(bootstrap: desk.member.replica.configuration)
        desk.member.voteMemory = VoteMemory(
            stored: nil, settings: desk.member.replica.settings, run: 7, isCopy: isCopy, recovered: &recovered
        )
        desk.beat()
        return desk
    }

    private func admits(_ desk: inout MemberDesk, _ process: UInt64) -> Bool {
        desk.member.exchangesVotes(with: ProcessID(process))
    }

    @Test("a mark is compared with the start that followed its run")
    func verdicts() {
        let starts: [VoteMark] = [Self.mark(run: 1, 0), Self.mark(run: 2, 10), Self.mark(run: 3, 20)]
        var own = OwnVotes(recovered: Self.position(20))
        #expect(own.verdict(on: Self.mark(run: 1, 10), starts: starts) == .intact)
        #expect(own.verdict(on: Self.mark(run: 2, 20), starts: starts) == .intact)
        #expect(own.verdict(on: Self.mark(run: 3, 20), starts: starts) == .intact)
        #expect(own.verdict(on: Self.mark(run: 2, 21), starts: starts) == .wentBack)
        #expect(own.verdict(on: Self.mark(run: 2, 0, round: 2), starts: starts) == .wentBack)
        #expect(own.verdict(on: Self.mark(run: 3, 21), starts: starts) == .wentBack)
        #expect(own.verdict(on: Self.mark(run: 99, 21), starts: starts) == .wentBack)
        // It has passed the mark since, but on another branch.
        #expect(own.verdict(on: Self.mark(run: 1, 11), starts: starts) == .votedAfterRollback)
        own.note(.promised(Ballot(round: 5, process: ProcessID(3))))
        #expect(own.verdict(on: Self.mark(run: 2, 21), starts: starts) == .votedAfterRollback)
    }

    @Test(
        "a vote after a forgotten run is a conflict, also if the witness remembers no later vote of that run")
    func forgottenRun() {
        let starts = [Self.mark(run: 1, 0), Self.mark(run: 3, 5)]
        var own = OwnVotes(recovered: Self.position(5))
        #expect(own.verdict(on: Self.mark(run: 2, 5), starts: starts) == .wentBack)
        own.note(.promised(Ballot(round: 2, process: ProcessID(3))))
        #expect(own.verdict(on: Self.mark(run: 2, 5), starts: starts) == .votedAfterRollback)
        let restarted = OwnVotes(recovered: Self.position(9))
        #expect(
            restarted.verdict(on: Self.mark(run: 2, 6), starts: starts + [Self.mark(run: 4, 9)])
                == .votedAfterRollback)
    }

    @Test("a member whose own record is lost is not taken for one that went back")
    func lostRecord() {
        let own = OwnVotes(recovered: Self.position(20))
        #expect(own.verdict(on: Self.mark(run: 2, 20), starts: [Self.mark(run: 3, 20)]) == .intact)
    }

    @Test("peers hear only of durable votes")
    func durablePosition() {
        var own = OwnVotes(recovered: VotePosition())
        for round: UInt64 in 1...3 { own.note(.promised(Self.position(0, round: round).promised)) }
        own.onDurable(upTo: 2)
        #expect(own.durable <= Self.position(0, round: 2))
        own.onDurable(upTo: 3)
        #expect(own.durable == Self.position(0, round: 3))
    }

    @Test(
        "a voter waits for all others, but only a copy does so for longer than an election timeout",
        arguments: [false, true])
    func waiting(isCopy: Bool) throws {
        var desk: MemberDesk = try started(isCopy: isCopy)
        desk.tell(.received(.votes(report()), from: ProcessID(2)))
        #expect(!admits(&desk, 2))
        desk.pass(.seconds(5))
        desk.beat()
        #expect(admits(&desk, 2) == !isCopy)
        // A report from before this run says nothing about what its sender has learned since.
        desk.tell(.received(.votes(report(receiverRun: 6)), from: ProcessID(3)))
        #expect(!admits(&desk, 3))
        desk.tell(.received(.votes(report()), from: ProcessID(3)))
        #expect(admits(&desk, 2) && admits(&desk, 3))
    }

    @Test("a copy is doubted if only its WAL shows other voters", arguments: [[1], [1, 2]] as [[UInt64]])
    func copyAfterGrowth(voters: [UInt64]) throws {
        let me = ProcessID(1)
        let change = Entry.configuration(
            ProposalID(process: me, number: 1), Configuration(voters: voters.map { ProcessID($0) }))
        var recovered = ReplicaDurableState(bootstrap: Configuration(voters: [me]))
        try recovered.absorb(
            .accepted(
                .init(
                    ballot: Ballot(round: 1, process: me), first: Slot(1), entries: [change],
                    chosenUpTo: .zero)))
        let memory = VoteMemory(
            stored: nil, settings: Replica.Settings(process: me), run: 7, isCopy: true, recovered: &recovered)
        #expect(memory.isUnconfirmedCopy == (voters.count > 1))
        #expect((recovered.lostVotes != nil) == (voters.count > 1))
    }

    @Test("a learner's copy acknowledges nothing once it learns of its promotion", arguments: [false, true])
    func copyBeforePromotion(isCopy: Bool) throws {
        let (me, leader, silent) = (ProcessID(1), ProcessID(2), ProcessID(3))
        var recovered = ReplicaDurableState(
            bootstrap: Configuration(voters: [leader, silent], learners: [me]))
        let memory = VoteMemory(
            stored: nil, settings: Replica.Settings(process: me), run: 7, isCopy: isCopy,
            recovered: &recovered)
        var desk = try MemberDesk(recovered: recovered)
        desk.member.voteMemory = memory
        desk.tell(.received(.votes(report()), from: leader))
        #expect(admits(&desk, 2))

        let promotion = Entry.configuration(
            ProposalID(process: leader, number: 1), Configuration(epoch: 2, voters: [me, leader, silent]))
        let accept = ReplicaMessage.Accept(
            ballot: Ballot(round: 1, process: leader), epoch: 2, first: Slot(1), entries: [promotion, .noop],
            chosenUpTo: Slot(1))
        desk.tell(.received(.replica(.accept(accept)), from: leader))
        try #require(desk.member.replica.takesPart)
        let hasAcknowledged = desk.sent.contains {
            if case .replica(.accepted) = $0.message { true } else { false }
        }
        #expect(hasAcknowledged == !isCopy)
        desk.tell(.received(.votes(report()), from: silent))
        #expect(admits(&desk, 2))
    }

    @Test(
        "a member that went back ends before it votes, unless it is the only voter",
        arguments: [[1, 2, 3], [1]] as [[UInt64]])
    func wentBack(voters: [UInt64]) throws {
        var desk: MemberDesk = try started(voters: voters)
        desk.tell(.received(.votes(report(remembering: Self.mark(run: 6, 5))), from: ProcessID(2)))
        desk.pass(.seconds(5))
        desk.beat()
        let hasEnded: Bool = desk.others.contains { if case .fail(.wentBack) = $0 { true } else { false } }
        #expect(hasEnded == (voters.count > 1))
        #expect(admits(&desk, 2) == (voters.count == 1))
    }

    @Test("a different chosen entry stops the member, which then keeps its store")
    func differentEntries() throws {
        var desk: MemberDesk = try started(voters: [1])
        var other: VoteReport = report()
        other.landmarks = Landmarks([Landmark(.noop, at: Slot(1)), Landmark(Self.entry(1), at: Slot(50))])
        desk.tell(.received(.votes(other), from: ProcessID(2)))
        #expect(desk.member.glance.alarms.isEmpty)

        other.landmarks = Landmarks([Landmark(Self.entry(1), at: Slot(1))])
        desk.tell(.received(.votes(other), from: ProcessID(2)))
        #expect(desk.reports.contains(.logConflict(.differentEntries(Slot(1), ProcessID(1), ProcessID(2)))))
        #expect(desk.member.glance.alarms == [Alarm(member: 0, kind: .corrupt)])
        desk.put("key")
        desk.ask(.linearizableRead, token: 2)
        #expect(desk.answers.count { if case .failure(.corrupt) = $0.result { true } else { false } } == 2)
        desk.others = []
        desk.tell(.checkpointArrived(CheckpointID(1), upTo: Slot(1_000)))
        #expect(desk.others.count == 1)
        #expect(desk.others.contains { if case .refuseCheckpoint = $0 { true } else { false } })
    }

    @Test(
        "landmarks are the no-ops, the entries after them and the latest entry, however entries are batched",
        arguments: 1...9)
    func landmarks(batch: Int) {
        let entries: [Entry] = (1...9).map { $0 == 1 || $0 == 5 ? .noop : Self.entry($0) }
        var landmarks = Landmarks()
        for _ in ["run", "replay"] {
            for start: Int in stride(from: 0, to: entries.count, by: batch) {
                landmarks.note(Array(entries[start...].prefix(batch)), from: Slot(UInt64(start + 1)))
            }
            #expect(landmarks.all.map(\.slot.rawValue) == [1, 2, 5, 6, 9])
        }
    }

    @Test("reports and records are read as they were written, and truncated ones are refused")
    func coding() throws {
        var sent: VoteReport = report(
            remembering: VoteMark(disk: DiskID(.max), run: .max, position: Self.position(4)))
        sent.landmarks.note([.noop, Self.entry(1)], from: Slot(1))
        sent.conflict = .votedAfterRollback(ProcessID(.max), witness: ProcessID(2))
        var bytes: [UInt8] = []
        sent.encode(into: &bytes)
        #expect(try bytes.withUnsafeBytes { try VoteReport(decoding: $0) } == sent)
        for count: Int in bytes.indices {
            #expect((try? bytes[..<count].withUnsafeBytes { try VoteReport(decoding: $0) }) == nil)
        }

        var record = VoteRecord()
        record.starts = [Self.mark(run: 1, 2)]
        record.remember(Self.mark(run: 3, 4), of: ProcessID(2))
        (record.landmarks, record.conflict) = (
            sent.landmarks, .differentEntries(Slot(1), ProcessID(1), ProcessID(2))
        )
        bytes = []
        record.encode(into: &bytes)
        #expect(try bytes.withUnsafeBytes { try VoteRecord(decoding: $0) } == record)
    }
}
