import Automata

/// One row of the change journal: a header, and the changes of consecutive revisions in their order.
///
///     header   after (8 bytes) · through (8) · the time at which the row was written (8)
///     change   flags · state machine · revision minus `after` · origin, if it differs from the last · key
///              · previous value, if it is kept
///
/// Every change above the revision `after` is in this row or a later one. A row continues the one before it if its
/// `after` equals that row's `through`; otherwise the journal has a gap.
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
        let flags = Flags(rawValue: try decoder.byte())
        let space = SpaceID(rawValue: try decoder.byte())
        let revision: Int64 = after &+ (try decoder.signedNumber())
        if flags.contains(.hasOrigin) { origin = try decoder.borrowedString() }
        let key: UnsafeRawBufferPointer = try decoder.borrowedString()
        let previous: JournalEntry.Previous =
            flags.contains(.hasPrevious)
            ? .value(try decoder.borrowedString()) : flags.contains(.omitsPrevious) ? .notKept : .absent
        return JournalEntry(
            revision: revision, space: space, isDeletion: flags.contains(.isDeletion), key: key,
            previous: previous,
            encodedOrigin: origin)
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

    package var isCreation: Bool { if case .absent = previous { true } else { false } }
    package var origin: ChangeOrigin { ChangeOrigin(decoding: encodedOrigin) }
    package var unixMilliseconds: Int64 { ChangeOrigin.time(of: encodedOrigin) }
}
