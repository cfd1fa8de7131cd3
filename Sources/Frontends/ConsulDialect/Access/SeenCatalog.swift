import Coordination

/// The catalog as somebody sees it: without what he may not read. Every answer to a client is read through one.
struct SeenCatalog {
    /// For indexes, which are those of everything, and for what this process does itself.
    let all: CatalogReader
    var rights: AccessRights
    /// `all` charges its reads to this budget.
    let budget: RequestBudget
    /// The view without metering, for the `CatalogIndex`.
    let view: any OrderedReader

    /// - Parameter secret: the client's token; empty if it has none, and nil if ACLs do not apply to it.
    init(
        _ view: any OrderedReader, for secret: String?, _ access: AccessDesk, within budget: RequestBudget,
        recordingTo reads: ReadSet? = nil
    ) throws {
        let metered = CatalogReader(MeteredView(view, charging: budget))
        all = reads.map(metered.recording(to:)) ?? metered
        rights = try secret.map { [all] in try access.rights(of: $0, in: all) } ?? .unlimited
        self.budget = budget
        self.view = view
    }

    // MARK: Keys

    func demand(_ level: AccessRules.Level, _ key: [UInt8]) throws(ConsulFault) {
        guard !rights.allows(level, .key, key) else { return }
        throw rights.refusal(level, .key, String(decoding: key, as: UTF8.self))
    }

    /// - Parameter latest: raised to the last change, also of what may not be read.
    func visitTree(
        _ prefix: [UInt8], within allowance: WorkAllowance?, latest: inout Int64,
        _ body: ([UInt8], CatalogKey) throws -> Void
    ) throws {
        try all.visitTree(prefix, within: allowance) { key, record in
            latest = max(latest, record.modified)
            if rights.allows(.read, .key, key) { try body(key, record) }
        }
    }

    /// As `visitTree`, but the key and the row are valid only during the call of `body`.
    func visitRows(
        below prefix: [UInt8], latest: inout Int64, _ body: (UnsafeRawBufferPointer, KeyRow) throws -> Void
    ) throws {
        try all.visitRows(of: .keys, from: prefix) { key, stored in
            let row: KeyRow = try KeyRow(stored)
            latest = max(latest, row.modified)
            if rights.allowsReading(.key, key) { try body(key, row) }
            return true
        }
    }

    /// - Parameter latest: as for `visitTree`.
    func visitDeletions(
        below prefix: [UInt8], within allowance: WorkAllowance?, latest: inout Int64,
        _ body: (_ key: [UInt8], _ revision: Int64, _ lockIndex: UInt64) -> Void = { _, _, _ in }
    ) throws {
        try all.visitDeletions(below: prefix, within: allowance) { key, revision, lockIndex in
            latest = max(latest, revision)
            if rights.allows(.read, .key, key) { body(key, revision, lockIndex) }
        }
    }

    // MARK: Nodes, services and checks

    func node(_ name: String) throws -> CatalogNode? {
        rights.allows(.read, .node, name) ? try all.node(name) : nil
    }

    func nodes() throws -> [CatalogNode] { try all.nodes().filter { rights.allows(.read, .node, $0.name) } }

    func services(of node: String) throws -> [CatalogService] {
        try all.services(of: node).filter { rights.allows(.read, .service, $0.name) }
    }

    /// The service whose ID has exactly these bytes, whether or not the client may read it.
    func anyService(exactly id: String, on node: String) throws -> CatalogService? {
        try all.registeredService(id, on: node).flatMap { $0.id.utf8.elementsEqual(id.utf8) ? $0 : nil }
    }

    /// The check whose ID has exactly these bytes, whether or not the client may read it.
    func anyCheck(exactly id: String, on node: String) throws -> CatalogCheck? {
        try all.registeredCheck(id, on: node).flatMap { $0.id.utf8.elementsEqual(id.utf8) ? $0 : nil }
    }

    /// The readable checks of a node that `isWanted` selects. A check of the node itself has no service.
    func checks(of node: String, where isWanted: (CatalogCheck) -> Bool = { _ in true }) throws
        -> [(check: CatalogCheck, service: CatalogService?)]
    {
        try readable(try all.checks(of: node).filter(isWanted), of: node)
    }

    /// Those of a node's checks that the client may read, each with its service.
    func readable(_ checks: [CatalogCheck], of node: String) throws
        -> [(check: CatalogCheck, service: CatalogService?)]
    {
        try checks.compactMap { check in
            guard !check.serviceID.isEmpty else {
                return rights.allows(.read, .node, node) ? (check, nil) : nil
            }
            guard let service = try all.registeredService(check.serviceID, on: node),
                rights.allows(.read, .service, service.name)
            else { return nil }
            try charge(checks: 1, of: service)
            return (check, service)
        }
    }

    /// Charges for the JSON form of checks, each of which repeats the tags of its service.
    func charge(checks count: Int, of service: CatalogService) throws {
        try charge(checks: count, tags: service.tags?.count ?? 0)
    }

    func charge(checks count: Int, tags: Int) throws { try budget.charge(bytes: count * (128 + 32 * tags)) }

    func offers(of name: String) throws -> [(node: CatalogNode, service: CatalogService)] {
        guard rights.allows(.read, .service, name) else { return [] }
        return try all.offers(of: name).filter { rights.allows(.read, .node, $0.node.name) }
    }

    /// Also on nodes that may not be seen.
    func allServices() throws -> [(node: CatalogNode, service: CatalogService)] {
        try all.allServices().filter { rights.allows(.read, .service, $0.service.name) }
    }

    // MARK: Sessions, events and queries

    func session(_ id: UniqueID) throws -> CatalogSession? {
        try all.session(id).flatMap { rights.allows(.read, .session, $0.node) ? $0 : nil }
    }

    /// - Parameter node: nil for the sessions of all nodes.
    func visitSessions(of node: String?, _ body: (UniqueID, SessionRow) throws -> Void) throws {
        try all.visitSessions(of: node) { if rights.allowsReading(.session, $1.node) { try body($0, $1) } }
    }

    func events() throws -> [CatalogEvent] {
        try all.events().filter { rights.allows(.read, .event, $0.name) }
    }

    /// Whoever may write access lists sees all, and alone those without a name.
    func queries() throws -> [CatalogQuery] {
        let seesAll = rights.allows(.write, .acl)
        return try all.queries().filter { query in
            seesAll || !query.name.isEmpty && rights.allows(.read, .query, query.name)
        }
    }
}

extension CatalogNode {
    /// Whether a client that registers it changes nothing of it.
    func says(theSameAs other: CatalogNode) -> Bool {
        (other.id.isEmpty || id == other.id) && address == other.address
            && taggedAddresses ?? [] == other.taggedAddresses ?? [] && meta ?? [] == other.meta ?? []
    }
}
