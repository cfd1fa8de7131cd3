import Automata

extension SpaceID {
    /// What Consul's clients have.
    public static let catalog = SpaceID(rawValue: 4)
}

/// The tables of the catalog.
enum CatalogTable {
    /// One row; see `CatalogState`.
    static let state = FamilyTable(0, of: .catalog)
    /// A key, to its `CatalogKey`.
    static let keys = FamilyTable(1, of: .catalog)
    /// A key that was deleted, to its `GoneKey`.
    static let gone = FamilyTable(2, of: .catalog)
    /// The revision of a deletion (8 bytes, big-endian) and the key, to nothing.
    static let deletions = FamilyTable(3, of: .catalog)
    /// A session's id (16 bytes), to its `CatalogSession`.
    static let sessions = FamilyTable(4, of: .catalog)
    /// A session's id and a key that it holds, to nothing.
    static let held = FamilyTable(5, of: .catalog)
    /// A key that nobody may acquire for a while, to its `KeyDelay`.
    static let delays = FamilyTable(6, of: .catalog)
    /// A time of the cluster's clock (8 bytes, big-endian), what is due then, and its id or key, to nothing.
    static let due = FamilyTable(7, of: .catalog)
    /// One row: up to which revision history has given up the family's changes.
    static let progress = FamilyTable(8, of: .catalog)
    /// A node's key (see `CatalogNames`), to its `CatalogNode`.
    static let nodes = FamilyTable(9, of: .catalog)
    /// The keys of a node and of a service's or check's id there, to the `CatalogService` or `CatalogCheck`.
    static let services = FamilyTable(10, of: .catalog)
    static let checks = FamilyTable(11, of: .catalog)
    /// The keys of a service's name, of a node and of the service's id there, to nothing.
    static let offers = FamilyTable(12, of: .catalog)
    /// The key of a node or of a service's name behind the byte of its `CatalogKind`, to the revision (8 bytes, big-endian) at
    /// which anything about it has changed last. It stays when the thing goes, so that no index goes backwards.
    static let places = FamilyTable(13, of: .catalog)
    /// The row of `places` for all names that have none of their own. Only a `RevisionJump` writes it.
    static let unknownPlace: [UInt8] = [0xFF]
    /// The key of a node and the id of a session of it, to nothing.
    static let sessionsOfNodes = FamilyTable(14, of: .catalog)
    /// The number of an event (8 bytes, big-endian), to its `CatalogEvent`.
    static let events = FamilyTable(15, of: .catalog)
    /// The id of a query (16 bytes), to its `CatalogQuery`.
    static let queries = FamilyTable(16, of: .catalog)
    /// The byte of a `CatalogDocument.Kind` and a name, to the document.
    static let documents = FamilyTable(17, of: .catalog)
    /// The same byte and another name of a document, to the first.
    static let aliases = FamilyTable(18, of: .catalog)
    /// The id of a picture (16 bytes) and the number of a row (8 bytes, big-endian), to the row, until all have come.
    static let arriving = FamilyTable(19, of: .catalog)
}

/// What can be due.
enum DueKind: UInt8 {
    case session, delay, check

    func row(at time: UInt64, _ name: [UInt8]) -> [UInt8] {
        var bytes: [UInt8] = []
        bytes.appendBigEndian(time)
        return bytes + [rawValue] + name
    }
}

/// What changes of the catalog are about: the first byte of their keys in history, by which watchers name what they wait for.
public enum CatalogKind: UInt8, Sendable {
    case key, session, node, service, event, query, document

    /// Everything of the kind whose name begins so.
    public func range(of prefix: [UInt8]) -> KeyRange {
        let start = [rawValue] + prefix
        guard let last = start.lastIndex(where: { $0 < 0xFF }) else { return KeyRange(key: start, end: []) }
        return KeyRange(key: start, end: start[..<last] + [start[last] + 1])
    }

    /// One thing.
    public func name(_ name: [UInt8]) -> KeyRange { KeyRange(key: [rawValue] + name) }
}
