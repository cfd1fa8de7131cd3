/// Reads the change journal in a view. A search can read all of it, so it must not run on an event loop.
package struct JournalReader {
    /// The latest part of the journal that has no gap.
    package struct Coverage: Hashable, Sendable {
        /// Every change above this revision is in the journal.
        package let after: Int64
        /// When the first row of that part was written; nil if there is none.
        package let unixMilliseconds: Int64?
    }

    private let reader: any OrderedReader

    package init(_ reader: any OrderedReader) { self.reader = reader }

    /// - Parameter revision: the search ends as soon as it is known to be covered.
    package func coverage(downTo revision: Int64 = 0) throws -> Coverage {
        var coverage = Coverage(after: try LedgerReader(reader).revision(), unixMilliseconds: nil)
        _ = try walkBack { (row: JournalRow) in
            guard row.through == coverage.after else { return false }
            coverage = Coverage(after: row.after, unixMilliseconds: row.unixMilliseconds)
            return coverage.after > revision
        }
        return coverage
    }

    /// Calls `body` for each change below the revision, newest first, until it returns false.
    package func visitNewestFirst(before revision: Int64 = .max, _ body: (JournalEntry) throws -> Bool) throws
    {
        var entries: [JournalEntry] = []
        _ = try walkBack { (row: JournalRow) in
            guard row.after < revision else { return true }
            entries.removeAll(keepingCapacity: true)
            try row.visit { if $0.revision < revision { entries.append($0) } }
            return try entries.reversed().allSatisfy(body)
        }
    }

    /// Calls `body` for each change above the revision, oldest first.
    ///
    /// - Parameter onGap: receives the revisions that the journal lacks, at their place in the order.
    package func visit(
        after revision: Int64, onGap: (ClosedRange<Int64>) throws -> Void = { _ in },
        _ body: (JournalEntry) throws -> Void
    ) throws {
        let start: [UInt8] = try walkBack { $0.after > revision || $0.through > revision } ?? []
        var covered: Int64 = revision
        try ChangeJournal.table.visit(atOrAfter: start, in: reader) { _, value in
            let row = try JournalRow(value)
            guard row.through > revision else { return true }
            if row.after > covered { try onGap(covered + 1...row.after) }
            try row.visit { if $0.revision > revision { try body($0) } }
            covered = row.through
            return true
        }
        let current: Int64 = try LedgerReader(reader).revision()
        if current > covered { try onGap(covered + 1...current) }
    }

    /// The revision that was current at that time; nil if the journal does not reach back so far.
    ///
    /// The search runs backward, because a change that a member applies late can carry a later time than its successors.
    package func revision(atUnixMilliseconds time: Int64) throws -> Int64? {
        var start: Int64 = try LedgerReader(reader).revision()
        var found: Int64?
        _ = try walkBack { (row: JournalRow) in
            guard row.through == start else { return false }
            start = row.after
            try row.visit { if $0.unixMilliseconds <= time { found = $0.revision } }
            if row.unixMilliseconds <= time { found = row.through }
            return found == nil
        }
        // A journal that starts with the store covers all earlier times.
        return found ?? (start <= 1 ? 1 : nil)
    }

    /// Returns the key of the row at which `body` ended the walk.
    private func walkBack(_ body: (JournalRow) throws -> Bool) throws -> [UInt8]? {
        let cursor: any OrderedCursor = try reader.cursor(in: .family)
        var hasRow: Bool = try cursor.seek(before: [SpaceID.ledger.rawValue + 1])
        while hasRow, ChangeJournal.table.has(cursor.key) {
            guard try body(try JournalRow(cursor.value)) else { return [UInt8](cursor.key.suffix(8)) }
            hasRow = try cursor.previous()
        }
        return nil
    }
}
