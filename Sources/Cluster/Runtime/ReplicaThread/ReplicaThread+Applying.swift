import Automata
import Coordination
import Member
import Paxos
import Replica

// Lets the member write to the store, and tells everybody of what is applied.
extension ReplicaThread {
    /// What ranges and deletions of a batch may cost on the replica thread; see `WorkAllowance`.
    static let unitsHere = 5_000
    /// A batch of this many entries goes to the apply thread, so that a second core shares a heavy load. A smaller one
    /// takes less time than the two handovers.
    private static let entriesForApplyThread: Int = 32

    /// Writes one batch, or removes a little of what was compacted, or both; see `CompactionPace`.
    func writeNext() throws {
        replaceQuotasIfDue()
        do {
            if member.glance.isBatchDue {
                if member.glance.hasCompactionLeft, let units: Int = compactionPace.overdueStep {
                    try removeCompacted(units)
                }
                try applyNext()
            } else if member.glance.isCompactionDue {
                try removeCompacted(CompactionPace.usualStep)
            }
        } catch let error as StoreError where error.code == .full || hasSyncFailed {
            endReplayBatch()
            onStoreFull(error)
        }
    }

    private func removeCompacted(_ units: Int) throws {
        let step = try instruments.storage.write(to: store.store) {
            try member.nextCompaction(in: $0, limit: units)
        }
        compactionPace.noteStep(of: units)
        instruments.compactedKeys.add(step.removed)
        tell(.compacted(step))
    }

    private func applyNext() throws {
        let begun = MonotonicClock.now()
        replayMarker?.record(from: member.applier.applied.next, through: member.glance.chosen)
        member.recording.unixMilliseconds = WallClock.unixMilliseconds
        member.recording.now = begun
        guard member.applier.queuedEntries < ReplicaThread.entriesForApplyThread else {
            return handOverBatch()
        }
        let batch: AppliedBatch
        do {
            let allowance = WorkAllowance(units: ReplicaThread.unitsHere)
            batch = try instruments.storage.write(to: store.store) {
                try member.nextBatch(in: $0, within: allowance)
            }
        } catch is WorkAllowance.Spent {
            return handOverBatch()
        }
        readClock()
        onApplied(batch, took: now.since(begun))
    }

    private func handOverBatch() {
        tell(.batchLeft)
        applyThread.apply(member.applier)
    }

    /// The batch that was too large for this thread is applied, or was not and is tried again.
    func onBatchApplied(_ result: Result<AppliedBatch, any Error>, _ took: TimeSpan) throws {
        do {
            onApplied(try result.get(), took: took)
        } catch let error as StoreError where error.code == .full || hasSyncFailed {
            endReplayBatch()
            tell(.batchReturned)
            onStoreFull(error)
        }
    }

    /// What any thread may read is renewed, and watchers are told, before anybody is answered.
    private func onApplied(_ batch: AppliedBatch, took: TimeSpan) {
        instruments.storeCommit.record(took)
        instruments.entriesApplied.add(batch.entries)
        if TimeSpan.milliseconds(100) < took { instruments.slowApplies.add(1) }
        instruments.count(batch)
        compactionPace.noteApplied(
            changes: batch.consequences.changes.count, hasCompactionLeft: member.glance.hasCompactionLeft)
        if let commands: AppliedCommands = batch.appliedCommands { options.archive?(commands) }
        if !batch.consequences.incidents.isEmpty, member.glance.isLeading {
            say(batch.consequences.incidents)
        }
        hold { tell(.applied(batch)) }
        publishState()
        publishEvents(batch)
        carryOutAll()
        endReplayBatch()
    }

    private func endReplayBatch() {
        guard let marker = replayMarker else { return }
        if member.applier.applied < marker.lastSlot { marker.clear() } else { replayMarker = nil }
    }

    func publishState() {
        let glance = member.glance
        board.update { $0.member = glance }
    }

    private func publishEvents(_ batch: AppliedBatch) {
        instruments.tallies.note(batch.consequences.changes)
        if batch.consequences.hasLoadedSnapshot { countTallies() }
        let revision = member.glance.revision
        guard revision != batch.revisionBefore else { return }
        if batch.consequences.omitsChanges {
            instruments.stagedCommands.add(1)
            countTallies()
        }
        let applied = AppliedEvents(batch.consequences, after: batch.revisionBefore, through: revision)
        feed.publish(applied, bytes: feed.isWatched ? applied.events.reduce(0) { $0 + $1.byteCount } : 0)
    }
}
