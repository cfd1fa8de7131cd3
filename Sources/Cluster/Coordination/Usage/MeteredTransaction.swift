/// Forwards to a transaction and adds up how its writes change the `StorageUsage` of each API.
///
/// The state machines do not report their sizes, so a new table or API is measured without further code.
package final class MeteredTransaction: OrderedTransaction {
    private let base: any OrderedTransaction
    package private(set) var change: StorageUsage

    package init(_ base: any OrderedTransaction, prefixes: [PrefixQuota] = []) {
        self.base = base
        change = StorageUsage(prefixes: prefixes)
    }

    package func value(of key: UnsafeRawBufferPointer, in table: StoreTable) throws -> UnsafeRawBufferPointer?
    {
        try base.value(of: key, in: table)
    }

    package func cursor(in table: StoreTable) throws -> any OrderedCursor { try base.cursor(in: table) }

    package func sharedCursor(in table: StoreTable) throws -> any OrderedCursor {
        try base.sharedCursor(in: table)
    }

    package func put(_ value: UnsafeRawBufferPointer, for key: UnsafeRawBufferPointer, in table: StoreTable)
        throws
    {
        // An index key contains its revision and is never overwritten, so an etcd put needs no lookup.
        if table != .index { try subtractRow(key, in: table) }
        try base.put(value, for: key, in: table)
        change.addRows(1, key: key, value: value, in: table)
    }

    package func append(
        _ value: UnsafeRawBufferPointer, for key: UnsafeRawBufferPointer, in table: StoreTable
    ) throws {
        try base.append(value, for: key, in: table)
        change.addRows(1, key: key, value: value, in: table)
    }

    package func remove(_ key: UnsafeRawBufferPointer, in table: StoreTable) throws -> Bool {
        try subtractRow(key, in: table)
        return try base.remove(key, in: table)
    }

    package func removeRows(
        beginningWith prefix: [UInt8], from start: [UInt8], in table: StoreTable,
        while shouldRemove: (_ key: UnsafeRawBufferPointer, _ value: UnsafeRawBufferPointer) throws -> Bool
    ) throws {
        let isOneAccount: Bool = change.countsAlike(rowsBeginningWith: prefix, in: table)
        var (rows, bytes): (Int, Int) = (0, 0)
        try base.removeRows(beginningWith: prefix, from: start, in: table) { key, value in
            guard try shouldRemove(key, value) else { return false }
            if isOneAccount {
                (rows, bytes) = (rows + 1, bytes + key.count + value.count)
            } else {
                change.addRows(-1, key: key, value: value, in: table)
            }
            return true
        }
        if rows > 0 { change.subtract(rows: rows, of: bytes, beginningWith: prefix) }
    }

    private func subtractRow(_ key: UnsafeRawBufferPointer, in table: StoreTable) throws {
        guard !key.isEmpty, StorageUsage.account(ofKey: key, in: table) != nil,
            let value = try base.value(of: key, in: table)
        else { return }
        change.addRows(-1, key: key, value: value, in: table)
    }
}

extension MeteredTransaction: StagingTransaction, PublishingTransaction {
    private struct MeteredWrites: StagedWrites {
        let writes: (any StagedWrites)?
        let change: StorageUsage
    }

    package func finish() -> any StagedWrites {
        MeteredWrites(writes: (base as? any StagingTransaction)?.finish(), change: change)
    }

    package func publish(_ staged: any StagedWrites) -> Bool {
        guard let staged = staged as? MeteredWrites, let writes: any StagedWrites = staged.writes,
            staged.change.hasPrefixes(of: change),
            (base as? any PublishingTransaction)?.publish(writes) == true
        else { return false }
        change.add(staged.change)
        return true
    }
}
