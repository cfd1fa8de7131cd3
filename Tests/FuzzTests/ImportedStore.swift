import Coordination

/// An in-memory store with its state machine. The file targets use it after an import, because a number that
/// the importer only copies can still trap in the first command that the restored cluster applies.
final class ImportedStore {
    let store: MemoryStore
    private var ledger: Ledger

    init(_ store: MemoryStore = MemoryStore()) throws {
        self.store = store
        var ledger = try store.read { try Ledger(from: $0) }
        try store.write { transaction in
            var turn = Turn(in: transaction)
            try ledger.settle(in: &turn)
        }
        self.ledger = ledger
    }

    func apply(_ command: some SpaceCommand) throws {
        var consequences = Consequences()
        _ = try store.write { try ledger.apply(command.command, in: $0, into: &consequences) }
    }

    /// An importer that translates another format must produce a store that works, so an error is a finding.
    static func expectUsable(_ store: MemoryStore) throws {
        do { try ImportedStore(store).use() } catch {
            throw BrokenInvariant(description: "the import succeeded, but the store is unusable: \(error)")
        }
    }

    /// Reads and changes the data of each API.
    func use() throws {
        _ = try store.read { try StoreDigest(of: $0) }
        try useKeys()
        try useTree()
        try useCatalog()
        let leases = try store.read { try LedgerReader($0).allLeases() }
        try apply(LedgerCommand.expireLeases(leases.map(\.id)))
    }

    private func useKeys() throws {
        let query = RangeQuery(range: KeyRange(key: [0], end: []))
        for pair in try store.read({ try KeyValueReader($0).range(query) }).keyValues {
            try apply(KeyValueCommand.put(PutOperation(key: pair.key, value: [1])))
        }
        try apply(UserCommand.addRole([1]))
    }

    private func useTree() throws {
        var paths = [TreePath.root]
        var visited = 0
        while let path = paths.popLast() {
            visited += 1
            try BrokenInvariant.unless(visited < 100_000, "the ZooKeeper tree has a cycle")
            try store.read { reader in
                _ = try TreeReader(reader).node(at: path)
                try TreeReader(reader).visitChildren(of: path) { name in
                    paths.append((path == TreePath.root ? path : path + TreePath.root) + name)
                    return true
                }
            }
        }
        let due = try store.read { try TreeReader($0).due(at: 1 << 41, limit: 100) }
        try apply(TreeCommand.collect(due, at: 1 << 41))
        try apply(TreeCommand.openSession(milliseconds: 1000, password: [1]))
    }

    private func useCatalog() throws {
        let session = UniqueID(high: 7, low: 7)
        try apply(CatalogCommand.register(CatalogRegistration(CatalogNode(name: "locker", address: "a"))))
        try apply(CatalogCommand.createSession(session, CatalogSession(node: "locker")))
        for row in try store.read({ try CatalogReader($0).snapshot() }) where row.table == 1 {
            try apply(
                CatalogCommand.key(.put(row.key, value: [], flags: 0, .acquired(by: session)), fence: nil))
        }
        _ = try store.read { try CatalogReader($0).allServices() }
        for node in try store.read({ try CatalogReader($0).nodes() }) {
            try apply(CatalogCommand.deregister(node: node.name, service: nil, check: nil))
        }
    }

    /// A small store with data of each API, from which the seed files are written.
    static func sample() throws -> MemoryStore {
        let sample = try ImportedStore()
        try sample.apply(LedgerCommand.grantLease(LeaseID(7), seconds: 10))
        var put = PutOperation(key: [97], value: [1])
        try sample.apply(KeyValueCommand.put(put))
        put.lease = 7
        try sample.apply(KeyValueCommand.put(put))
        try sample.apply(UserCommand.addUser([117], passwordHash: [1]))
        try sample.apply(TreeCommand.openSession(milliseconds: 1000, password: [1]))
        try sample.apply(CatalogCommand.key(.put([107], value: [1], flags: 2, .none), fence: nil))
        var registration = CatalogRegistration(CatalogNode(name: "n", address: "a"))
        registration.service = CatalogService(id: "w1", name: "web")
        registration.checks = [CatalogCheck(id: "c")]
        try sample.apply(CatalogCommand.register(registration))
        try sample.apply(CatalogCommand.setQuery(CatalogQuery(id: UniqueID(high: 1, low: 2)), isNew: true))
        var document = CatalogDocument(.policy, "1", text: "rules")
        document.alias = "reader"
        try sample.apply(CatalogCommand.changeDocuments([.put(document, index: 0)]))
        return sample.store
    }
}
