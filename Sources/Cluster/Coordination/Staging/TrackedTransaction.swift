/// Forwards to a transaction, and notes whose rows it writes.
///
/// Conflicts are found by rows and not by commands, because a command of one API may write those of another.
package final class TrackedTransaction: PublishingTransaction {
    private let base: any OrderedTransaction
    private let account: SpaceID
    /// Whether it has written a row that a command of the account may read. The caller resets it.
    package var hasWrittenInputs: Bool = false
    /// Whether it has written a row that does not belong to the account alone.
    private(set) var hasWrittenOutside: Bool = false

    package init(_ base: any OrderedTransaction, account: SpaceID) {
        (self.base, self.account) = (base, account)
    }

    /// Commands only append to the history, the change journal and a standby's backlog, so those cannot conflict.
    private func note(_ key: UnsafeRawBufferPointer, in table: StoreTable) {
        guard let first: UInt8 = key.first else { return }
        let owner: SpaceID?
        switch table {
        case .history: return
        case .family where ChangeJournal.table.has(key): return
        case .meta where first == MetaKey.standby.rawValue || first == MetaKey.standbyEntry.rawValue: return
        case .family: owner = StorageUsage.account(of: SpaceID(rawValue: first))
        case .meta, .index, .lease, .attachment: owner = StorageUsage.account(ofKey: key, in: table)
        }
        if owner == account || owner == nil { hasWrittenInputs = true }
        if owner != account { hasWrittenOutside = true }
    }

    package func put(_ value: UnsafeRawBufferPointer, for key: UnsafeRawBufferPointer, in table: StoreTable)
        throws
    {
        note(key, in: table)
        try base.put(value, for: key, in: table)
    }

    package func append(
        _ value: UnsafeRawBufferPointer, for key: UnsafeRawBufferPointer, in table: StoreTable
    ) throws {
        note(key, in: table)
        try base.append(value, for: key, in: table)
    }

    package func remove(_ key: UnsafeRawBufferPointer, in table: StoreTable) throws -> Bool {
        guard try base.remove(key, in: table) else { return false }
        note(key, in: table)
        return true
    }

    package func removeRows(
        beginningWith prefix: [UInt8], from start: [UInt8], in table: StoreTable,
        while shouldRemove: (_ key: UnsafeRawBufferPointer, _ value: UnsafeRawBufferPointer) throws -> Bool
    ) throws {
        try base.removeRows(beginningWith: prefix, from: start, in: table) { key, value in
            note(key, in: table)
            return try shouldRemove(key, value)
        }
    }

    package func publish(_ writes: any StagedWrites) -> Bool {
        (base as? any PublishingTransaction)?.publish(writes) ?? false
    }

    package func cursor(in table: StoreTable) throws -> any OrderedCursor { try base.cursor(in: table) }

    package func sharedCursor(in table: StoreTable) throws -> any OrderedCursor {
        try base.sharedCursor(in: table)
    }

    package func value(of key: UnsafeRawBufferPointer, in table: StoreTable) throws -> UnsafeRawBufferPointer?
    {
        try base.value(of: key, in: table)
    }
}
