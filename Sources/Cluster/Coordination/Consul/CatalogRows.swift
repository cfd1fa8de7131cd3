import Automata

// Stored records whose strings still point into the store, so that a large response needs no allocation per
// row. A row is valid for as long as the bytes that it was read from. `CatalogPlaces.swift` and
// `CatalogRecords.swift` write the formats.

/// The elements of a list within a row. Reading beyond the last one yields empty strings and zeros.
package struct StoredList {
    package let count: Int
    /// The elements that have not been read.
    package private(set) var bytes: UnsafeRawBufferPointer

    /// Returns nil for an absent list. Each element has `strings` strings, and then a number if `hasNumber`.
    fileprivate init?(_ decoder: inout CommandDecoder, strings: Int, hasNumber: Bool = false) throws {
        guard try decoder.flags(below: 2) == 1 else { return nil }
        try self.init(required: &decoder, strings: strings, hasNumber: hasNumber)
    }

    /// Reads a list that cannot be absent, and therefore has no flag before it.
    fileprivate init(required decoder: inout CommandDecoder, strings: Int, hasNumber: Bool = false) throws {
        count = try decoder.count()
        var start: CommandDecoder = decoder
        for _ in 0..<count {
            for _ in 0..<strings { _ = try decoder.borrowedString() }
            if hasNumber { _ = try decoder.number() }
        }
        bytes = UnsafeRawBufferPointer(rebasing: start.rest().dropLast(decoder.remaining))
    }

    package mutating func nextString() -> UnsafeRawBufferPointer {
        var decoder = CommandDecoder(bytes)
        defer { bytes = decoder.rest() }
        return (try? decoder.borrowedString()) ?? UnsafeRawBufferPointer(start: nil, count: 0)
    }

    package mutating func nextNumber() -> Int64 {
        var decoder = CommandDecoder(bytes)
        defer { bytes = decoder.rest() }
        return (try? decoder.signedNumber()) ?? 0
    }
}

/// A stored `CatalogNode`.
package struct NodeRow {
    private let stored: UnsafeRawBufferPointer
    package let name: UnsafeRawBufferPointer
    package let id: UnsafeRawBufferPointer
    package let address: UnsafeRawBufferPointer
    /// Names and values in turn, as in `meta`.
    package let taggedAddresses: StoredList?
    package let meta: StoredList?
    package let created: Int64
    package let modified: Int64

    /// Throws `StoreError` if the bytes are no such row.
    package init(_ stored: UnsafeRawBufferPointer) throws {
        self = try StoreError.reading("a node of the catalog") { try NodeRow(decoding: stored) }
    }

    private init(decoding stored: UnsafeRawBufferPointer) throws {
        var decoder = CommandDecoder(stored)
        self.stored = stored
        name = try decoder.borrowedString()
        id = try decoder.borrowedString()
        address = try decoder.borrowedString()
        taggedAddresses = try StoredList(&decoder, strings: 2)
        meta = try StoredList(&decoder, strings: 2)
        created = try decoder.signedNumber()
        modified = try decoder.signedNumber()
    }

    package func decoded() throws -> CatalogNode { try CatalogNode(tableValue: stored) }
}

/// A stored `CatalogService`.
package struct ServiceRow {
    private let stored: UnsafeRawBufferPointer
    package let id: UnsafeRawBufferPointer
    package let name: UnsafeRawBufferPointer
    package let address: UnsafeRawBufferPointer
    package let tags: StoredList?
    /// Each has a name, an address and a port.
    package let taggedAddresses: StoredList?
    /// Names and values in turn.
    package let meta: StoredList?
    package let port: Int64
    package let weights: (passing: Int64, warning: Int64)
    package let enablesTagOverride: Bool
    package let hasMesh: Bool
    package let created: Int64
    package let modified: Int64

    /// Throws `StoreError` if the bytes are no such row.
    package init(_ stored: UnsafeRawBufferPointer) throws {
        self = try StoreError.reading("a service of the catalog") { try ServiceRow(decoding: stored) }
    }

    private init(decoding stored: UnsafeRawBufferPointer) throws {
        var decoder = CommandDecoder(stored)
        self.stored = stored
        id = try decoder.borrowedString()
        name = try decoder.borrowedString()
        address = try decoder.borrowedString()
        tags = try StoredList(&decoder, strings: 1)
        taggedAddresses = try StoredList(&decoder, strings: 2, hasNumber: true)
        meta = try StoredList(&decoder, strings: 2)
        port = try decoder.signedNumber()
        weights = (try decoder.signedNumber(), try decoder.signedNumber())
        let marks: UInt8 = try decoder.flags(below: 4)
        enablesTagOverride = marks & 1 != 0
        hasMesh = marks & 2 != 0
        if marks & 2 != 0 { _ = try decoder.borrowedString() }
        created = try decoder.signedNumber()
        modified = try decoder.signedNumber()
    }

    package func decoded() throws -> CatalogService { try CatalogService(tableValue: stored) }
}

/// A stored `CatalogCheck`.
package struct CheckRow {
    private let stored: UnsafeRawBufferPointer
    package let id: UnsafeRawBufferPointer
    package let name: UnsafeRawBufferPointer
    package let status: UnsafeRawBufferPointer
    package let notes: UnsafeRawBufferPointer
    package let output: UnsafeRawBufferPointer
    package let serviceID: UnsafeRawBufferPointer
    package let type: UnsafeRawBufferPointer
    package let interval: UnsafeRawBufferPointer
    package let timeout: UnsafeRawBufferPointer
    package let definition: UnsafeRawBufferPointer
    package let created: Int64
    package let modified: Int64

    /// Throws `StoreError` if the bytes are no such row.
    package init(_ stored: UnsafeRawBufferPointer) throws {
        self = try StoreError.reading("a check of the catalog") { try CheckRow(decoding: stored) }
    }

    private init(decoding stored: UnsafeRawBufferPointer) throws {
        var decoder = CommandDecoder(stored)
        self.stored = stored
        id = try decoder.borrowedString()
        name = try decoder.borrowedString()
        status = try decoder.borrowedString()
        notes = try decoder.borrowedString()
        output = try decoder.borrowedString()
        serviceID = try decoder.borrowedString()
        type = try decoder.borrowedString()
        interval = try decoder.borrowedString()
        timeout = try decoder.borrowedString()
        definition = try decoder.borrowedString()
        // No response shows the probe and the three times that follow it.
        _ = try decoder.borrowedString()
        for _ in 0..<3 { _ = try decoder.number() }
        created = try decoder.signedNumber()
        modified = try decoder.signedNumber()
    }

    package func decoded() throws -> CatalogCheck { try CatalogCheck(tableValue: stored) }
}

/// A stored `CatalogKey`.
package struct KeyRow {
    package let created: Int64
    package let modified: Int64
    package let lockIndex: UInt64
    package let flags: UInt64
    package let session: UniqueID?
    package let value: UnsafeRawBufferPointer

    /// Throws `StoreError` if the bytes are no such row.
    package init(_ stored: UnsafeRawBufferPointer) throws {
        self = try StoreError.reading("a key of the catalog") { try KeyRow(decoding: stored) }
    }

    private init(decoding stored: UnsafeRawBufferPointer) throws {
        var decoder = CommandDecoder(stored)
        created = try decoder.signedNumber()
        modified = try decoder.signedNumber()
        lockIndex = try decoder.number()
        flags = try decoder.number()
        session =
            try decoder.flags(below: 2) == 1
            ? UniqueID(high: try decoder.bigEndian(), low: try decoder.bigEndian()) : nil
        value = decoder.rest()
    }
}

/// A stored `CatalogSession`.
package struct SessionRow {
    package let name: UnsafeRawBufferPointer
    package let node: UnsafeRawBufferPointer
    package let behavior: CatalogSession.Behavior
    package let lockDelayNanoseconds: UInt64
    package let ttl: UnsafeRawBufferPointer
    package let nodeChecks: StoredList
    /// IDs and namespaces in turn.
    package let serviceChecks: StoredList?
    package let created: Int64

    /// Throws `StoreError` if the bytes are no such row.
    package init(_ stored: UnsafeRawBufferPointer) throws {
        self = try StoreError.reading("a session of the catalog") { try SessionRow(decoding: stored) }
    }

    /// Calls `body` with the row that the session would be stored as.
    package static func with(_ session: CatalogSession, _ body: (SessionRow) throws -> Void) throws {
        try session.tableValue.withUnsafeBytes { try body(try SessionRow($0)) }
    }

    private init(decoding stored: UnsafeRawBufferPointer) throws {
        var decoder = CommandDecoder(stored)
        name = try decoder.borrowedString()
        node = try decoder.borrowedString()
        behavior = try decoder.flags(below: 2) == 0 ? .release : .delete
        lockDelayNanoseconds = try decoder.number()
        ttl = try decoder.borrowedString()
        // The TTL in milliseconds.
        _ = try decoder.number()
        nodeChecks = try StoredList(required: &decoder, strings: 1)
        let hasServiceChecks: Bool = try decoder.flags(below: 2) == 1
        let checks = try StoredList(required: &decoder, strings: 2)
        serviceChecks = hasServiceChecks ? checks : nil
        created = try decoder.signedNumber()
    }
}
