// The tree's part of history is for watchers that are behind, and is given up by itself once it is old (see
// `HistoryWindow`): no client of the tree reads its past.
extension TreeSpace {
    public func removeCompacted(
        at revision: Int64, limit: Int, in transaction: any OrderedTransaction, removed: inout Int
    ) throws -> Bool {
        try HistoryWindow.removePassed(
            of: .tree, before: try TreeSpace.compactRevision(in: transaction), progress: TreeTable.progress,
            limit: limit, in: transaction, removed: &removed)
    }
}
