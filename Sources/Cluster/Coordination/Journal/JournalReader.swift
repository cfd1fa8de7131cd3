/// Reads the change journal in a view. A search can read all of it, so it must not run on an event loop.
package struct JournalReader {
    /// How far back the journal is complete.
    package struct Coverage: Hashable, Sendable {
        /// Nothing is missing above this revision.
        package let after: Int64
        /// The time of that revision; nil if the journal does not know it.
        package let unixMilliseconds: Int64?
        /// Whether the size limit has removed what precedes it.
        package let isCutBySize: Bool

        package func seconds(atUnixMilliseconds now: Int64) -> Int {
            Int(max(0, now - (unixMilliseconds ?? now)) / 1000)
        }
    }

    /// The coverage of one state machine.
    package struct Reach: Sendable {
        package let space: SpaceID
        package let changes: Coverage
        /// Of the previous values. Nil for etcd, which has them in its own history.
        package let values: Coverage?
    }

    /// Where a previous value is in the journal.
    struct ValuePlace {
        let row: UInt64
        let range: Range<Int>
    }

    /// A smaller gap comes from changes that the journal does not record.
    private static let leastSkippedRevisions: Int64 = 1024
    private static let longestStagingMilliseconds: Int64 = 300_000

    private let reader: any OrderedReader

    package init(_ reader: any OrderedReader) { self.reader = reader }

    /// The coverage of the changes of all these state machines.
    package func coverage(of spaces: [SpaceID]) throws -> Coverage {
        try reaches(of: spaces).map(\.changes).max { $0.after < $1.after }
            ?? Coverage(after: 0, unixMilliseconds: nil, isCutBySize: false)
    }

    package func reaches(of spaces: [SpaceID]) throws -> [Reach] {
        let (index, revision): (JournalIndex, Int64) = (
            try JournalIndex(from: reader), try LedgerReader(reader).revision()
        )
        func coverage(_ floor: JournalIndex.Floor) -> Coverage {
            index.through == revision
                ? Coverage(
                    after: floor.revision, unixMilliseconds: floor.unixMilliseconds,
                    isCutBySize: floor.isFromSizeLimit)
                : Coverage(after: revision, unixMilliseconds: nil, isCutBySize: false)
        }
        return spaces.map { (space: SpaceID) in
            let share: JournalIndex.Share = index.shares[JournalIndex.share(of: space)]
            let values: JournalIndex.Floor =
                share.values.floor.revision > share.changes.floor.revision
                ? share.values.floor : share.changes.floor
            return Reach(
                space: space, changes: coverage(share.changes.floor),
                values: space == .unmarked ? nil : coverage(values))
        }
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
    /// - Parameter onGap: receives revisions of which the journal lacks some changes, at their place in the order.
    package func visit(
        after revision: Int64, onGap: (ClosedRange<Int64>) throws -> Void = { _ in },
        _ body: (JournalEntry) throws -> Void
    ) throws {
        var covered: Int64 = revision
        try visitRows(after: revision) { (row: JournalRow, _: UInt64) in
            if row.after > covered { try onGap(covered + 1...row.after) }
            try row.visit { if $0.revision > revision { try body($0) } }
            covered = max(covered, row.through)
        }
        let current: Int64 = try LedgerReader(reader).revision()
        if current > covered { try onGap(covered + 1...current) }
    }

    /// The same for a caller that reads some of the previous values later, with `value(at:)`.
    func visitWithPlaces(after revision: Int64, _ body: (JournalEntry, ValuePlace) throws -> Void) throws {
        try visitRows(after: revision) { (row: JournalRow, offset: UInt64) in
            try row.visit {
                guard $0.revision > revision else { return }
                try body($0, ValuePlace(row: offset, range: $0.valueEnd - $0.valueBytes..<$0.valueEnd))
            }
        }
    }

    func value(at place: ValuePlace) throws -> [UInt8] {
        let value: [UInt8]? = try ChangeJournal.table.withValue(of: ChangeJournal.key(place.row), in: reader)
        {
            [UInt8](UnsafeRawBufferPointer(rebasing: $0[place.range]))
        }
        guard let value else { throw StoreError(.damaged, "a row of the change history has vanished") }
        return value
    }

    /// The revision that was current at that time; nil if the journal does not reach back so far for any state machine.
    /// It is exact for those whose coverage includes the result.
    ///
    /// The search runs backward, because a change that a member applies late can carry a later time than its successors.
    package func revision(atUnixMilliseconds time: Int64) throws -> Int64? {
        let index = try JournalIndex(from: reader)
        guard index.through == (try LedgerReader(reader).revision()) else { return nil }
        // A journal that starts with the store covers all earlier times.
        var found: Int64? = index.shares.map(\.changes.floor)
            .filter { $0.unixMilliseconds <= time || $0.revision <= 1 }.map(\.revision).max()
        guard let floor: Int64 = found else { return nil }
        var following: Int64 = 0
        _ = try walkBack { (row: JournalRow) in
            var changes: [(revision: Int64, isLater: Bool)] = []
            try row.visit { changes.append(($0.revision, $0.unixMilliseconds > time)) }
            for (revision, isLater) in changes.reversed() {
                // A staged command carries the time of its request, but took effect after this change. Skipped
                // revisions mark that place.
                if isLater, following - revision > Self.leastSkippedRevisions { found = floor }
                if !isLater { found = max(found ?? 0, revision) }
                following = revision
            }
            if row.unixMilliseconds <= time { found = max(found ?? 0, row.through) }
            return row.unixMilliseconds > time - Self.longestStagingMilliseconds && row.after > floor
        }
        return found
    }

    private func visitRows(after revision: Int64, _ body: (JournalRow, UInt64) throws -> Void) throws {
        let start: [UInt8] = try walkBack { $0.after > revision } ?? []
        try ChangeJournal.table.visit(atOrAfter: start, in: reader) { key, value in
            try body(try JournalRow(value), try ChangeJournal.offset(of: key))
            return true
        }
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
