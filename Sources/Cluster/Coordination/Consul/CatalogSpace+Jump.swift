import Automata

extension CatalogSpace: JumpingSpace {
    private static let jumpPageBytes: Int = 1 << 20

    /// Everything counts as changed at the new revision, so every blocking query returns, and with a higher index.
    ///
    /// Each key is written again, because clients rely on a key's `X-Consul-Index` being its `ModifyIndex`, and its
    /// `LockIndex` fences writes.
    mutating func onJump(_ jump: RevisionJump, in turn: inout Turn) throws {
        let revision: Int64 = turn.nextRevision
        try Self.rewrite(CatalogTable.keys, in: turn) { (row: UnsafeRawBufferPointer) in
            var key = try CatalogKey(tableValue: row)
            (key.modified, key.lockIndex) = (revision, jump.counter(after: key.lockIndex))
            return key.tableValue
        }
        var index: [UInt8] = []
        index.appendBigEndian(revision)
        try Self.rewrite(CatalogTable.places, in: turn) { _ in index }
        try CatalogTable.places.put(index, for: CatalogTable.unknownPlace, in: turn.transaction)

        var lockFloor: UInt64 = state.lockFloor
        try CatalogTable.gone.removeAll(in: turn.transaction) { _, value in
            lockFloor = max(lockFloor, try GoneKey(tableValue: value).lockIndex)
            return true
        }
        try CatalogTable.deletions.removeAll(in: turn.transaction)
        (state.goneKeys, state.goneFloor, state.lockFloor) = (0, revision, jump.counter(after: lockFloor))
        (state.keysIndex, state.sessionsIndex, state.nodesIndex) = (revision, revision, revision)
        (state.servicesIndex, state.checksIndex, state.extinctIndex) = (revision, revision, revision)
        // History does not tell of these changes, so no cached response may be checked against it.
        state.window = HistoryWindow(floor: revision, mark: revision)
        turn.requestCompaction()
        try state.write(to: turn.transaction)
    }

    /// A table cannot be written while it is visited, so this works a page at a time.
    private static func rewrite(
        _ table: FamilyTable, in turn: Turn, _ change: (UnsafeRawBufferPointer) throws -> [UInt8]
    ) throws {
        var next: [UInt8]? = []
        while let start: [UInt8] = next.take() {
            var (page, bytes): ([(key: [UInt8], value: [UInt8])], Int) = ([], 0)
            try table.visit(atOrAfter: start, in: turn.transaction) { key, value in
                guard bytes < jumpPageBytes else {
                    next = [UInt8](key)
                    return false
                }
                try turn.allowance?.spend(5 + value.count >> 10)
                page.append(([UInt8](key), try change(value)))
                bytes += key.count + value.count
                return true
            }
            for row in page { try table.put(row.value, for: row.key, in: turn.transaction) }
        }
    }
}
