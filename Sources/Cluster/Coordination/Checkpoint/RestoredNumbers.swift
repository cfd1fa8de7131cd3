import Automata
import ProtobufWire

/// Checks the counters and durations in a store that was filled from a file.
///
/// A backup holds raw rows, and its checksums only show that it is unchanged since it was written. Commands
/// increment these numbers and convert their units without a check, so one near the end of its range would
/// crash every member of the restored cluster. Each state machine checks its own rows in
/// `Space.checkRestored`.
public struct RestoredNumbers {
    /// Above the highest revision that an import with `--bump-revision` can produce, and far from overflow.
    static let counterLimit: UInt64 = 3 << 61
    static let secondsLimit = UInt64(Ledger.longestLeaseSeconds)

    let reader: any OrderedReader

    /// Throws `CheckpointError` for a number out of range, and `StoreError` for a row that cannot be decoded.
    func checkAll() throws {
        try check("compacted revision", LedgerState.compactRevision(in: reader))
        try visit(.history) { key, _ in try check("revision", HistoryPosition(historyKey: key).revision) }
        try check("term", JumpRecord(from: reader).termBase)
        guard try SkippedRevisions(from: reader).areValid(upTo: LedgerReader(reader).revision()) else {
            throw CheckpointError(.damaged, "a backup whose list of skipped revisions is invalid")
        }
        try checkLeases()
        for family in Ledger.families { try family.checkRestored(self) }
    }

    private func checkLeases() throws {
        try visit(.lease) { key, value in
            guard value.count == 8 else {
                throw StoreError(.damaged, "a lease's TTL is not stored as 8 bytes")
            }
            let unitsPerSecond: UInt64 = try LeaseID(tableKey: key).space == .unmarked ? 1 : 1_000_000_000
            try check(
                "lease TTL", value.bigEndian(UInt64.self, at: 0), limit: Self.secondsLimit * unitsPerSecond)
        }
    }

    func check<Number: FixedWidthInteger>(
        _ name: String, _ numbers: Number..., limit: UInt64 = counterLimit
    ) throws {
        for number in numbers where number.magnitude > limit {
            throw CheckpointError(.damaged, "a backup whose \(name) \(number) exceeds the limit of \(limit)")
        }
    }

    func visit(
        _ table: StoreTable, _ body: (UnsafeRawBufferPointer, UnsafeRawBufferPointer) throws -> Void
    ) throws {
        let cursor = try reader.cursor(in: table)
        var isOnRow = try cursor.seekToFirst()
        while isOnRow {
            try body(cursor.key, cursor.value)
            isOnRow = try cursor.next()
        }
    }

    func visit<Record: CodedMessage>(_ table: FamilyTable, _ body: (Record) throws -> Void) throws {
        try table.visit(in: reader) { _, value in
            try body(Record(stored: value))
            return true
        }
    }
}
