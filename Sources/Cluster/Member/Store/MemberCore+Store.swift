import Automata
import Coordination
import Paxos
import Replica

// From chosen entries to answers; room, compaction and durable points.
extension MemberCore {
    // MARK: applying

    /// Writes the next chosen entries; changes nothing here, before `.applied` says that they are in the store. When
    /// it throws, the transaction is to be rolled back. (Mutating, so that nothing is copied for the call.)
    public mutating func nextBatch(
        in transaction: any OrderedTransaction, within allowance: WorkAllowance? = nil
    ) throws -> AppliedBatch {
        try applier.batch(in: transaction, within: allowance)
    }

    mutating func onApplied(_ batch: AppliedBatch, _ outputs: inout [MemberOutput]) {
        isBatchAway = false
        let wasReadOnly: Bool = applier.ledger.migration.isReadOnly
        let wasImporting: Bool = applier.ledger.migration.importedSpace != nil
        applier.adopt(batch)
        onStoreHasRoom(&outputs)
        for change in batch.consequences.leases { leases.follow(change, now: now) }
        // No lease could be renewed here until now, so each gets its full time, as after an election.
        let hasBecomeWritable: Bool =
            wasReadOnly && !applier.ledger.migration.isReadOnly
            || wasImporting && applier.ledger.migration.importedSpace == nil
        if hasBecomeWritable, isLeading { leases.promote(now: now) }
        if batch.consequences.hasCompacted { storage.compaction.hasWork = true }
        for result in batch.results { settle(result, &outputs) }
        for change in batch.changes { settle(change, &outputs) }
        if batch.hasNoop { proposals.noteNewLeader() }
        followComparisons(in: batch, &outputs)
        endIfDivergent(&outputs)
        storage.durablePoint.note(entries: batch.entries)
        if !batch.changes.isEmpty { storage.durablePoint.noteConfiguration() }
        if batch.hasChangedMembers { outputs.append(.membersChanged) }
        step(.applied(upTo: applier.applied), &outputs)
        answerReady(&outputs)
        advanceStaging(&outputs)
        onBatchBack(&outputs)
    }

    /// The state is now that of another store, which a checkpoint has brought, durable, up to a later slot; `reader`
    /// sees it.
    public mutating func install(
        _ configuration: Configuration, from reader: any OrderedReader, at time: Instant,
        into outputs: inout [MemberOutput]
    ) throws {
        now = max(now, time)
        defer { lookAround() }
        applier.enter(try Applier(applier.ledger.families, from: reader))
        comparison.storeWasReplaced(at: now)
        overthrowCopy(&outputs)
        storage.isSuspended = false
        storage.space.hasFlushFailed = false
        onStoreHasRoom(&outputs)
        try restoreLeases(from: reader)
        storage.durablePoint = DurablePoint(now: now)
        storage.compaction.hasWork = true
        outputs.append(.membersChanged)
        step(.checkpointInstalled(upTo: applier.applied, configuration), &outputs)
        answerReady(&outputs)
    }

    // MARK: compaction

    /// Physically removes a little of what was compacted; like `nextBatch`.
    ///
    /// - Parameter limit: of the records that are looked at.
    public mutating func nextCompaction(in transaction: any OrderedTransaction, limit: Int = 256) throws
        -> CompactionStep
    {
        try applier.compaction(in: transaction, limit: limit)
    }

    /// Whether there may be something to remove, also while something else comes first.
    package var hasCompactionLeft: Bool { storage.compaction.hasWork || storage.isSuspended }

    /// Whether a client waits for the removal, or writes may soon be refused for lack of the space that it frees.
    package var isCompactionUrgent: Bool {
        let quota: Int = settings.limits.quotaBytes
        return storage.compaction.isAwaited || storage.space.isWanting
            || quota > 0 && storage.space.countedBytes > quota / 10 * 9
    }

    mutating func onCompacted(_ step: CompactionStep, _ outputs: inout [MemberOutput]) {
        applier.adopt(step)
        onStoreHasRoom(&outputs)
        storage.compaction.hasWork = step.isLeft
        guard !step.isLeft else { return }
        for client in storage.compaction.take(upTo: applier.ledger.compactRevision) {
            outputs.append(.answer(client, .success(.done)))
        }
    }

    mutating func compactOnItsOwn(_ outputs: inout [MemberOutput]) {
        let ledger = applier.ledger
        let revision = storage.compaction.compactor.due(
            revision: ledger.revision, compacted: ledger.compactRevision, now: now, isLeading: isLeading)
        guard let revision, !ledger.migration.isReadOnly else { return }
        // Skipped revisions do not count as kept, so the history before a jump stays until enough have followed it.
        guard !ledger.skipped.contains(revision) else { return }
        outputs.append(.report(.compacts(before: revision)))
        for command in ledger.compactions(at: revision) { propose(command, .compact) }
    }

    // MARK: room

    /// What was to be written is tried again every second. Reads go on; what may need room is refused before it
    /// reaches the log.
    mutating func onStoreFull(_ outputs: inout [MemberOutput]) {
        if !storage.space.isStoreFull { outputs.append(.report(.storeFull)) }
        storage.space.storeIsFull(at: now)
        raiseNoSpaceAlarm(&outputs)
    }

    mutating func onStoreHasRoom(_ outputs: inout [MemberOutput]) {
        guard storage.space.isStoreFull else { return }
        storage.space.isStoreFull = false
        outputs.append(.report(.storeHasRoom))
    }

    mutating func onLogFull(_ isFull: Bool, _ outputs: inout [MemberOutput]) {
        storage.space.isLogFull = isFull
        outputs.append(.report(.logFull(isFull)))
        if isFull { raiseNoSpaceAlarm(&outputs) }
    }

    mutating func onLogSpaceLow(_ isLow: Bool, _ outputs: inout [MemberOutput]) {
        storage.space.isLogSpaceLow = isLow
        outputs.append(.report(.logSpaceLow(isLow)))
        if isLow { raiseNoSpaceAlarm(&outputs) }
    }

    /// Looks at the quota, and whether what is applied is to be made durable.
    mutating func measure(_ store: StoreReading, _ outputs: inout [MemberOutput]) {
        let quota = settings.limits.quotaBytes
        let backlogBytes = Int(applier.ledger.migration.standby?.bytes ?? 0)
        storage.durablePoint.note(backlogBytes: backlogBytes)
        let countedBytes = store.bytesInUse - store.exemptBytes - storage.durablePoint.retainedBacklogBytes
        dropBacklogIfShort(backlogBytes, beside: countedBytes, store)
        storage.space.isOverQuota = quota > 0 && countedBytes > quota
        storage.space.isStoreSpaceLow = store.isSpaceLow
        storage.space.countedBytes = countedBytes
        if storage.space.isStoreSpaceLow || storage.space.isOverQuota && isShortageCertain {
            raiseNoSpaceAlarm(&outputs)
        }
        checkQuota(&outputs)
        // With a tenth to spare, so that the alarm does not come and go with every write.
        if !storage.space.isWanting, quota <= 0 || countedBytes < quota / 10 * 9 { disarmNoSpace(&outputs) }
        updateFollowerRetention(storeBytes: store.bytesInUse)
        // A copy brings a point of its own; one of the store that it replaces would let the log be trimmed for nothing.
        let isDue =
            !storage.renewal.isUnderWay
            && storage.durablePoint.isDue(
                at: now, entryLimit: settings.checkpointEntries, store)
        if isDue {
            storage.durablePoint.begin(at: now)
            outputs.append(.makeDurable(upTo: applier.applied))
        }
    }

    /// A standby that is down must not stop its primary. Its backlog goes when it takes half of the room below the quota,
    /// or when the disk is low, unless it is too small to help. Only a later flush frees its pages, so the other half
    /// keeps the store near its quota meanwhile.
    private mutating func dropBacklogIfShort(
        _ backlogBytes: Int, beside countedBytes: Int, _ store: StoreReading
    ) {
        let quota: Int = settings.limits.quotaBytes
        let isNearQuota: Bool = quota > 0 && countedBytes + 2 * backlogBytes > quota / 10 * 9
        let isDiskNeeded: Bool = store.isSpaceLow && !hasAvailableQuorum(countingSelf: false)
        guard isNearQuota && backlogBytes > quota / 32 || isDiskNeeded && backlogBytes > 1 << 20,
            leader != nil, !isStopping, storage.space.alarmIsDue(at: now)
        else { return }
        propose(MigrationCommand(.dropBacklog).command, .raiseAlarm)
    }

    mutating func raiseNoSpaceAlarm(_ outputs: inout [MemberOutput]) {
        if !isDiskDispensable { setNoSpace(true, &outputs) }
    }

    private mutating func disarmNoSpace(_ outputs: inout [MemberOutput]) {
        if settings.disarmsNoSpace { setNoSpace(false, &outputs) }
    }

    mutating func setNoSpace(_ raised: Bool, _ outputs: inout [MemberOutput]) {
        let alarm = Alarm(member: me.rawValue, kind: .noSpace)
        guard leader != nil, !isStopping, applier.ledger.alarms.contains(alarm) != raised,
            storage.space.alarmIsDue(at: now)
        else { return }
        outputs.append(.report(raised ? .raisesNoSpace : .disarmsNoSpace))
        propose(LedgerCommand.setAlarm(alarm, raised: raised), .raiseAlarm)
    }
}
