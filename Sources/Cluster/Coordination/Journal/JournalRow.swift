import Automata

/// One row of the change journal: a header, and the changes of consecutive revisions in their order.
///
///     header   after (8 bytes) · through (8) · the time at which the row was written (8)
///     change   flags · state machine · revision minus `after` · origin, if it differs from the last · key
///              · previous value, if it is kept
///
/// Every change above the revision `after` is in this row or a later one. A row continues the one before it if its
/// `after` equals that row's `through`; otherwise the journal has a gap. A row that has lost some of its changes has a
/// `through` equal to its `after`.
///
/// A change of the ledger's own is an annotation of the change before it, with its contents in place of a key.
struct JournalRow {
    struct Flags: OptionSet {
        let rawValue: UInt8

        static let isDeletion = Flags(rawValue: 1)
        static let hasOrigin = Flags(rawValue: 2)
        static let hasPrevious = Flags(rawValue: 4)
        static let omitsPrevious = Flags(rawValue: 8)
    }

    static let headerBytes: Int = 24

    let after: Int64
    let through: Int64
    let unixMilliseconds: Int64
    private let changes: UnsafeRawBufferPointer

    init(_ bytes: UnsafeRawBufferPointer) throws {
        guard bytes.count >= Self.headerBytes else {
            throw StoreError(.damaged, "a row of the change history has no header")
        }
        after = bytes.bigEndian(Int64.self, at: 0)
        through = bytes.bigEndian(Int64.self, at: 8)
        unixMilliseconds = bytes.bigEndian(Int64.self, at: 16)
        changes = UnsafeRawBufferPointer(rebasing: bytes[Self.headerBytes...])
    }

    var isEmpty: Bool { changes.isEmpty }

    func visit(_ body: (JournalEntry) throws -> Void) throws {
        var decoder = CommandDecoder(changes)
        var origin = UnsafeRawBufferPointer(start: nil, count: 0)
        while decoder.remaining > 0 {
            try body(try StoreError.reading("the change history") { try next(&decoder, &origin) })
        }
    }

    private func next(_ decoder: inout CommandDecoder, _ origin: inout UnsafeRawBufferPointer) throws
        -> JournalEntry
    {
        let start: Int = decoder.remaining
        let flags = Flags(rawValue: try decoder.byte())
        let space = SpaceID(rawValue: try decoder.byte())
        let revision: Int64 = after &+ (try decoder.signedNumber())
        if flags.contains(.hasOrigin) { origin = try decoder.borrowedString() }
        let key: UnsafeRawBufferPointer = try decoder.borrowedString()
        let previous: JournalEntry.Previous =
            flags.contains(.hasPrevious)
            ? .value(try decoder.borrowedString()) : flags.contains(.omitsPrevious) ? .notKept : .absent
        let valueEnd: Int = Self.headerBytes + changes.count - decoder.remaining
        var annotation: UnsafeRawBufferPointer?
        if decoder.remaining > 3, changes[changes.count - decoder.remaining + 1] == SpaceID.ledger.rawValue {
            try decoder.skip(3)
            annotation = try decoder.borrowedString()
        }
        return JournalEntry(
            revision: revision, space: space, isDeletion: flags.contains(.isDeletion), key: key,
            previous: previous, encodedOrigin: origin, annotation: annotation,
            encodedBytes: start - decoder.remaining, valueEnd: valueEnd)
    }

    static func append(annotation: [UInt8], to row: inout [UInt8]) {
        row += [0, SpaceID.ledger.rawValue, 0]
        row.appendString(annotation)
    }
}

extension JournalRow {
    /// Makes one row of what remains of consecutive rows.
    struct Merger {
        private let after: Int64
        private var through: Int64
        private var unixMilliseconds: Int64 = 0
        private var isComplete: Bool = true
        private var changes: [UInt8] = []
        private var origin: [UInt8]?

        init(after: Int64) { (self.after, through) = (after, after) }

        mutating func begin(_ row: JournalRow) {
            isComplete = isComplete && row.after == through
            (through, unixMilliseconds) = (row.through, row.unixMilliseconds)
        }

        mutating func leaveOutChange() { isComplete = false }

        mutating func add(_ entry: JournalEntry, withValue: Bool) {
            var flags: Flags = entry.isDeletion ? .isDeletion : []
            var value: UnsafeRawBufferPointer?
            switch entry.previous {
            case .absent: break
            case .value(let kept) where withValue:
                flags.insert(.hasPrevious)
                value = kept
            case .value, .notKept: flags.insert(.omitsPrevious)
            }
            if origin?.elementsEqual(entry.encodedOrigin) != true {
                flags.insert(.hasOrigin)
                origin = [UInt8](entry.encodedOrigin)
            }
            changes += [flags.rawValue, entry.space.rawValue]
            changes.appendNumber(UInt64(bitPattern: entry.revision &- after))
            for string in [flags.contains(.hasOrigin) ? entry.encodedOrigin : nil, entry.key, value] {
                guard let string else { continue }
                changes.appendNumber(UInt64(string.count))
                changes.append(contentsOf: string)
            }
            if let annotation = entry.annotation {
                JournalRow.append(annotation: [UInt8](annotation), to: &changes)
            }
        }

        /// Nil if no change remains.
        func finish() -> [UInt8]? {
            guard !changes.isEmpty else { return nil }
            var row: [UInt8] = []
            for number in [after, isComplete ? through : after, unixMilliseconds] {
                row.appendBigEndian(number)
            }
            return row + changes
        }
    }
}

/// One change in the journal. Its buffers are valid only during the call that receives it.
package struct JournalEntry {
    /// What the key held before the revision.
    enum Previous {
        case absent
        /// In a form that the state machine chooses.
        case value(UnsafeRawBufferPointer)
        case notKept
    }

    package let revision: Int64
    package let space: SpaceID
    package let isDeletion: Bool
    /// As in the ledger's history: Consul's keys start with their `CatalogKind`.
    package let key: UnsafeRawBufferPointer
    let previous: Previous
    let encodedOrigin: UnsafeRawBufferPointer
    /// What else the state machine needs to undo the change. It is kept as long as the change.
    let annotation: UnsafeRawBufferPointer?
    /// In its row, including the previous value.
    let encodedBytes: Int
    /// Where the previous value ends in its row.
    let valueEnd: Int

    package var hasPreviousValue: Bool { if case .value = previous { true } else { false } }
    package var isCreation: Bool { if case .absent = previous { true } else { false } }
    package var origin: ChangeOrigin { ChangeOrigin(decoding: encodedOrigin) }
    package var unixMilliseconds: Int64 { ChangeOrigin.time(of: encodedOrigin) }
    var valueBytes: Int { if case .value(let value) = previous { value.count } else { 0 } }
}
