extension CatalogReader {
    public func node(_ name: String) throws -> CatalogNode? {
        try CatalogTable.nodes.withValue(of: CatalogNames.key(name), in: reader) {
            try CatalogNode(tableValue: $0)
        }
    }

    /// By name.
    public func nodes() throws -> [CatalogNode] {
        try all(CatalogTable.nodes) { try CatalogNode(tableValue: $0) }
    }

    public func services(of node: String) throws -> [CatalogService] {
        try all(CatalogTable.services, CatalogNames.key(node)) { try CatalogService(tableValue: $0) }
    }

    public func checks(of node: String) throws -> [CatalogCheck] {
        try all(CatalogTable.checks, CatalogNames.key(node)) { try CatalogCheck(tableValue: $0) }
    }

    private func all<Record>(
        _ table: FamilyTable, _ prefix: [UInt8] = [], _ read: (UnsafeRawBufferPointer) throws -> Record
    ) throws -> [Record] {
        var found: [Record] = []
        try table.visit(from: prefix, in: reader) { _, value in
            try spend()
            found.append(try read(value))
            return true
        }
        return found
    }

    /// Who offers a service of the name, by node.
    public func offers(of name: String) throws -> [(node: CatalogNode, service: CatalogService)] {
        let prefix = CatalogNames.key(name)
        var found: [(node: CatalogNode, service: CatalogService)] = []
        try CatalogTable.offers.visit(from: prefix, in: reader) { key, _ in
            try spend()
            let rest = [UInt8](key[prefix.count...])
            let node = Array(rest[...(rest.firstIndex(of: 0) ?? 0)])
            let record = try CatalogTable.nodes.withValue(of: node, in: reader) {
                try CatalogNode(tableValue: $0)
            }
            let service = try CatalogTable.services.withValue(of: rest, in: reader) {
                try CatalogService(tableValue: $0)
            }
            guard let record, let service else {
                throw StoreError(.damaged, "a service is listed whose node is not there")
            }
            found.append((record, service))
            return true
        }
        return found
    }

    /// Everything that is offered, with its node.
    public func allServices() throws -> [(node: CatalogNode, service: CatalogService)] {
        try nodes().flatMap { node in try services(of: node.name).map { (node, $0) } }
    }

    /// When anything about a node or a service's name has changed last; 0 for one that never was.
    public func index(of kind: CatalogKind, _ name: String) throws -> Int64 {
        func index(of place: [UInt8]) throws -> Int64? {
            try CatalogTable.places.withValue(of: place, in: reader) { $0.bigEndian(Int64.self, at: 0) }
        }
        return try index(of: [kind.rawValue] + CatalogNames.key(name)) ?? index(of: CatalogTable.unknownPlace)
            ?? 0
    }

    /// When the last node went that had offered some service; 0 before that.
    public func lastEndOfService() throws -> Int64 { try CatalogState(from: reader).extinctIndex }

    public func nodesIndex() throws -> Int64 { try CatalogState(from: reader).nodesIndex }
    public func servicesIndex() throws -> Int64 { try CatalogState(from: reader).servicesIndex }
    public func checksIndex() throws -> Int64 { try CatalogState(from: reader).checksIndex }
}

extension CatalogKind {
    /// What is heard of one node or one service's name.
    public func place(_ name: String) -> KeyRange { self.name(CatalogNames.key(name)) }

    /// What is heard of the one thing that has the id.
    public func one(_ id: UniqueID) -> KeyRange { name(id.tableKey) }
}
