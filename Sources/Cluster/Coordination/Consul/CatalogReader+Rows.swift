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

    /// Calls `body` with the sessions of a node, or of all nodes, by ID. The row is valid during that call.
    package func visitSessions(of node: String?, _ body: (UniqueID, SessionRow) throws -> Void) throws {
        guard let node else {
            return try CatalogTable.sessions.visit(in: reader) { key, value in
                try body(try UniqueID(tableKey: key), try SessionRow(value))
                return true
            }
        }
        let prefix: [UInt8] = CatalogNames.key(node)
        try CatalogTable.sessionsOfNodes.visit(from: prefix, in: reader) { key, _ in
            let id = try UniqueID(tableKey: UnsafeRawBufferPointer(rebasing: key[prefix.count...]))
            try CatalogTable.sessions.withValue(of: id.tableKey, in: reader) {
                try body(id, try SessionRow($0))
            }
            return true
        }
    }
}
