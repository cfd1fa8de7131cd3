import Automata
import Coordination
import Paxos
import Replica
import Simulation

/// Damages a copy of a running member's files, and recovers from that copy as a start would. The start may be refused.
/// If it is not, it must pass the checks of a real start.
///
/// Real damage costs a member its vote or its store, so one run can inject only a few such faults. Damaging copies
/// covers the faults that matter only at one moment or at one offset.
struct TrialStart {
    let process: ProcessID
    /// The member's own files, which a trial never changes.
    let files: SimulatedFiles
    let settings: MemberHost.Settings
    let judge: MemberJudge
    let votes: VoteJudge
    let isRemoved: Bool

    func run(_ kind: TrialSchedule.Kind, _ random: inout SeededRandom) throws(Violation) {
        switch kind {
        case .damagedRecord: try damageRecord(&random)
        case .damagedPromise: try damagePromise(&random)
        case .lostNewestSegment: try loseNewestSegment()
        case .outdatedStore: try useOutdatedStore(&random)
        case .damagedFlushRecord: try damageFlushRecord()
        }
    }

    // MARK: The WAL

    private func damageRecord(_ random: inout SeededRandom) throws(Violation) {
        guard let records: [ReplicaRecord] = readRecords(), !records.isEmpty else { return }
        let lastStart: ReplicaRecord? = records.last { if case .started = $0 { true } else { false } }
        let firstEntries: ReplicaRecord? = records.first { $0.slots != nil }
        let any: ReplicaRecord = random.element(records)
        let target: ReplicaRecord = random.element([lastStart, firstEntries, any]) ?? any
        // A restart finds the store at its last flush, which may be as old as the WAL allows.
        var oldest: UInt64 = (firstEntries?.slots?.lowerBound ?? applied.next).rawValue - 1
        for case .floor(let slot) in records { oldest = max(oldest, slot.rawValue) }
        let stored: Slot = random.coin() ? applied : min(applied, Slot(oldest + random.below(3)))
        try start(flippingBitsIn: [target], storedUpTo: stored, &random)
        // The last write is the one whose vote is most likely to be still needed.
        var own: SeededRandom = random
        if let last: ReplicaRecord = records.last, last.slots != nil, own.coin() {
            try start(flippingBitsIn: [last], storedUpTo: applied, &own)
        }
    }

    private func damagePromise(_ random: inout SeededRandom) throws(Violation) {
        guard let last: ArraySlice<ReplicaRecord> = readRecords()?.suffix(2), case .promised? = last.first
        else { return }
        try start(flippingBitsIn: Array(last), storedUpTo: applied, &random)
    }

    private func start(
        flippingBitsIn targets: [ReplicaRecord], storedUpTo slot: Slot, _ random: inout SeededRandom
    )
        throws(Violation)
    {
        // The only voter has no peer to ask, and discards a last write that may be torn.
        guard stored(upTo: slot).configuration.voters != [process] else { return }
        let copy: SimulatedFiles = files.copied()
        for target: ReplicaRecord in targets {
            LogDamage(flippingBitIn: target, files, &random)?.strike(copy)
        }
        try start(on: copy, storedUpTo: slot)
    }

    private func loseNewestSegment() throws(Violation) {
        let segments: [String] = SimulatedLogDirectory.segments(in: files)
        // Without any segment, the check of the data directory refuses the start.
        guard segments.count > 1, let newest: String = segments.last else { return }
        let copy: SimulatedFiles = files.copied()
        try? copy.remove(newest)
        try start(on: copy, storedUpTo: applied)
    }

    // MARK: The store

    private func useOutdatedStore(_ random: inout SeededRandom) throws(Violation) {
        guard var records: [ReplicaRecord] = readRecords() else { return }
        // Nothing waits for a commit position to become durable.
        while case .chosen? = records.last { records.removeLast() }
        let first: Slot? = records.lazy.compactMap(\.slots).first?.lowerBound
        let needed: UInt64 = min(applied.rawValue, (first ?? applied.next).rawValue - 1)
        guard needed > 0 else { return }
        // Release 0.3 wrote no markers, so only its first entry shows where its WAL begins.
        if first != nil, random.coin() { records.removeAll(where: Self.isPlainMarker) }
        try start(from: records, storedUpTo: Slot(needed - 1))
    }

    private static func isPlainMarker(_ record: ReplicaRecord) -> Bool {
        guard case .accepted(let acceptance) = record else { return false }
        return acceptance.entries.isEmpty && acceptance.repairRole == nil
    }

    private func damageFlushRecord() throws(Violation) {
        let copy: SimulatedFiles = files.copied()
        StoreDamage(inLatestFlushRecordOf: copy)?.strike(copy)
        guard let store: SimulatedStore = try? SimulatedStore.found(on: copy, settings.keeper),
            let slot: Slot = try? store.durableSlot()
        else { return }
        let found: StoreDigest? = try? store.layers.read { try StoreDigest(of: $0) }
        guard slot <= judge.last, found == (try? judge.store(at: slot).read { try StoreDigest(of: $0) })
        else {
            throw Violation(.state, "\(process) finds another state at \(slot) than the log gives")
        }
    }

    // MARK: Starting

    private var applied: Slot { judge.applied(at: process) }

    private func stored(upTo slot: Slot) -> ReplicaDurableState {
        ReplicaDurableState(storedUpTo: slot, judge.membership.inForce(behind: slot).configuration)
    }

    /// Nil if the WAL ends in an unfinished write.
    private func readRecords() -> [ReplicaRecord]? {
        var records: [ReplicaRecord] = []
        let log: SimulatedLog<Never>? = try? SimulatedLog(
            files.copied(), segmentBytes: settings.segmentBytes, keepsUnreadableLastWrite: true
        ) { records.append($0) }
        return log == nil ? nil : records
    }

    private func start(on copy: SimulatedFiles, storedUpTo slot: Slot) throws(Violation) {
        let recovered: SimulatedLog<Never>.Recovered? = try? SimulatedLog.recover(
            copy, settings, stored: stored(upTo: slot))
        guard let recovered, let replica: Replica = try start(from: recovered.records, storedUpTo: slot),
            replica.isRepairingLog, recovered.records.allSatisfy({ $0.slots?.upperBound ?? .zero <= slot })
        else { return }
        // The store covers all entries, so after the next segment roll only the preamble may be left. The replica's part
        // of it must be enough, without the markers that a host adds.
        try start(from: replica.segmentPreamble, storedUpTo: slot)
    }

    /// Returns nil if the start is refused.
    @discardableResult
    private func start(from records: [ReplicaRecord], storedUpTo slot: Slot) throws(Violation) -> Replica? {
        var state: ReplicaDurableState = stored(upTo: slot)
        do { for record: ReplicaRecord in records { try state.absorb(record) } } catch { return nil }
        var votes: VoteJudge = votes
        try votes.onStarted(process, from: records, storedUpTo: slot)
        var replica = Replica(settings: settings.replica, recovered: state)
        try votes.check(process, reportsLostVotes: replica.isRepairingLog)
        var outputs: [ReplicaOutput] = []
        replica.step(.start, at: .zero, into: &outputs)
        for output: ReplicaOutput in outputs {
            if case .persist(let record) = output { try votes.onWrote(process, record) }
            if case .retire = output, !isRemoved {
                throw Violation(.invariant, "\(process) was removed by nobody")
            }
        }
        return replica
    }
}
