import Automata

/// Removes from the change journal what is too old or too much, in one transaction.
///
/// Space is taken from the state machine that uses the most, so each can count on an equal share and may use what the others
/// leave. It loses its oldest values while they are more than three quarters of its share, and otherwise its oldest changes.
/// The last row is never touched, because the offset of the next one follows from its size.
struct JournalTrim {
    private typealias Row = (offset: UInt64, bytes: [UInt8])

    /// Consecutive rows of about this size become one, so that what remains of them does not leave the store's pages empty.
    private static let runBytes: Int = 64 << 10

    private(set) var index: JournalIndex
    private let transaction: any OrderedTransaction
    /// How many more bytes of rows it may read.
    private var budget: Int

    /// - Parameter addedBytes: by this transaction. The work is in proportion to them.
    init(_ index: JournalIndex, addedBytes: Int, in transaction: any OrderedTransaction) {
        (self.index, self.transaction, budget) = (index, transaction, Self.runBytes + 8 * addedBytes)
    }

    mutating func removeRows(before expiry: Int64) throws {
        var rows: [Row]
        repeat {
            rows = try read(from: index.start, bytes: Self.runBytes) { $0.unixMilliseconds < expiry }
            try replace(rows, keeping: false) { _ in (dropsChange: true, dropsValue: true) }
        } while !rows.isEmpty && budget > 0
    }

    /// It goes a little below the limit, so that few transactions have to trim.
    ///
    /// - Parameter excess: further bytes above the limit that may be left to later transactions.
    mutating func shrink(toBytes limit: Int64, tolerating excess: Int64) throws {
        while index.bytes > limit - limit / 64, budget > 0 || index.bytes - excess > limit + limit / 8 {
            let shares: [JournalIndex.Share] = index.shares
            let trimmable: [Int] = shares.indices.filter {
                shares[$0].changes.bytes > 0 && shares[$0].changes.cursor < index.last
            }
            guard let victim: Int = trimmable.max(by: { shares[$0].bytes < shares[$1].bytes }) else { return }
            try shrink(victim, runBytes: min(Self.runBytes, Int(limit / 64)))
        }
    }

    private mutating func shrink(_ victim: Int, runBytes: Int) throws {
        let share: JournalIndex.Share = index.shares[victim]
        let keepsChanges: Bool =
            share.values.bytes > 3 * share.changes.bytes && share.values.cursor < index.last
        let rows: [Row] = try read(
            from: keepsChanges ? share.values.cursor : share.changes.cursor, bytes: runBytes)
        try replace(rows, keeping: true) { (space: Int) in (space == victim && !keepsChanges, space == victim)
        }
        let next: UInt64 = rows.last.map { $0.offset + 1 } ?? index.last
        index.shares[victim].values.cursor = max(next, index.shares[victim].values.cursor)
        if !keepsChanges { index.shares[victim].changes.cursor = next }
    }

    /// At least one row, if there is one before the last.
    private mutating func read(
        from start: UInt64, bytes: Int, while isWanted: (JournalRow) -> Bool = { _ in true }
    )
        throws -> [Row]
    {
        var (rows, size): ([Row], Int) = ([], 0)
        try ChangeJournal.table.visit(atOrAfter: ChangeJournal.key(start), in: transaction) { key, value in
            let offset: UInt64 = try ChangeJournal.offset(of: key)
            guard offset < index.last, rows.isEmpty || size + value.count <= bytes,
                isWanted(try JournalRow(value))
            else { return false }
            rows.append((offset, [UInt8](value)))
            size += value.count + JournalIndex.rowOverheadBytes
            return true
        }
        budget -= size
        return rows
    }

    /// Replaces consecutive rows with one that holds what remains of them.
    ///
    /// - Parameters:
    ///   - keeping: false if the rows have expired, and true if the size limit trims them.
    ///   - decide: what goes of the share with that number.
    private mutating func replace(
        _ rows: [Row], keeping: Bool, _ decide: (Int) -> (dropsChange: Bool, dropsValue: Bool)
    ) throws {
        guard let first: Row = rows.first else { return try noteFirstRow() }
        var merged = try first.bytes.withUnsafeBytes { JournalRow.Merger(after: try JournalRow($0).after) }
        var isAffected: Bool = false
        for row in rows {
            try row.bytes.withUnsafeBytes { (bytes: UnsafeRawBufferPointer) in
                let row = try JournalRow(bytes)
                merged.begin(row)
                if row.isEmpty, decide(0).dropsChange { isAffected = true }
                try row.visit { (entry: JournalEntry) in
                    let share: Int = JournalIndex.share(of: entry.space)
                    let (dropsChange, dropsValue): (Bool, Bool) = decide(share)
                    let floor = JournalIndex.Floor(
                        revision: entry.revision, unixMilliseconds: entry.unixMilliseconds,
                        isFromSizeLimit: keeping)
                    if dropsChange { raise(\.changes, of: share, to: floor) }
                    if dropsChange || dropsValue && entry.valueBytes > 0 {
                        raise(\.values, of: share, to: floor)
                        isAffected = true
                    }
                    if dropsChange {
                        merged.leaveOutChange()
                    } else {
                        merged.add(entry, withValue: !dropsValue)
                    }
                }
            }
        }
        guard isAffected else { return }
        for row in rows {
            try row.bytes.withUnsafeBytes { try index.charge(try JournalRow($0), at: row.offset, sign: -1) }
            try ChangeJournal.table.remove(ChangeJournal.key(row.offset), in: transaction)
        }
        if let row: [UInt8] = merged.finish() {
            try ChangeJournal.table.put(row, for: ChangeJournal.key(first.offset), in: transaction)
            try row.withUnsafeBytes { try index.charge(try JournalRow($0), at: first.offset, sign: 1) }
        }
        if first.offset == index.start { try noteFirstRow() }
    }

    private mutating func raise(
        _ part: WritableKeyPath<JournalIndex.Share, JournalIndex.Part>, of share: Int,
        to floor: JournalIndex.Floor
    ) {
        guard index.shares[share][keyPath: part].floor.revision < floor.revision else { return }
        index.shares[share][keyPath: part].floor = floor
    }

    private mutating func noteFirstRow() throws {
        try ChangeJournal.table.visit(atOrAfter: ChangeJournal.key(index.start), in: transaction) {
            key, value in
            (index.start, index.oldestTime) = (
                try ChangeJournal.offset(of: key), try JournalRow(value).unixMilliseconds
            )
            return false
        }
    }
}
