import Automata

/// Collects the journal rows of one transaction. `ChangeJournal` writes them when its commands have been applied.
package struct JournalDraft: Sendable {
    private static let rowBytes: Int = 64 << 10
    private static let rowsPerWrite: Int = 4

    private let unixMilliseconds: Int64
    private var finished: [[UInt8]] = []
    /// Empty until the first change.
    private var row: [UInt8] = []
    private var after: Int64
    private var lastRevision: Int64
    private var origin: [UInt8] = []
    private var isOriginWritten: Bool = false
    /// How many more bytes of previous values the transaction may keep.
    private var valueAllowance: Int
    /// The offset of the journal's next row; nil if only the store knows it.
    private(set) var end: UInt64?
    private(set) var writtenRows: Int = 0
    /// The index of the rows that a staged command has brought along. The transaction has no others then.
    var stagedRows: JournalIndex?

    init(after revision: Int64, at unixMilliseconds: Int64, valueAllowance: Int, end: UInt64?) {
        self.end = end
        (after, lastRevision) = (revision, revision)
        (self.unixMilliseconds, self.valueAllowance) = (unixMilliseconds, valueAllowance)
    }

    /// The next command begins.
    package mutating func begin(origin encoded: UnsafeRawBufferPointer?) {
        guard let encoded else {
            return withUnsafeBytes(of: unixMilliseconds.bigEndian) { begin(origin: $0) }
        }
        guard !origin.withUnsafeBytes({ compareBytes($0, encoded) == 0 }) else { return }
        origin.removeAll(keepingCapacity: true)
        origin.append(contentsOf: encoded)
        isOriginWritten = false
    }

    mutating func add(
        _ kind: Change.Kind, _ key: [UInt8], of space: SpaceID, at revision: Int64,
        previous: JournalEntry.Previous
    ) {
        if row.count >= Self.rowBytes {
            finishRow(through: revision == lastRevision ? revision : revision - 1)
        }
        if row.isEmpty { beginRow() }
        lastRevision = revision
        var flags: JournalRow.Flags = kind == .delete ? .isDeletion : []
        if !isOriginWritten { flags.insert(.hasOrigin) }
        var kept: UnsafeRawBufferPointer?
        switch previous {
        case .absent: break
        case .value(let value) where value.count <= valueAllowance:
            flags.insert(.hasPrevious)
            valueAllowance -= value.count
            kept = value
        case .value, .notKept: flags.insert(.omitsPrevious)
        }
        row.append(flags.rawValue)
        row.append(space.rawValue)
        row.appendNumber(UInt64(revision - after))
        if !isOriginWritten { row.appendString(origin) }
        isOriginWritten = true
        row.appendString(key)
        guard let kept else { return }
        row.appendNumber(UInt64(kept.count))
        row.append(contentsOf: kept)
    }

    /// Annotates the change that was added last.
    mutating func annotate(_ number: UInt64) {
        JournalRow.append(annotation: withUnsafeBytes(of: number.bigEndian) { [UInt8]($0) }, to: &row)
    }

    /// Whether a command that changes many keys should call `writeFullRows`, so that their values are not held twice.
    var hasFullRows: Bool { finished.count >= Self.rowsPerWrite }

    mutating func writeFullRows(in transaction: any OrderedTransaction) throws {
        end = try ChangeJournal.append(finished, at: end, in: transaction)
        writtenRows += finished.count
        finished.removeAll(keepingCapacity: true)
    }

    mutating func writeAllRows(through revision: Int64, in transaction: any OrderedTransaction) throws {
        finished = finish(through: revision, isFirst: false)
        try writeFullRows(in: transaction)
    }

    /// Whether the journal has not grown into the offsets of these staged rows.
    func isFollowed(by staged: JournalIndex?) -> Bool {
        guard let staged, let end else { return false }
        return end <= staged.start
    }

    /// There is at least one row if the revision has advanced, so that the journal has no gap. An empty journal gets one
    /// in any case, which tells since when the revision has been current.
    mutating func finish(through revision: Int64, isFirst: Bool) -> [[UInt8]] {
        if revision > after || !row.isEmpty || isFirst {
            if row.isEmpty { beginRow() }
            finishRow(through: revision)
        }
        return finished
    }

    private mutating func beginRow() {
        row.reserveCapacity(finished.isEmpty && writtenRows == 0 ? 256 : Self.rowBytes + 1024)
        withUnsafeBytes(of: (after.bigEndian, Int64(0), unixMilliseconds.bigEndian)) {
            row.append(contentsOf: $0)
        }
        isOriginWritten = false
    }

    private mutating func finishRow(through revision: Int64) {
        row.withUnsafeMutableBytes { $0.storeBytes(of: revision.bigEndian, toByteOffset: 8, as: Int64.self) }
        finished.append(exchange(&row, with: []))
        after = revision
    }
}

extension Turn {
    /// Adds a change of the current command to the journal, without the key's previous value.
    mutating func journal(_ kind: Change.Kind, _ key: [UInt8], of space: SpaceID) {
        let revision: Int64 = nextRevision
        journalDraft?.add(kind, key, of: space, at: revision, previous: .notKept)
    }

    /// Adds a change to the journal, with the row that it is about to replace. Call it before that row is written.
    mutating func journal(
        _ kind: Change.Kind, _ key: [UInt8], of space: SpaceID, replacing row: @autoclosure () -> [UInt8]?,
        in table: FamilyTable
    ) throws {
        guard journalDraft != nil else { return }
        let revision: Int64 = nextRevision
        let reader: any OrderedReader = transaction
        if let row: [UInt8] = row() {
            let wasStored: Void? = try table.withValue(of: row, in: reader) {
                (value: UnsafeRawBufferPointer) -> Void in
                try allowance?.spend(bytes: value.count)
                journalDraft?.add(kind, key, of: space, at: revision, previous: .value(value))
            }
            if wasStored != nil { return }
        }
        journalDraft?.add(kind, key, of: space, at: revision, previous: .absent)
    }
}
