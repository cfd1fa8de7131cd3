// Reads rows without decoding them; see `CatalogRows.swift`. Keys are made of `CatalogNames.identity`.
extension CatalogReader {
    package enum RowTable {
        /// By the key as the client wrote it.
        case keys
        /// By node.
        case nodes
        /// By node and ID.
        case services, checks
        /// By service name, node and service ID. The values are empty.
        case offers

        fileprivate var table: FamilyTable {
            switch self {
            case .keys: CatalogTable.keys
            case .nodes: CatalogTable.nodes
            case .services: CatalogTable.services
            case .checks: CatalogTable.checks
            case .offers: CatalogTable.offers
            }
        }
    }

    /// The bytes are valid until the view ends.
    package func row(_ key: [UInt8], of table: RowTable) throws -> UnsafeRawBufferPointer? {
        try table.table.withValue(of: key, in: reader) { $0 }
    }

    /// Calls `body` with the rows whose keys begin with the prefix, in order, until it returns false. The bytes
    /// are valid during that call.
    ///
    /// - Parameter start: leaves out the keys before it.
    package func visitRows(
        of table: RowTable, from prefix: [UInt8] = [], atOrAfter start: [UInt8]? = nil,
        _ body: (_ key: UnsafeRawBufferPointer, _ value: UnsafeRawBufferPointer) throws -> Bool
    ) throws {
        try table.table.visit(atOrAfter: start ?? prefix, keysBeginningWith: prefix, in: reader, body)
    }

    /// The sessions of one node, by ID.
    package func sessions(of node: String) throws -> [(id: UniqueID, session: CatalogSession)] {
        let prefix: [UInt8] = CatalogNames.key(node)
        var found: [(id: UniqueID, session: CatalogSession)] = []
        try CatalogTable.sessionsOfNodes.visit(from: prefix, in: reader) { key, _ in
            let id: UniqueID = try UniqueID(tableKey: UnsafeRawBufferPointer(rebasing: key[prefix.count...]))
            if let session: CatalogSession = try session(id) { found.append((id, session)) }
            return true
        }
        return found
    }
}
