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

    private static func mark(_ slot: UInt64, round: UInt64 = 1, disk: DiskID? = nil) -> VoteMark {
        VoteMark(disk: disk, run: 6, position: position(slot, round: round))
    }

    private static func entry(_ number: UInt64) -> Entry {
        .payload(ProposalID(process: ProcessID(2), number: number), Payload([]))
    }

    private func report(remembering mark: VoteMark? = nil, response: UInt64? = 7) -> VoteReport {
        VoteReport(
            disk: nil, challenge: 100, position: Self.position(3), response: response, remembered: mark,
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
        desk.member.voteMemory.admits(ProcessID(process))
    }

    private func hasEnded(_ desk: MemberDesk) -> Bool {
        desk.others.contains { if case .fail(.wentBack) = $0 { true } else { false } }
    }

    /// A WAL with ten entries at the ballot of `position`.
    private func log() throws -> ReplicaDurableState {
        var state = ReplicaDurableState(bootstrap: Configuration(voters: [1, 2, 3].map { ProcessID($0) }))
        let entries: [Entry] = (1...10).map(Self.entry)
        try state.absorb(
            .accepted(
                .init(ballot: Self.position(0).promised, first: Slot(1), entries: entries, chosenUpTo: .zero))
        )
        return state
    }

    @Test(
        "a restarted member accounts for its WAL, and for the last write that it repairs",
        arguments: [false, true])
    func restart(isRepairing: Bool) throws {
        for (mark, isForgotten) in [
            (Self.mark(10), false), (Self.mark(11), !isRepairing), (Self.mark(0, round: 2), true),
            (Self.mark(0, round: 2, disk: DiskID(5)), false),
        ] {
            var recovered: ReplicaDurableState = try log()
            if isRepairing { recovered.doubtLastWrites() }
            var desk = try MemberDesk(recovered: recovered, hasHeardPeers: false)
            desk.tell(.received(.votes(report(remembering: mark)), from: ProcessID(2)))
            #expect(hasEnded(desk) == isForgotten, "\(mark)")
        }
    }

    @Test("the end of a WAL repair lets a later revert be noticed")
    func revertAfterRepair() throws {
        var recovered: ReplicaDurableState = try log()
        recovered.doubtLastWrites()
        var desk = try MemberDesk(recovered: recovered)
        desk.tell(.reached([ProcessID(2)]))
        let ballot: Ballot = Self.position(0).promised
        let pulse = ReplicaMessage.Heartbeat(ballot: ballot, round: 1, chosenUpTo: Slot(10), isPulse: true)
        desk.tell(.received(.replica(.heartbeat(pulse)), from: ProcessID(2)))
        desk.put("key")
        let own = Entry.payload(ProposalID(process: ProcessID(1), number: 1), Payload([]))
        let accept = ReplicaMessage.Accept(
            ballot: ballot, epoch: 1, first: Slot(11), entries: [own], chosenUpTo: Slot(11))
        desk.tell(.received(.replica(.accept(accept)), from: ProcessID(2)))
        try #require(!desk.member.replica.isRepairingLog)
        desk.beat()
        desk.tell(.received(.votes(report(remembering: Self.mark(11))), from: ProcessID(3)))
        #expect(!hasEnded(desk))
        desk.tell(.received(.votes(report(remembering: Self.mark(12))), from: ProcessID(3)))
        #expect(hasEnded(desk))
    }

    @Test("a check ends only after the peer has seen the mark of its own disk")
    func challengeOfDisk() throws {
        var desk: MemberDesk = try started(voters: [1, 2])
        var first: VoteReport = report()
        first.disk = DiskID(0x100)
        desk.tell(.received(.votes(first), from: ProcessID(2)))
        #expect(!admits(&desk, 2))
        guard case .votes(let reply)? = desk.sent.last?.message else {
            Issue.record("the member has not replied")
            return
        }
        #expect(reply.remembered?.disk == first.disk && reply.position == nil)
        first.response = reply.challenge
        desk.tell(.received(.votes(first), from: ProcessID(2)))
        #expect(admits(&desk, 2))
    }

    @Test("a member of release 0.5 that has voted after a rollback stops no other member")
    func olderConflict() throws {
        var desk: MemberDesk = try started(voters: [1, 2])
        var other: VoteReport = report()
        other.conflict = .votedAfterRollback(ProcessID(2), witness: ProcessID(1))
        desk.tell(.received(.votes(other), from: ProcessID(2)))
        #expect(!desk.member.hasLogConflict)
        other.conflict = .differentEntries(Slot(1), ProcessID(2), ProcessID(3))
        desk.tell(.received(.votes(other), from: ProcessID(2)))
        #expect(desk.member.hasLogConflict)
    }

    @Test("peers hear only of durable votes")
    func durablePosition() {
        var own = OwnVotes(.joining)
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
        desk.tell(.received(.votes(report(response: 6)), from: ProcessID(3)))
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
        desk.tell(.received(.votes(report(remembering: Self.mark(5))), from: ProcessID(2)))
        desk.pass(.seconds(5))
        desk.beat()
        #expect(hasEnded(desk) == (voters.count > 1))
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

    @Test("landmarks show a fork in a trimmed slot, but nothing about slots that were skipped")
    func trimmedFork() throws {
        var landmarks = Landmarks()
        landmarks.note([.noop] + (2...9).map(Self.entry), from: Slot(1))
        landmarks.note((20...29).map(Self.entry), from: Slot(20))
        let contradicted: [UInt64] = (0...30).filter { landmarks.contradict(Landmark(.noop, at: Slot($0))) }
        #expect(contradicted == Array(2...9) + Array(20...29))
        #expect(!landmarks.contradict(Landmark(Self.entry(99), at: Slot(5))))

        var record = VoteRecord()
        record.landmarks = landmarks
        var desk: MemberDesk = try started()
        var recovered = ReplicaDurableState(bootstrap: desk.member.replica.configuration)
        desk.member.voteMemory = VoteMemory(
            stored: record, settings: desk.member.replica.settings, run: 7, isCopy: false,
            recovered: &recovered)
        var other: VoteReport = report()
        other.landmarks = Landmarks([Landmark(.noop, at: Slot(5))])
        desk.tell(.received(.votes(other), from: ProcessID(2)))
        #expect(desk.member.hasLogConflict)
    }

    @Test("a record of release 0.5 keeps its marks, its latest landmark and its conflict")
    func olderRecord() throws {
        let starts: [UInt8] = [1, 0, 9, 1, 2, 0]
        let peers: [UInt8] = [1, 2, 0, 6, 1, 2, 4]
        let landmarks: [UInt8] = [2, 1, 0, 50, 1, 2, 7]
        let bytes: [UInt8] = [starts, peers, landmarks, [1, 2, 3, 1]].flatMap { $0 }
        let record: VoteRecord = try bytes.withUnsafeBytes { try VoteRecord(decoding: $0) }
        #expect(record.mark(of: ProcessID(2), on: nil) == Self.mark(4))
        #expect(record.landmarks.all == [Landmark(Self.entry(7), at: Slot(50))])
        #expect(record.conflict == .votedAfterRollback(ProcessID(3), witness: ProcessID(1)))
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
        record.remember(Self.mark(4), of: ProcessID(2))
        (record.landmarks, record.conflict) = (
            sent.landmarks, .differentEntries(Slot(1), ProcessID(1), ProcessID(2))
        )
        bytes = []
        record.encode(into: &bytes)
        #expect(try bytes.withUnsafeBytes { try VoteRecord(decoding: $0) } == record)
    }
}
