extension CatalogSpace {
    /// Deletes every key that begins with the prefix. It has the effect of the same operation in a transaction, but
    /// cannot be refused, and therefore needs no draft of the whole tree.
    ///
    /// It writes one table after the other, because the store inserts ascending keys without a search.
    mutating func deleteTree(_ prefix: [UInt8], in turn: inout Turn) throws {
        var tombstones: TombstoneWriter = TombstoneWriter(in: turn)
        let (transaction, revision): (any OrderedTransaction, Int64) = (turn.transaction, turn.nextRevision)
        // A name is the key as history and the journal have it.
        var deleted: [(name: [UInt8], lockIndex: UInt64)] = []
        var held: [[UInt8]] = []
        try CatalogTable.keys.removeAll(beginningWith: prefix, in: transaction) { key, value in
            try turn.allowance?.spend(2)
            try turn.allowance?.spend(bytes: value.count)
            let (row, name): (KeyRow, [UInt8]) = (try KeyRow(value), Self.historyName(of: key))
            turn.journalDraft?.add(.delete, name, of: .catalog, at: revision, previous: .value(value))
            if let session: UniqueID = row.session { held.append(session.tableKey + key) }
            deleted.append((name, row.lockIndex))
        }
        guard !deleted.isEmpty else { return }
        for row: [UInt8] in held { try CatalogTable.held.remove(row, in: transaction) }
        turn.expect(changes: deleted.count)
        var buffer: [UInt8] = []
        for (name, _) in deleted {
            try record(Change(.delete, name, of: .catalog), using: &buffer, in: &turn)
        }
        for (name, lockIndex) in deleted {
            try tombstones.add([UInt8](name.dropFirst()), lockIndex: lockIndex, &state)
        }
        try tombstones.finish()
        state.keysIndex = revision
        try state.write(to: transaction)
    }

    private static func historyName(of key: UnsafeRawBufferPointer) -> [UInt8] {
        [UInt8](unsafeUninitializedCapacity: 1 + key.count) { bytes, count in
            bytes[0] = CatalogKind.key.rawValue
            UnsafeMutableRawBufferPointer(rebasing: UnsafeMutableRawBufferPointer(bytes)[1...])
                .copyMemory(from: key)
            count = 1 + key.count
        }
    }
}
