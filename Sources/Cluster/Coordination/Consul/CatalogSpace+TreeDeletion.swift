extension CatalogSpace {
    private struct DeletedKey {
        let key: [UInt8]
        /// The key as history and the journal name it.
        let change: [UInt8]
        let lockIndex: UInt64
        let session: UniqueID?
    }

    /// A write invalidates the cursor, so this many keys are read before they are removed.
    private static let keysPerRead: Int = 1024

    /// Deletes every key that begins with the prefix. It has the effect of the same operation in a transaction, but
    /// cannot be refused, and therefore needs no draft of the whole tree.
    mutating func deleteTree(_ prefix: [UInt8], in turn: inout Turn) throws {
        var tombstones: TombstoneWriter = TombstoneWriter(in: turn)
        var keys: [DeletedKey] = try journalKeys(from: prefix, below: prefix, in: &turn)
        guard !keys.isEmpty else { return }
        var buffer: [UInt8] = []
        while let last: DeletedKey = keys.last {
            for deleted: DeletedKey in keys {
                try CatalogTable.keys.remove(deleted.key, in: turn.transaction)
            }
            for deleted: DeletedKey in keys {
                if let session: UniqueID = deleted.session {
                    try CatalogTable.held.remove(session.tableKey + deleted.key, in: turn.transaction)
                }
                try tombstones.add(deleted.key, lockIndex: deleted.lockIndex, &state)
                try record(Change(.delete, deleted.change, of: .catalog), using: &buffer, in: &turn)
            }
            keys = try journalKeys(from: last.key + [0], below: prefix, in: &turn)
        }
        try tombstones.finish()
        state.keysIndex = turn.nextRevision
        try state.write(to: turn.transaction)
    }

    /// Reads the next keys of the tree, and adds their deletions to the journal.
    private func journalKeys(from start: [UInt8], below prefix: [UInt8], in turn: inout Turn) throws
        -> [DeletedKey]
    {
        var keys: [DeletedKey] = []
        let (reader, revision): (any OrderedReader, Int64) = (turn.transaction, turn.nextRevision)
        try CatalogTable.keys.visit(atOrAfter: start, keysBeginningWith: prefix, in: reader) { key, value in
            try turn.allowance?.spend(2)
            try turn.allowance?.spend(bytes: value.count)
            let row: KeyRow = try KeyRow(value)
            let change: [UInt8] = [UInt8](unsafeUninitializedCapacity: 1 + key.count) { bytes, count in
                bytes[0] = CatalogKind.key.rawValue
                UnsafeMutableRawBufferPointer(rebasing: UnsafeMutableRawBufferPointer(bytes)[1...])
                    .copyMemory(from: key)
                count = 1 + key.count
            }
            turn.journalDraft?.add(.delete, change, of: .catalog, at: revision, previous: .value(value))
            keys.append(
                DeletedKey(key: [UInt8](key), change: change, lockIndex: row.lockIndex, session: row.session))
            return keys.count < Self.keysPerRead
        }
        return keys
    }
}
