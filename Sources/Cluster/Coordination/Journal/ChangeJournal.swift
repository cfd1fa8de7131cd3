import Automata

/// Keeps the record of who changed what, which the manual calls the change history, within its limits.
///
/// The journal is in the store, so it is written in the transaction of its changes and travels with a checkpoint. It is not
/// replicated state: each member has its own retention and its own rows, and no digest or backup includes them.
/// A row's key is the number of bytes that had been appended before it, or left free before the rows of a staged command.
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

    static let table = FamilyTable(1, of: .ledger)
    /// A reader has to go through this much of the journal's end to bring the stored index up to date.
    private static let bytesBetweenIndexes: UInt64 = 32 << 10
    private static let rowsPerRemoval: Int = 256
    /// The offsets that a staged command leaves free, for each revision that it leaves to other APIs.
    private static let bytesPerReservedRevision: UInt64 = 16 << 10

    private let retention: Retention
    private var expiry: JournalExpiry
    /// Nil until it has been read from the store.
    private var index: JournalIndex?
    /// Whether a journal that is turned off has no rows left.
    private var isRemoved: Bool = false
    /// What the latest staged command has added beyond the limit. The following transactions remove it bit by bit.
    private var stagedExcessBytes: Int64 = 0

    package init(_ retention: Retention) {
        (self.retention, expiry) = (retention, JournalExpiry(retentionMilliseconds: retention.milliseconds))
    }

    /// Another store has taken the place of the one that the journal was written to.
    package mutating func forgetStore() { (index, isRemoved) = (nil, false) }

    /// Lets the turn collect the changes of the commands that follow `revision`.
    package func begin(_ turn: inout Turn, after revision: Int64, at unixMilliseconds: Int64) {
        guard retention != .off else { return }
        turn.journalDraft = JournalDraft(
            after: revision, at: unixMilliseconds, valueAllowance: retention.bytes / 4 * 3, end: index?.end)
    }

    /// The same for a command that is prepared for `revision` while the store is at `current`.
    ///
    /// - Returns: an empty index for its rows, unless the journal is off.
    func beginStaging(_ turn: inout Turn, at revision: Int64, after current: Int64, unixMilliseconds: Int64)
        throws -> JournalIndex?
    {
        guard retention != .off else { return nil }
        let start: UInt64 =
            try (index ?? JournalIndex(from: turn.transaction)).end
            + min(UInt64(revision - 1 - current), 1 << 16) * Self.bytesPerReservedRevision
        turn.journalDraft = JournalDraft(
            after: revision - 1, at: unixMilliseconds, valueAllowance: retention.bytes / 4 * 3, end: start)
        return JournalIndex(startingAt: start, after: revision - 1)
    }

    /// Writes what the turn has collected, and removes some of what is too old or too much.
    package mutating func finish(
        _ turn: inout Turn, through revision: Int64, unixMilliseconds: Int64, at now: Instant
    )
        throws
    {
        let transaction: any OrderedTransaction = turn.transaction
        guard var draft: JournalDraft = turn.journalDraft.take() else { return try remove(in: transaction) }
        var current: JournalIndex = try index.take() ?? JournalIndex(from: transaction)
        if let staged: JournalIndex = draft.stagedRows {
            // Only reading the rows notes a gap before them.
            if current.through == revision - 1 {
                current.append(staged)
            } else {
                try current.addRows(in: transaction)
            }
            stagedExcessBytes = staged.bytes
        }
        let before: UInt64 = current.end
        if draft.writtenRows > 0 { try current.addRows(in: transaction) }
        for row in draft.finish(through: revision, isFirst: current.isEmpty) where draft.stagedRows == nil {
            try Self.table.put(row, for: Self.key(current.end), in: transaction)
            try row.withUnsafeBytes { try current.add($0, at: current.end) }
        }
        let expiry: Int64 = expiry.advance(&current, unixMilliseconds: unixMilliseconds, at: now)
        // Expiry starts a little late, so that few transactions have to trim.
        let delay: Int64 = min(retention.milliseconds / 16, 60_000)
        let hasExpired: Bool = current.start < current.last && current.oldestTime < expiry - delay
        // A restart forgets the running time that has not been stored.
        let isStoredExpiryOld: Bool = current.storedExpiry.map { $0 < expiry - delay } ?? true
        let isFull: Bool = current.bytes > retention.bytes
        if hasExpired || isFull {
            var trim = JournalTrim(current, addedBytes: Int(current.end - before), in: transaction)
            if hasExpired { try trim.removeRows(before: expiry) }
            if isFull { try trim.shrink(toBytes: Int64(retention.bytes), tolerating: stagedExcessBytes) }
            current = trim.index
        }
        if hasExpired || isFull || isStoredExpiryOld
            || current.end - current.storedEnd > Self.bytesBetweenIndexes
        {
            try current.write(to: transaction)
        }
        stagedExcessBytes = max(0, min(stagedExcessBytes, current.bytes - Int64(retention.bytes)))
        index = current
    }

    private mutating func remove(in transaction: any OrderedTransaction) throws {
        guard !isRemoved else { return }
        var count: Int = 0
        try Self.table.removeAll(in: transaction) { _, _ in
            count += 1
            return count <= Self.rowsPerRemoval
        }
        if count > 0 { try transaction.remove(MetaKey.journalIndex.bytes, in: .meta) }
        isRemoved = count <= Self.rowsPerRemoval
    }

    /// Returns the new end of the journal. If `end` is nil, it is read from the store.
    static func append(_ rows: [[UInt8]], at end: UInt64?, in transaction: any OrderedTransaction) throws
        -> UInt64
    {
        var offset: UInt64 = try end ?? JournalIndex(from: transaction).end
        for row: [UInt8] in rows {
            try table.put(row, for: key(offset), in: transaction)
            offset += UInt64(row.count + JournalIndex.rowOverheadBytes)
        }
        return offset
    }

    /// The bytes that the journal takes in the store.
    package static func size(in reader: any OrderedReader) throws -> Int {
        Int(try JournalIndex(from: reader).bytes)
    }

    static func key(_ offset: UInt64) -> [UInt8] { withUnsafeBytes(of: offset.bigEndian) { [UInt8]($0) } }

    static func offset(of key: UnsafeRawBufferPointer) throws -> UInt64 {
        guard key.count == 8, key[0] == 0 else {
            throw StoreError(.damaged, "a key of the change history is malformed")
        }
        return key.bigEndian(UInt64.self, at: 0)
    }
}
