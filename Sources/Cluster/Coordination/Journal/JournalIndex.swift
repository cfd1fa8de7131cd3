import Automata

/// How much of the change journal each state machine uses, and how far back its changes are complete.
///
/// The index is stored only from time to time. Loading it adds the rows that were appended since. If the stored index does not
/// fit the rows, because a release without it has trimmed them, it is computed from all rows.
struct JournalIndex: Sendable {
    /// A revision after which nothing is missing, and its time.
    struct Floor: Sendable {
        var revision: Int64 = 0
        var unixMilliseconds: Int64 = 0
        /// Whether the size limit has set it.
        var isFromSizeLimit: Bool = false
    }

    /// One of the two parts of a state machine's share: who changed what and when, or the previous values.
    struct Part: Sendable {
        var bytes: Int64 = 0
        /// No row before this offset holds anything of it.
        var cursor: UInt64 = 0
        var floor = Floor()
    }

    struct Share: Sendable {
        var changes = Part()
        var values = Part()

        var bytes: Int64 { changes.bytes + values.bytes }
    }

    /// For a row's key and its place in a page.
    static let rowOverheadBytes: Int = 32
    private static let shareCount: Int = 8

    /// By the raw value of the `SpaceID`. Rows without a change are charged to that of the ledger.
    var shares = [Share](repeating: Share(), count: JournalIndex.shareCount)
    /// The offsets of the first row, of the last one and of the next one.
    var start: UInt64 = 0
    private(set) var last: UInt64 = 0
    private(set) var end: UInt64 = 0
    /// The revision at the end of the last row; 0 without a row.
    private(set) var through: Int64 = 0
    /// The time of the first row.
    var oldestTime: Int64 = 0
    /// The time before which rows have expired. See `JournalExpiry`. It is nil until it has been stored or computed.
    var expiry: Int64?
    /// The `expiry` of the index in the store.
    private(set) var storedExpiry: Int64?
    /// The `end` of the index in the store.
    private(set) var storedEnd: UInt64 = 0

    init(from reader: any OrderedReader) throws {
        var (first, firstTime): (UInt64?, Int64) = (nil, 0)
        try ChangeJournal.table.visit(in: reader) { key, value in
            (first, firstTime) = (try ChangeJournal.offset(of: key), try JournalRow(value).unixMilliseconds)
            return false
        }
        guard let first else { return }
        (start, end) = (first, first)
        if let stored: JournalIndex = try Self.stored(in: reader), stored.start == first,
            try stored.fitsLastRow(in: reader)
        {
            self = stored
            oldestTime = firstTime
            // Release 0.5 stored the time of the first row in place of the expiry, which is stored below that time.
            if expiry == firstTime { expiry = nil }
        }
        try addRows(in: reader)
    }

    private init() {}

    /// For the rows of a staged command alone, which begin at `offset` and follow `revision`.
    init(startingAt offset: UInt64, after revision: Int64) {
        (start, end, through) = (offset, offset, revision)
    }

    /// Adds such rows without reading them.
    mutating func append(_ staged: JournalIndex) {
        func add(_ added: Part, to part: inout Part) {
            if part.bytes == 0, added.bytes > 0 { part.cursor = added.cursor }
            part.bytes += added.bytes
        }
        for index: Int in shares.indices {
            add(staged.shares[index].changes, to: &shares[index].changes)
            add(staged.shares[index].values, to: &shares[index].values)
        }
        (last, end, through) = (staged.last, staged.end, staged.through)
    }

    var bytes: Int64 { shares.reduce(0) { $0 + $1.bytes } }
    var isEmpty: Bool { through == 0 }

    static func share(of space: SpaceID) -> Int { space.rawValue < shareCount ? Int(space.rawValue) : 0 }

    private func fitsLastRow(in reader: any OrderedReader) throws -> Bool {
        try ChangeJournal.table.withValue(of: ChangeJournal.key(last), in: reader) {
            try last + UInt64($0.count + Self.rowOverheadBytes) == end && JournalRow($0).through == through
        } ?? false
    }

    /// Adds the rows that the store has beyond `end`.
    mutating func addRows(in reader: any OrderedReader) throws {
        try ChangeJournal.table.visit(atOrAfter: ChangeJournal.key(end), in: reader) { key, value in
            try add(value, at: try ChangeJournal.offset(of: key))
            return true
        }
    }

    mutating func add(_ bytes: UnsafeRawBufferPointer, at offset: UInt64) throws {
        let row = try JournalRow(bytes)
        if isEmpty { (start, oldestTime) = (offset, row.unixMilliseconds) }
        if row.after != through {
            // The journal begins here, or has a gap.
            let floor = Floor(revision: row.after, unixMilliseconds: row.unixMilliseconds)
            for index in shares.indices {
                (shares[index].changes.floor, shares[index].values.floor) = (floor, floor)
            }
        }
        try charge(row, at: offset, sign: 1)
        (last, end, through) = (offset, offset + UInt64(bytes.count + Self.rowOverheadBytes), row.through)
    }

    /// `sign` is 1 for a row that is written, and -1 for one that is removed.
    mutating func charge(_ row: JournalRow, at offset: UInt64, sign: Int64) throws {
        func charge(_ part: inout Part, _ bytes: Int) {
            guard bytes > 0 else { return }
            if sign > 0, part.bytes == 0 || offset < part.cursor { part.cursor = offset }
            part.bytes += sign * Int64(bytes)
        }
        var overhead: Int = JournalRow.headerBytes + Self.rowOverheadBytes
        try row.visit { (entry: JournalEntry) in
            let index: Int = Self.share(of: entry.space)
            charge(
                &shares[index].changes, entry.encodedBytes - entry.valueBytes + exchange(&overhead, with: 0))
            charge(&shares[index].values, entry.valueBytes)
        }
        charge(&shares[0].changes, overhead)
    }

    // MARK: In the store

    mutating func write(to transaction: any OrderedTransaction) throws {
        var encoder = CommandEncoder(capacity: 512)
        for number in [start, last, end] { encoder.write(number) }
        for number in [through, min(expiry ?? .max, oldestTime - 1)] { encoder.write(number) }
        for part in shares.flatMap({ [$0.changes, $0.values] }) {
            encoder.write(part.cursor)
            for number in [part.bytes, part.floor.revision, part.floor.unixMilliseconds] {
                encoder.write(number)
            }
            encoder.write(UInt8(part.floor.isFromSizeLimit ? 1 : 0))
        }
        try transaction.put(encoder.bytes, for: MetaKey.journalIndex.bytes, in: .meta)
        (storedEnd, storedExpiry) = (end, expiry)
    }

    private static func stored(in reader: any OrderedReader) throws -> JournalIndex? {
        try reader.value(of: MetaKey.journalIndex.bytes, in: .meta)?.withUnsafeBytes { try? decode($0) }
    }

    private static func decode(_ bytes: UnsafeRawBufferPointer) throws -> JournalIndex {
        var (decoder, index) = (CommandDecoder(bytes), JournalIndex())
        func part() throws -> Part {
            var part = Part()
            (part.cursor, part.bytes) = (try decoder.number(), try decoder.signedNumber())
            part.floor = Floor(
                revision: try decoder.signedNumber(), unixMilliseconds: try decoder.signedNumber(),
                isFromSizeLimit: try decoder.flags(below: 2) == 1)
            return part
        }
        (index.start, index.last, index.end) = (
            try decoder.number(), try decoder.number(), try decoder.number()
        )
        (index.through, index.expiry) = (try decoder.signedNumber(), try decoder.signedNumber())
        index.shares = try (0..<shareCount).map { _ in Share(changes: try part(), values: try part()) }
        try decoder.end()
        (index.storedEnd, index.storedExpiry) = (index.end, index.expiry)
        return index
    }
}
