import Automata

/// A row of the catalog's tables in a picture of it.
public struct SnapshotRow: Hashable, Sendable {
    public var table: UInt8
    public var key: [UInt8]
    public var value: [UInt8]

    /// The `table` of a row that holds a key of the KV store.
    static let keysTable: UInt8 = 1

    public init(table: UInt8, key: [UInt8], value: [UInt8]) {
        (self.table, self.key, self.value) = (table, key, value)
    }
}

/// Some rows of a picture that is to take the place of everything there is, once the last of them have come.
public struct SnapshotPart: Hashable, Sendable {
    /// Drawn for each picture.
    public var picture: UniqueID
    /// Of its first row.
    public var number: UInt64
    public var rows: [SnapshotRow]
    public var isLast: Bool

    public init(of picture: UniqueID, from number: UInt64, _ rows: [SnapshotRow], isLast: Bool) {
        (self.picture, self.number, self.rows, self.isLast) = (picture, number, rows, isLast)
    }
}

extension CommandEncoder {
    mutating func write(_ part: SnapshotPart) {
        reserve(part.rows.reduce(32) { $0 + $1.key.count + $1.value.count + 8 })
        writeRest(part.picture.tableKey)
        write(part.number)
        write(part.isLast ? UInt8(1) : 0)
        write(part.rows) { encoder, row in
            encoder.write(row.table)
            encoder.write(row.key)
            encoder.write(row.value)
        }
    }
}

extension CommandDecoder {
    mutating func snapshotPart() throws -> SnapshotPart {
        let picture = UniqueID(high: try bigEndian(), low: try bigEndian())
        let number = try self.number()
        let isLast = try flags(below: 2) == 1
        let rows = try elements {
            SnapshotRow(table: try $0.byte(), key: try $0.string(), value: try $0.string())
        }
        return SnapshotPart(of: picture, from: number, rows, isLast: isLast)
    }
}

extension CatalogReader {
    /// Everything that clients have put there, except for sessions, which a `SessionRestore` creates again.
    public func snapshot() throws -> [SnapshotRow] {
        var rows: [SnapshotRow] = []
        for (number, table) in Self.pictured {
            try table.visit(in: reader) { key, value in
                rows.append(SnapshotRow(table: number, key: [UInt8](key), value: [UInt8](value)))
                return true
            }
        }
        return rows
    }

    /// By the numbers that they have in pictures, which are kept for years.
    static let pictured: [(number: UInt8, table: FamilyTable)] = [
        (1, CatalogTable.keys), (2, CatalogTable.nodes), (3, CatalogTable.services), (4, CatalogTable.checks),
        (5, CatalogTable.queries), (6, CatalogTable.documents),
    ]

    /// A snapshot with a higher `lockIndex` is refused. The highest value of any deleted key becomes the
    /// first value of new keys, so a value near the limit of 64 bits could make every lock impossible to
    /// acquire.
    static let highestRestoredLockIndex: UInt64 = 1 << 62

    /// Whether the rows can be read, so that none is refused when it is too late.
    public static func check(_ rows: [SnapshotRow]) throws {
        for row: SnapshotRow in rows { try check(row) }
    }

    package static func check(_ row: SnapshotRow) throws {
        guard row.table == SnapshotRow.keysTable else {
            if try SnapshotRecord(row) != nil { return }
            throw StoreError(.damaged, "a Consul snapshot has a row for the unexpected table \(row.table)")
        }
        let lockIndex: UInt64 = try row.value.withUnsafeBytes { try KeyRow($0).lockIndex }
        guard lockIndex > highestRestoredLockIndex else { return }
        throw StoreError(
            .damaged,
            "the LockIndex \(lockIndex) of key \"\(String(decoding: row.key.prefix(200), as: UTF8.self))\" "
                + "exceeds the limit of \(highestRestoredLockIndex)")
    }
}

/// A decoded row of a snapshot.
enum SnapshotRecord {
    case key(CatalogKey)
    case node(CatalogNode)
    case service(CatalogService)
    case check(CatalogCheck)
    case query(CatalogQuery)
    case document(CatalogDocument)

    /// Returns nil for a row of an unknown table. Throws `StoreError` if the row cannot be decoded.
    init?(_ row: SnapshotRow) throws {
        let record: SnapshotRecord? = try row.value.withUnsafeBytes { value in
            switch row.table {
            case 1: .key(try CatalogKey(tableValue: value))
            case 2: .node(try CatalogNode(tableValue: value))
            case 3: .service(try CatalogService(tableValue: value))
            case 4: .check(try CatalogCheck(tableValue: value))
            case 5: .query(try CatalogQuery(tableValue: value))
            case 6: .document(try CatalogDocument(snapshot: row.key, value))
            default: nil
            }
        }
        guard let record else { return nil }
        self = record
    }
}

extension CatalogDocument {
    init(snapshot key: [UInt8], _ value: UnsafeRawBufferPointer) throws {
        guard let kind = key.first.flatMap(Kind.init) else {
            throw StoreError(.damaged, "a Consul snapshot has a document of an unknown kind")
        }
        try self.init(kind, Array(key.dropFirst()), row: value)
    }
}
