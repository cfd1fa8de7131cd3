// The deletion of all keys below a prefix, as a command by itself. It cannot be refused, and therefore needs no draft.
// Both forms write one table after the other, because the store inserts ascending keys without a search.
extension CatalogSpace {
    /// A name is the key as history and the journal have it.
    private typealias DeletedKey = (name: [UInt8], lockIndex: UInt64)

    /// Has the effect of the same operation in a transaction.
    mutating func deleteTree(_ prefix: [UInt8], in turn: inout Turn) throws {
        var tombstones = TombstoneWriter(in: turn)
        guard let deleted: [DeletedKey] = try removeKeys(below: prefix, listingAll: true, in: &turn) else {
            return
        }
        turn.expect(changes: deleted.count)
        var buffer: [UInt8] = []
        for (name, _) in deleted {
            try record(Change(.delete, name, of: .catalog), using: &buffer, in: &turn)
        }
        try finishDeletion(of: deleted, with: &tombstones, in: turn)
    }

    /// The floor takes the place of tombstones. Only a key that has been locked gets one, which keeps its `lockIndex`.
    mutating func apply(_ deletion: BulkTreeDeletion, in turn: inout Turn) throws {
        var tombstones = TombstoneWriter(in: turn)
        guard let locks: [DeletedKey] = try removeKeys(below: deletion.prefix, listingAll: false, in: &turn)
        else { return }
        var buffer: [UInt8] = []
        try record(deletion.change, using: &buffer, in: &turn)
        state.goneFloor = turn.nextRevision
        try finishDeletion(of: locks, with: &tombstones, in: turn)
    }

    /// Removes the keys and adds them to the change journal. Returns nil if there is none.
    ///
    /// - Parameter listingAll: false to return only the keys whose `lockIndex` is above that of a new key.
    private func removeKeys(below prefix: [UInt8], listingAll: Bool, in turn: inout Turn) throws
        -> [DeletedKey]?
    {
        let (transaction, revision): (any OrderedTransaction, Int64) = (turn.transaction, turn.nextRevision)
        var (listed, held): ([DeletedKey], [[UInt8]]) = ([], [])
        var name: [UInt8] = [CatalogKind.key.rawValue]
        var (rest, hasKeys): ([UInt8]?, Bool) = (prefix, false)
        while let start: [UInt8] = rest.take() {
            try CatalogTable.keys.removeAll(beginningWith: prefix, from: start, in: transaction) {
                key, value in
                guard turn.journalDraft?.hasFullRows != true else {
                    rest = [UInt8](key)
                    return false
                }
                try turn.allowance?.spend(2)
                try turn.allowance?.spend(bytes: value.count)
                let row = try KeyRow(value)
                name.replaceSubrange(1..., with: key)
                turn.journalDraft?.add(.delete, name, of: .catalog, at: revision, previous: .value(value))
                if let session: UniqueID = row.session { held.append(session.tableKey + key) }
                if listingAll || row.lockIndex > state.lockFloor { listed.append((name, row.lockIndex)) }
                hasKeys = true
                return true
            }
            if rest != nil { try turn.journalDraft?.writeFullRows(in: transaction) }
        }
        for row: [UInt8] in held { try CatalogTable.held.remove(row, in: transaction) }
        return hasKeys ? listed : nil
    }

    private mutating func finishDeletion(
        of deleted: [DeletedKey], with tombstones: inout TombstoneWriter, in turn: Turn
    ) throws {
        for (name, lockIndex) in deleted {
            try tombstones.add([UInt8](name.dropFirst()), lockIndex: lockIndex, &state)
        }
        try tombstones.finish()
        state.keysIndex = turn.nextRevision
        try state.write(to: turn.transaction)
    }
}
