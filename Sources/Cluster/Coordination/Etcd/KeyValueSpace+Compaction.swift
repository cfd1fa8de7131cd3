// Compaction in two parts. The command moves the compact revision, below which nothing can be read any more,
// on every member at the same place of the log. Each member then physically removes what can no longer be
// read at its own pace; see `CompactedRemoval`.

extension KeyValueSpace {
    func onCompact(_ target: Int64, in turn: inout Turn) throws -> KeyValueOutcome {
        if target <= turn.compactRevision { throw KeyValueRefusal.compacted }
        if target > turn.revision { throw KeyValueRefusal.futureRevision }
        try turn.compact(at: target)
        return .compacted(revision: turn.revision)
    }

    public func removeCompacted(
        at target: Int64, limit: Int, in transaction: any OrderedTransaction, removed: inout Int
    ) throws -> Bool {
        guard target > 0 else { return false }
        var progress = try CompactionProgress(from: transaction)
        if progress.target != target {
            // The events at the earlier compact revision are to be looked at again.
            if progress.next.revision >= progress.target {
                progress.next = HistoryPosition(revision: max(progress.target, 0))
            }
            progress.target = target
            progress.isFinished = false
        }
        guard !progress.isFinished else { return false }

        var removal = CompactedRemoval(transaction: transaction, target: target, limit: max(limit, 1))
        progress.isFinished = try removal.run(from: &progress.next)
        try progress.write(to: transaction)
        removed += removal.removed
        return !progress.isFinished
    }
}
