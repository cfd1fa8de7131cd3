import Automata

/// Keeps the record of who changed what, which the manual calls the change history, within its limits.
///
/// The journal is in the store, so it is written in the transaction of its changes and travels with a checkpoint. It is not
/// replicated state: each member has its own retention and its own rows, and no digest or backup includes them.
/// A row's key is the number of bytes that precede it, so the size of the journal needs no counter.
package struct ChangeJournal: Sendable {
    package struct Retention: Hashable, Sendable {
        package let milliseconds: Int64
        package let bytes: Int

        /// Records nothing, and removes what was recorded earlier.
        package static let off = Retention(milliseconds: 0, bytes: 0)

        package init(milliseconds: Int64, bytes: Int) {
            (self.milliseconds, self.bytes) = (milliseconds, bytes)
        }
    }

    private struct Bounds: Sendable {
        var start: UInt64 = 0
        var end: UInt64 = 0
        /// At most the time of the oldest row that may expire.
        var oldestTime: Int64 = 0
    }

    static let table = FamilyTable(1, of: .ledger)
    /// For a row's key and its place in a page.
    private static let rowOverheadBytes: Int = 32
    private static let rowsPerTrim: Int = 256

    private let retention: Retention
    /// Nil until it has been read from the store.
    private var bounds: Bounds?

    package init(_ retention: Retention) { self.retention = retention }

    /// Another store has taken the place of the one that the journal was written to.
    package mutating func forgetStore() { bounds = nil }

    /// Lets the turn collect the changes of the commands that follow `revision`.
    package func begin(_ turn: inout Turn, after revision: Int64, at unixMilliseconds: Int64) {
        guard retention != .off else { return }
        turn.journalDraft = JournalDraft(
            after: revision, at: unixMilliseconds, valueAllowance: retention.bytes / 4 * 3, end: bounds?.end)
    }

    /// Writes what the turn has collected, and removes some rows that are too old or too many.
    package mutating func finish(_ turn: inout Turn, through revision: Int64, at unixMilliseconds: Int64)
        throws
    {
        var current: Bounds = try bounds ?? Self.readBounds(turn.transaction)
        current.end = turn.journalDraft?.end ?? current.end
        let rows: [[UInt8]] =
            turn.journalDraft?.finish(through: revision, isFirst: current.start == current.end) ?? []
        let added: UInt64 = rows.reduce(0) { $0 + Self.size(ofRow: $1.count) }
        let rowCount: Int = rows.count + (turn.journalDraft?.writtenRows ?? 0)
        try trim(&current, adding: added, rows: rowCount, at: unixMilliseconds, in: turn.transaction)
        current.end = try Self.append(rows, at: current.end, in: turn.transaction)
        bounds = current
    }

    /// Returns the new end of the journal. If `end` is nil, it is read from the store.
    static func append(_ rows: [[UInt8]], at end: UInt64?, in transaction: any OrderedTransaction) throws
        -> UInt64
    {
        var offset: UInt64 = try end ?? readBounds(transaction).end
        for row: [UInt8] in rows {
            try table.put(row, for: key(offset), in: transaction)
            offset += size(ofRow: row.count)
        }
        return offset
    }

    /// It starts a little beyond the time limit and ends a little below the size limit, so few transactions have to trim.
    private func trim(
        _ bounds: inout Bounds, adding added: UInt64, rows: Int, at now: Int64,
        in transaction: any OrderedTransaction
    ) throws {
        let (limit, end): (UInt64, UInt64) = (UInt64(retention.bytes), bounds.end + added)
        let expiry: Int64 = now - retention.milliseconds
        guard bounds.start < bounds.end,
            end - bounds.start > limit
                || bounds.oldestTime < expiry - min(retention.milliseconds / 16, 60_000)
        else { return }
        var removed: [UInt64] = []
        var next = Bounds(start: bounds.end, end: bounds.end, oldestTime: now)
        try Self.table.visit(atOrAfter: Self.key(bounds.start), in: transaction) { key, value in
            let (offset, time): (UInt64, Int64) = (
                try Self.offset(of: key), try JournalRow(value).unixMilliseconds
            )
            guard removed.count < Self.rowsPerTrim + 2 * rows,
                end - offset > limit - limit / 64 || time < expiry
            else {
                (next.start, next.oldestTime) = (offset, time)
                return false
            }
            removed.append(offset)
            return true
        }
        // The latest of the expired rows stays, because it tells which revision was current since then.
        if let last: UInt64 = removed.last, end - last <= limit - limit / 64 {
            next.start = removed.removeLast()
        }
        for offset in removed { try Self.table.remove(Self.key(offset), in: transaction) }
        bounds = next
    }

    /// The bytes that the journal takes in the store.
    package static func size(in reader: any OrderedReader) throws -> Int {
        let bounds: Bounds = try readBounds(reader)
        return Int(clamping: bounds.end - bounds.start)
    }

    private static func readBounds(_ reader: any OrderedReader) throws -> Bounds {
        var bounds = Bounds()
        try table.visit(in: reader) { key, _ in
            bounds.start = try offset(of: key)
            return false
        }
        bounds.end =
            try table.withLast(notAfter: key(.max), in: reader) { try offset(of: $0) + size(ofRow: $1.count) }
            ?? 0
        return bounds
    }

    private static func size(ofRow count: Int) -> UInt64 { UInt64(count + rowOverheadBytes) }

    static func key(_ offset: UInt64) -> [UInt8] { withUnsafeBytes(of: offset.bigEndian) { [UInt8]($0) } }

    private static func offset(of key: UnsafeRawBufferPointer) throws -> UInt64 {
        guard key.count == 8, key[0] == 0 else {
            throw StoreError(.damaged, "a key of the change history is malformed")
        }
        return key.bigEndian(UInt64.self, at: 0)
    }
}
