import Automata
import Coordination
import Paxos
import Testing

@testable import Member
@testable import Replica

@Suite("A follower over its quota") struct QuotaCheckTests {
    private func reading(_ bytes: Int) -> StoreReading {
        StoreReading(bytesInUse: bytes, bytesWrittenSincePoint: 0, isSpaceLow: false)
    }

    private func flushes(_ desk: MemberDesk) -> Int {
        desk.others.count { if case .makeDurable = $0 { true } else { false } }
    }

    @Test("as a new leader it raises the alarm only after it has applied what earlier leaders committed")
    func newLeader() throws {
        var desk = try MemberDesk(voters: [1, 2, 3]) { $0.limits.quotaBytes = 100 }
        let other = ProcessID(2)
        func receive(_ message: ReplicaMessage) { desk.tell(.received(.replica(message), from: other)) }
        desk.tell(.reached([other]))
        desk.pass(.seconds(5))
        desk.tell(.timerFired(.election))
        for case (.replica(.canvass(let canvass)), other) in desk.sent {
            receive(.canvassed(.init(ballot: canvass.ballot, granted: true, promised: .none)))
        }
        for case (.replica(.prepare(let prepare)), other) in desk.sent {
            let chunk = AcceptedChunk(first: prepare.from, entries: [], runs: [])
            receive(
                .promise(
                    .init(
                        ballot: prepare.ballot, epoch: prepare.epoch, chosenUpTo: .zero, floor: .zero,
                        last: .zero, chunk: chunk)))
        }
        try #require(desk.member.isLeading)
        try desk.write()
        desk.beat(reading(101))
        desk.put("a")
        #expect(desk.answers.count == 1 && !desk.reports.contains(.raisesNoSpace))

        receive(.accepted(.init(ballot: desk.member.replica.ballot, upTo: Slot(1))))
        try desk.write()
        desk.put("a")
        #expect(desk.reports.contains(.raisesNoSpace))
    }

    @Test(
        "it raises the alarm only if it is still over after it has caught up, compacted and flushed",
        arguments: [50, 101])
    func returning(bytesAfterFlush: Int) throws {
        var desk = try MemberDesk(voters: [1, 2, 3]) { $0.limits.quotaBytes = 100 }
        let leader = ProcessID(2)
        let ballot = Ballot(round: 1, process: leader)
        func receive(_ message: ReplicaMessage) { desk.tell(.received(.replica(message), from: leader)) }
        func measure() { for _ in 1...3 { desk.beat(reading(101)) } }
        desk.tell(.reached([leader]))
        receive(.heartbeat(.init(ballot: ballot, round: 1, chosenUpTo: .zero, isPulse: true)))
        try #require(desk.member.leader == leader)
        try desk.write()
        measure()
        desk.put("a")
        #expect(desk.answers.count == 1 && flushes(desk) == 0)

        // The entries with which it catches up include a compaction.
        desk.member.storage.compaction.hasWork = true
        for case (.replica(.readRequest(let request)), _) in desk.sent {
            receive(
                .readAnswer(
                    .init(incarnation: request.incarnation, number: request.number, ballot: ballot, at: .zero)
                ))
        }
        measure()
        #expect(flushes(desk) == 0)
        try desk.write()
        measure()
        #expect(flushes(desk) == 1 && !desk.reports.contains(.raisesNoSpace))

        desk.tell(.stored(upTo: .zero))
        desk.beat(reading(bytesAfterFlush))
        #expect(desk.reports.contains(.raisesNoSpace) == (bytesAfterFlush > 100))
        #expect(
            desk.member.spaceShortages
                == (bytesAfterFlush > 100 ? [.quota(usedBytes: 101, quotaBytes: 100)] : []))
    }
}
