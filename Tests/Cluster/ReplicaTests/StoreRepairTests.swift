import Automata
import Paxos
import Testing

@testable import Replica

@Suite("Stores that may replace a damaged one") struct StoreRepairTests {
    private static let ballot = Ballot(round: 1, process: ProcessID(1))
    private static let three = Configuration(voters: [ProcessID(1), ProcessID(2), ProcessID(3)])
    private static let start: [ReplicaRecord] = [.started(incarnation: 1, isMember: true), .promised(ballot)]

    private static func accepted(_ slot: UInt64, _ entry: Entry = .noop) -> ReplicaRecord {
        .accepted(.init(ballot: ballot, first: Slot(slot), entries: [entry], chosenUpTo: .zero))
    }

    /// The preamble of a segment that follows these records.
    private static func preamble(after records: [ReplicaRecord]) -> [ReplicaRecord] {
        var markers = LogMarkers()
        for record in start + records { markers.note(record) }
        return markers.completing(start)
    }

    private func recovered(
        _ records: [ReplicaRecord], on stored: UInt64, _ configuration: Configuration = three
    ) throws -> ReplicaDurableState {
        var state = ReplicaDurableState(storedUpTo: Slot(stored), configuration)
        for record in records { try state.absorb(record) }
        return state
    }

    @Test(
        "a store must hold every slot that the WAL no longer has",
        arguments: [
            start + [accepted(6)], start + [.floor(Slot(5))], preamble(after: [accepted(5)]),
            preamble(after: [.floor(Slot(5))]),
        ])
    func boundary(records: [ReplicaRecord]) throws {
        _ = try recovered(records, on: 5)
        #expect(throws: ReplicaRecoveryError.self) { try recovered(records, on: 4) }
    }

    @Test("damage in the first preamble does not hide the votes in removed segments", arguments: 0..<4)
    func damagedPreamble(lost: Int) throws {
        var repair = LogRepair(storedUpTo: .zero, Self.three)
        do {
            for (index, record) in (Self.preamble(after: [Self.accepted(5)]) + [Self.accepted(6)])
                .enumerated()
            {
                if index == lost {
                    repair.noteGap(records: 1, bytes: 60, wasFsynced: true)
                } else {
                    try repair.absorb(record)
                }
            }
        } catch {
            return #expect(error.message.contains("no longer holds slot s5"))
        }
        guard case .replace(let records) = repair.finish(process: ProcessID(2), incarnationFloor: 9) else {
            throw ReplicaRecoveryError("the WAL is not replaced")
        }
        #expect(try recovered(records, on: 0).lostVotes == LostVotes(ballot: Self.ballot, upTo: Slot(5)))
    }

    @Test(
        "a member whose store and commit positions predate its joining does not conclude that it was removed")
    func joined() throws {
        let joiner = ProcessID(4)
        let id = ProposalID(process: ProcessID(1), number: 1)
        let joining = Entry.configuration(id, try Self.three.applying(.add(joiner, asLearner: false)))
        var repair = LogRepair(storedUpTo: .zero, Self.three)
        for record in Self.start + [Self.accepted(1), .chosen(upTo: Slot(1))] { try repair.absorb(record) }
        repair.noteGap(records: 1, bytes: 80, wasFsynced: true)
        for record in [Self.accepted(3, joining), .chosen(upTo: Slot(3))] { try repair.absorb(record) }
        guard case .replace(let records) = repair.finish(process: joiner, incarnationFloor: 9) else {
            throw ReplicaRecoveryError("the WAL is not replaced")
        }
        var replica = Replica(settings: .init(process: joiner), recovered: try recovered(records, on: 0))
        var outputs: [ReplicaOutput] = []
        replica.step(.start, at: .zero, into: &outputs)
        #expect(replica.chosenUpTo == Slot(1) && !replica.isRetired)
    }

    @Test("a member that restarts before its WAL marks its joining as committed does not leave")
    func joinedWithoutHint() throws {
        let joiner = ProcessID(4)
        let id = ProposalID(process: ProcessID(1), number: 1)
        let joining = Entry.configuration(id, try Self.three.applying(.add(joiner, asLearner: false)))
        let records: [ReplicaRecord] = [
            .promised(Self.ballot), Self.accepted(1), .chosen(upTo: Slot(1)), Self.accepted(2, joining),
        ]
        var outputs: [ReplicaOutput] = []
        var before = Replica(settings: .init(process: joiner), recovered: try recovered(records, on: 0))
        before.step(.start, at: .zero, into: &outputs)
        before.learn(upTo: Slot(2), &outputs)
        before.retireIfRemoved(&outputs)
        try #require(before.wasMember)
        var after = Replica(
            settings: .init(process: joiner),
            recovered: try recovered(records + before.segmentPreamble, on: 0))
        after.step(.start, at: .zero, into: &outputs)
        #expect(after.chosenUpTo == Slot(1) && !after.isRetired)
    }

    @Test("a WAL rebuilds the store only if it has entries and its cluster cannot have been forced")
    func rebuild() throws {
        func canRebuild(_ entries: [Entry], _ configuration: Configuration, initialMembers: Int) throws
            -> Bool
        {
            let records = Self.start + entries.enumerated().map { Self.accepted(UInt64($0 + 1), $1) }
            let replica = Replica(
                settings: .init(process: ProcessID(1)),
                recovered: try recovered(records, on: 0, configuration))
            return replica.canRebuildStore(initialMembers: initialMembers)
        }
        let alone = Configuration(voters: [ProcessID(1)])
        let change = Entry.configuration(ProposalID(process: ProcessID(1), number: 1), Self.three)
        #expect(try canRebuild([.noop], Self.three, initialMembers: 3))
        #expect(try canRebuild([.noop], alone, initialMembers: 1))
        #expect(try !canRebuild([], Self.three, initialMembers: 3))
        #expect(try !canRebuild([.noop], alone, initialMembers: 3))
        #expect(try !canRebuild([.noop, change], alone, initialMembers: 1))
    }
}
