import Coordination

/// Joins the services and checks of one node after the other. It applies no ACLs.
///
/// The rows of a small node are read in one pass. Those of a large node are looked up, so that a request does
/// not pay for the node's other services. All rows are valid until the next `move`.
final class NodeContents {
    private enum Loaded { case nothing, all, tooMany }

    private let seen: SeenCatalog
    private let index: CatalogIndex
    private(set) var node: [UInt8] = []
    private var key: [UInt8] = []
    private let services: RowBuffer<ServiceRow> = RowBuffer()
    private let checks: RowBuffer<CheckRow> = RowBuffer()
    private var loaded: (services: Loaded, checks: Loaded) = (.nothing, .nothing)
    /// For a large node, the keys of its checks by the key of their service ID.
    private var checkKeys: IndexContents.CheckKeys = [:]

    init(in seen: SeenCatalog, using index: CatalogIndex) {
        self.seen = seen
        self.index = index
    }

    /// Turns to the node with this key. Returns false if that is the current node.
    @discardableResult
    func move(to key: UnsafeRawBufferPointer) -> Bool {
        guard node.withUnsafeBytes({ compareBytes($0, key) }) != 0 else { return false }
        node.removeAll(keepingCapacity: true)
        node.append(contentsOf: key)
        loaded = (.nothing, .nothing)
        return true
    }

    func nodeRow() throws -> NodeRow? { try seen.all.row(node, of: .nodes).map(NodeRow.init) }

    func allServices() throws -> [ServiceRow] {
        if loaded.services != .all { try services.load(.services, of: node, in: seen.all, ServiceRow.init) }
        loaded.services = .all
        return services.rows
    }

    func visitChecks(_ body: (CheckRow) throws -> Void) throws {
        try seen.all.visitRows(of: .checks, from: node) { _, value in
            try body(try CheckRow(value))
            return true
        }
    }

    func check(_ id: String) throws -> CheckRow? {
        try seen.all.row(node + CatalogNames.identity(of: id), of: .checks).map(CheckRow.init)
    }

    /// - Parameter expectsMore: whether the caller will ask for most services of the node.
    func service(_ id: UnsafeRawBufferPointer, expectsMore: Bool) throws -> ServiceRow? {
        if expectsMore, loaded.services == .nothing {
            let fits: Bool = try services.load(
                .services, of: node, limit: IndexContents.smallNodeRows, in: seen.all, ServiceRow.init)
            loaded.services = fits ? .all : .tooMany
        }
        if loaded.services == .all, services.rows.count <= IndexContents.smallNodeRows,
            let place: Int = services.rows.indices.first(where: { services.rows[$0].id.equals(id) })
        {
            return services.rows[place]
        }
        key.removeAll(keepingCapacity: true)
        key.append(contentsOf: node)
        CatalogNames.appendIdentity(of: id, to: &key)
        return try seen.all.row(key, of: .services).map(ServiceRow.init)
    }

    /// Replaces `found` with the checks of the node itself, followed by those of the service.
    func checks(of service: ServiceRow, into found: inout [CheckRow]) throws {
        if loaded.checks == .nothing { try loadChecks() }
        found.removeAll(keepingCapacity: true)
        try appendChecks(of: UnsafeRawBufferPointer(start: nil, count: 0), to: &found)
        if !service.id.isEmpty { try appendChecks(of: service.id, to: &found) }
        try seen.charge(checks: found.count, tags: service.tags?.count ?? 0)
    }

    private func loadChecks() throws {
        let fits: Bool = try checks.load(
            .checks, of: node, limit: IndexContents.smallNodeRows, in: seen.all, CheckRow.init)
        loaded.checks = fits ? .all : .tooMany
        guard !fits else { return }
        checkKeys =
            try index.checkKeys(of: node, in: seen) ?? IndexContents.checkKeys(of: node, in: seen.all)
    }

    private func appendChecks(of serviceID: UnsafeRawBufferPointer, to found: inout [CheckRow]) throws {
        guard loaded.checks == .tooMany else {
            for place: Int in checks.rows.indices where checks.rows[place].serviceID.isSameName(as: serviceID)
            {
                found.append(checks.rows[place])
            }
            return
        }
        key.removeAll(keepingCapacity: true)
        CatalogNames.appendIdentity(of: serviceID, to: &key)
        for check: [UInt8] in checkKeys[key] ?? [] {
            if let stored = try seen.all.row(node + check, of: .checks) { found.append(try CheckRow(stored)) }
        }
    }
}
