import Automata
import Coordination
import Paxos
import Testing

@testable import Member

@Suite("The lineage of a store") struct StoreLineageTests {
    private let alarm = Alarm(member: 1, kind: .divergent)

    /// Sends a checkpoint as members do, or takes a backup if there is no sender.
    private func copy(_ store: MemoryStore, from sender: UInt64?) throws -> MemoryStore {
        let copy = MemoryStore()
        var reader = CheckpointReader()
        try store.read { view in
            var writer = try CheckpointWriter(of: view, receiver: sender.map { _ in CommandVersions() })
            while let piece = try writer.next() {
                try piece.body.withUnsafeBytes { try reader.take(piece.kind, $0, into: copy) }
            }
        }
        if let sender { try copy.write { try StoreLineage.recordCopy(from: sender, in: $0) } }
        return copy
    }

    private func lineage(_ store: MemoryStore) throws -> StoreLineage {
        try store.read { try StoreLineage(from: $0) }
    }

    /// The only voter, whose store is a copy from member 2 and already had `alarms`.
    private func makeCopy(alarms: [Alarm] = []) throws -> MemberDesk {
        let store = MemoryStore()
        try store.write { transaction in
            var (ledger, consequences) = (try Ledger(from: transaction), Consequences())
            for alarm in alarms {
                let command = LedgerCommand.setAlarm(alarm, raised: true).command
                _ = try ledger.apply(command, in: transaction, into: &consequences)
            }
        }
        var desk = try MemberDesk(store: try copy(store, from: 2))
        try desk.write()
        return desk
    }

    private func hasFailed(_ desk: MemberDesk) -> Bool {
        desk.others.contains { if case .fail(.divergent) = $0 { true } else { false } }
    }

    @Test("a copy of a copy knows all its sources, and neither its digest nor its backup does")
    func chain() throws {
        var store = try copy(try copy(MemoryStore(), from: 1), from: 2)
        #expect(try lineage(store).sources == [1, 2])
        #expect(try store.read { try StoreDigest(of: $0) } == MemoryStore().read { try StoreDigest(of: $0) })
        #expect(try lineage(try copy(store, from: nil)).isIndependent)
        for sender in 3...10 as ClosedRange<UInt64> { store = try copy(store, from: sender) }
        #expect(try lineage(store).sources == nil)
    }

    @Test(
        "a store is confirmed only by its own digest, and stays so after a restart",
        arguments: [5, 6] as [UInt64])
    func confirmation(ownDigest: UInt64) throws {
        var desk = try makeCopy()
        desk.ask(.command(ComparisonCommand.compare.command))
        try desk.write()
        let slot = desk.member.applier.applied
        // This report may be from before the store was replaced.
        let report = ComparisonReport(member: ProcessID(1), digest: StoreDigest(value: 5), sources: [])
        for command in report.commands(at: slot) { desk.ask(.command(command.command)) }
        try desk.write()
        desk.tell(.digestTaken(StoreDigest(value: ownDigest), at: slot))
        desk.beat()
        desk.put("a")
        try desk.write()
        #expect(try lineage(desk.store).sources == (ownDigest == 5 ? [] : [2]))
    }

    @Test("a member lowers the alarm that came with its new store, and stops at the next one")
    func inheritedAlarm() throws {
        var desk = try makeCopy(alarms: [alarm])
        desk.beat()
        try desk.write()
        #expect(desk.member.applier.ledger.alarms == [] && !hasFailed(desk))
        desk.ask(.command(LedgerCommand.setAlarm(alarm, raised: true).command))
        try desk.write()
        #expect(hasFailed(desk))
    }

    @Test("an alarm that is raised and lowered within one batch, as in a replay, is not raised again")
    func replayedAlarm() throws {
        var desk = try makeCopy()
        desk.ask(.command(ComparisonCommand.compare.command))
        try desk.write()
        let other = Alarm(member: 0, kind: .corrupt)
        for raised in [true, false] {
            desk.ask(.command(LedgerCommand.setAlarm(other, raised: raised).command))
        }
        try desk.write()
        let reports = [1, 2].map {
            ComparisonReport(member: ProcessID($0), digest: StoreDigest(value: $0), sources: [])
        }
        let verdict = ComparisonVerdict(reports, in: Configuration(voters: reports.map(\.member)))
        #expect(verdict.alarms == [other] && desk.member.comparison.missingAlarms(of: verdict) == [])
    }
}
