import Automata
import Coordination
import Paxos

// Comparing the members' stores.
extension MemberCore {
    /// The independent voters whose stores agreed in the latest comparison, as far as this member has seen it.
    package var witnesses: [ProcessID] { comparison.verdict(in: replica.configuration).witnesses }

    mutating func followComparisons(in batch: AppliedBatch, _ outputs: inout [MemberOutput]) {
        if batch.entries > batch.consequences.comparisons.count {
            comparison.noteChange(alarms: batch.seenAlarms)
        }
        for command in batch.consequences.comparisons {
            switch command {
            case .compare:
                // The previous comparison may have ended since the last beat.
                concludeComparison(&outputs)
                // A `compare` is the last entry of its batch.
                comparison.begin(at: applier.applied, alarms: applier.ledger.alarms, now: now)
                outputs.append(.takeDigest(at: applier.applied))
            case .found(let digest, let slot, let member):
                comparison.note(digest, at: slot, of: ProcessID(member))
            }
        }
    }

    mutating func onDigest(_ digest: StoreDigest, at slot: Slot) {
        guard let collector = comparison.collector, collector.slot == slot else { return }
        comparison.ownDigest = digest
        guard !collector.hasReport(of: me) else { return }
        let report = ComparisonReport(member: me, digest: digest, sources: applier.lineage.sources)
        for command in report.commands(at: slot) { propose(command, .compare) }
    }

    mutating func compareStores(_ outputs: inout [MemberOutput]) {
        concludeComparison(&outputs)
        guard leader != nil, !isStopping else { return }
        if applier.lineage.inheritedAlarms.contains(me.rawValue), comparison.alarmIsDue(at: now) {
            propose(LedgerCommand.setAlarm(ownDivergenceAlarm, raised: false), .raiseAlarm)
        }
        let others: [ProcessID] = otherMembers
        guard !others.isEmpty else { return }
        let running: [ProcessID] = [me] + others.filter(peers.reached.contains)
        let isCoordinator: Bool = leader == me
        let isCopy: Bool = !applier.lineage.isIndependent
        if comparison.isDue(at: now, isCoordinator: isCoordinator, isCopy: isCopy, running: running) {
            propose(ComparisonCommand.compare, .compare)
        }
        if isCoordinator { proposeAlarms(&outputs) }
    }

    private mutating func concludeComparison(_ outputs: inout [MemberOutput]) {
        guard let slot = comparison.collector?.slot, let ownDigest = comparison.ownDigest else { return }
        let verdict: ComparisonVerdict = comparison.verdict(in: replica.configuration)
        if verdict.confirmed == ownDigest { applier.confirmStore() }
        guard !comparison.hasReportedOutcome, verdict.isUnanimous || verdict.hasMismatch else { return }
        comparison.hasReportedOutcome = true
        outputs.append(.report(.storesCompared(at: slot, areEqual: verdict.isUnanimous)))
    }

    private mutating func proposeAlarms(_ outputs: inout [MemberOutput]) {
        let missing = comparison.missingAlarms(of: comparison.verdict(in: replica.configuration))
        let idle = applier.ledger.alarms.filter {
            $0.kind == .divergent && !replica.configuration.isMember(ProcessID($0.member))
        }
        guard !(missing.isEmpty && idle.isEmpty), comparison.alarmIsDue(at: now) else { return }
        for alarm in missing {
            outputs.append(
                .report(.raisesDivergent(alarm.kind == .divergent ? ProcessID(alarm.member) : nil)))
            propose(LedgerCommand.setAlarm(alarm, raised: true), .raiseAlarm)
        }
        // The outvoted member was removed.
        for alarm in idle { propose(LedgerCommand.setAlarm(alarm, raised: false), .raiseAlarm) }
    }

    private var ownDivergenceAlarm: Alarm { Alarm(member: me.rawValue, kind: .divergent) }

    /// An outvoted member stops serving until its store has been replaced.
    mutating func endIfDivergent(_ outputs: inout [MemberOutput]) {
        // After a fork of the log, the majority may be the side that has lost writes.
        guard !hasLogConflict else { return }
        guard !isStopping, applier.ledger.alarms.contains(ownDivergenceAlarm),
            !applier.lineage.inheritedAlarms.contains(me.rawValue)
        else { return }
        outputs.append(.fail(.divergent))
    }
}
