import Automata

/// A question about a service, kept under a name by which clients ask it.
public struct CatalogQuery: Hashable, Sendable {
    public var id: UniqueID
    public var name = ""
    /// With whose end it goes.
    public var session: UniqueID?
    /// Whether it answers every name that begins with its own.
    public var isTemplate = false
    /// What is asked, as its dialect has written it.
    public var definition = ""
    public internal(set) var created: Int64 = 0
    public internal(set) var modified: Int64 = 0

    public init(id: UniqueID) { self.id = id }

    init(tableValue: UnsafeRawBufferPointer) throws {
        self = try StoreError.reading("a query of the catalog") {
            var reader = CommandDecoder(tableValue)
            return try reader.catalogQuery()
        }
    }

    var tableValue: [UInt8] {
        var encoder = CommandEncoder(capacity: 128)
        encoder.write(self)
        return encoder.bytes
    }
}

/// Why a query cannot be kept.
public enum QueryRefusal: Hashable, Sendable {
    case nameTaken
    case noSession
    /// It is to be changed, and is not there.
    case absent
}

extension CommandEncoder {
    mutating func write(_ query: CatalogQuery) {
        writeRest(query.id.tableKey)
        write(query.name)
        write(query.session == nil ? UInt8(0) : 1)
        if let session = query.session { writeRest(session.tableKey) }
        write(query.isTemplate ? UInt8(1) : 0)
        write(query.definition)
        write(query.created)
        write(query.modified)
    }
}

extension CommandDecoder {
    mutating func catalogQuery() throws -> CatalogQuery {
        var query = CatalogQuery(id: UniqueID(high: try bigEndian(), low: try bigEndian()))
        query.name = try text()
        if try flags(below: 2) == 1 { query.session = UniqueID(high: try bigEndian(), low: try bigEndian()) }
        query.isTemplate = try flags(below: 2) == 1
        query.definition = try text()
        query.created = try signedNumber()
        query.modified = try signedNumber()
        return query
    }
}

extension CatalogSpace {
    mutating func onQuery(
        _ wanted: CatalogQuery, isNew: Bool, in turn: inout Turn
    ) throws -> CatalogOutcome {
        let others = try CatalogReader(turn.transaction).queries()
        let known = others.first { $0.id == wanted.id }
        guard isNew || known != nil else { return .refusedQuery(.absent) }
        let isTaken = others.contains { $0.id != wanted.id && StableUnicode.areEqual($0.name, wanted.name) }
        guard wanted.name.isEmpty || !isTaken else { return .refusedQuery(.nameTaken) }
        if let session = wanted.session, try self.session(session, in: turn) == nil {
            return .refusedQuery(.noSession)
        }
        var query = wanted
        (query.created, query.modified) = (known?.created ?? turn.nextRevision, turn.nextRevision)
        try CatalogTable.queries.put(query.tableValue, for: query.id.tableKey, in: turn.transaction)
        return try noteQuery(query.id, isThere: true, in: &turn)
    }

    mutating func onRemovalOfQuery(_ id: UniqueID, in turn: inout Turn) throws -> CatalogOutcome {
        guard try CatalogTable.queries.remove(id.tableKey, in: turn.transaction) else {
            return .refusedQuery(.absent)
        }
        return try noteQuery(id, isThere: false, in: &turn)
    }

    /// The session has ended.
    mutating func removeQueries(of session: UniqueID, in turn: inout Turn) throws {
        for query in try CatalogReader(turn.transaction).queries() where query.session == session {
            _ = try onRemovalOfQuery(query.id, in: &turn)
        }
    }

    private mutating func noteQuery(
        _ id: UniqueID, isThere: Bool, in turn: inout Turn
    ) throws -> CatalogOutcome {
        var row: [UInt8] = []
        row.appendBigEndian(turn.nextRevision)
        try CatalogTable.places.put(row, for: [CatalogKind.query.rawValue], in: turn.transaction)
        try record(.query, id.tableKey, isThere: isThere, in: &turn)
        try state.write(to: turn.transaction)
        return .done(index: turn.nextRevision)
    }
}

extension CatalogReader {
    /// By id.
    public func queries() throws -> [CatalogQuery] {
        var found: [CatalogQuery] = []
        try CatalogTable.queries.visit(in: reader) { _, value in
            found.append(try CatalogQuery(tableValue: value))
            return true
        }
        return found
    }

    /// Of the last change of any query; 0 before the first.
    public func queriesIndex() throws -> Int64 {
        try CatalogTable.places.withValue(of: [CatalogKind.query.rawValue], in: reader) {
            $0.bigEndian(Int64.self, at: 0)
        } ?? 0
    }

    /// The one of that name, or the template with the longest beginning of it. Letter case counts only between names
    /// that differ in nothing else, which release 0.3 accepted.
    public func query(named name: String) throws -> CatalogQuery? {
        let wanted: [UInt8] = CatalogNames.key(name)
        let candidates: [CatalogQuery] = try queries().filter { (query: CatalogQuery) in
            let own: [UInt8] = CatalogNames.key(query.name)
            return query.isTemplate ? wanted.starts(with: own.dropLast()) : !name.isEmpty && wanted == own
        }
        func rank(_ query: CatalogQuery) -> (Int, Int, Int) {
            (query.isTemplate ? 0 : 1, query.name.count, name.hasPrefix(query.name) ? 1 : 0)
        }
        return candidates.max { rank($0) < rank($1) }
    }
}
