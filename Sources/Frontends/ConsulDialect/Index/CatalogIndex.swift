import Coordination
import Synchronization

/// Finds nodes, services and checks by status, address, name, role or text without reading the whole catalog. Thread-safe.
///
/// The index exists only in this member's memory, so it affects neither the stored data nor the hashes that
/// members compare. It follows the store's history, which names the node of every change and is part of every
/// checkpoint. If the history that it needs has been compacted, it is built again from the catalog.
///
/// Each lookup first brings the index up to the caller's view of the store. It returns candidates, which the
/// caller reads and tests in that view. A response is therefore exactly that of a full scan, even if another
/// thread has already moved the index beyond the view.
final class CatalogIndex: Sendable {
    typealias Term = IndexContents.Term
    typealias Posting = IndexContents.Posting
    private typealias Position = IndexContents.Position

    /// Event loops take this lock, so it is never held while the store is read.
    private let contents: Mutex<IndexContents?> = Mutex(nil)
    /// Held by the worker thread that updates the index, so that other workers do not repeat its work.
    private let workerTurn: Mutex<Void> = Mutex(())
    private let builds: Atomic<Int> = Atomic(0)

    /// If more nodes than this and more than a quarter of all have changed, as after a snapshot restore, a new
    /// index replaces the old one. Updating it in place would hold the lock for too long.
    private static let bulkChangeNodes: Int = 256

    /// How often the whole catalog has been read.
    var buildCount: Int { builds.load(ordering: .relaxed) }

    /// A superset of what matches the term in the view, in the order of the store. ACLs are not applied.
    ///
    /// - Parameter query: allows leaving out the nodes whose checks do not match it.
    func candidates(for term: Term, matching query: SignatureQuery? = nil, in seen: SeenCatalog) throws
        -> [Posting]
    {
        try candidates(for: term, matching: query, in: seen.view, within: seen.budget)
    }

    func candidates(
        for term: Term, matching query: SignatureQuery? = nil, in view: any OrderedReader,
        within budget: RequestBudget
    ) throws -> [Posting] {
        let version: Int64 = try update(from: view, within: budget)
        if let found = contents.withLock({ $0?.candidates(for: term, matching: query, at: version) }) {
            return found
        }
        return try CatalogReader(MeteredView(view, charging: budget)).nodes().map {
            Posting(key: CatalogNames.identity(of: $0.name), ids: nil)
        }
    }

    /// The checks of a large node by service. Returns nil unless the index knows them exactly as the view has them.
    func checkKeys(of node: [UInt8], in seen: SeenCatalog) throws -> IndexContents.CheckKeys? {
        let version: Int64 = try update(from: seen.view, within: seen.budget)
        return contents.withLock { $0?.checkKeys(of: node, at: version) }
    }

    /// Returns nil if a service has changed since the view. The caller then reads the view instead.
    func withServices<Value: Sendable>(in seen: SeenCatalog, _ body: (ServiceDirectory) -> Value) throws
        -> Value?
    {
        try update(from: seen.view, within: seen.budget)
        let version: Int64 = try CatalogReader(seen.view).servicesIndex()
        return contents.withLock { contents in
            guard contents?.position.servicesVersion == version else { return nil }
            return contents.map { body($0.services) }
        }
    }

    /// The counts in the view, or at a later revision.
    func totals(in seen: SeenCatalog) throws -> IndexContents.Totals {
        try update(from: seen.view, within: seen.budget)
        return contents.withLock { $0?.totals } ?? IndexContents.Totals()
    }

    /// The number of nodes at the last update, or 0 before the first. It serves only to estimate a request's cost.
    var estimatedNodeCount: Int { contents.withLock { $0?.totals.nodes ?? 0 } }

    /// Whether the index has been built and lacks changes that the view has.
    func isBehind(_ view: any OrderedReader) throws -> Bool {
        guard contents.withLock({ $0 != nil }) else { return false }
        return !covers(try Self.position(of: view))
    }

    /// Brings the index up to the view, and returns the view's version.
    ///
    /// On an event loop the work is charged to the budget, so a large update moves the request to a worker
    /// thread. There it is free, because a limit that is meant for one request could prevent the index from
    /// ever being built.
    @discardableResult
    func update(from view: any OrderedReader, within budget: RequestBudget) throws -> Int64 {
        let position: Position = try Self.position(of: view)
        guard !covers(position) else { return position.version }
        if budget.isOnEventLoop {
            try advance(to: position, in: MeteredView(view, charging: budget))
        } else {
            try workerTurn.withLock { _ in try advance(to: position, in: view) }
        }
        return position.version
    }

    private static func position(of view: any OrderedReader) throws -> Position {
        let reader = CatalogReader(view)
        let services: Int64 = try reader.servicesIndex()
        let version: Int64 = try max(
            reader.nodesIndex(), services, reader.checksIndex(), reader.sessionsIndex())
        return Position(
            version: version, servicesVersion: services, revision: try LedgerReader(view).revision())
    }

    /// If nothing in the index has changed, this also records the revision, so that no later update has to
    /// search the writes to keys and to other APIs up to there.
    private func covers(_ position: Position) -> Bool {
        contents.withLock { contents in
            guard let known = contents?.position, known.version >= position.version else { return false }
            if known.version == position.version {
                contents?.position.revision = max(known.revision, position.revision)
            }
            return true
        }
    }

    private func advance(to position: Position, in view: any OrderedReader) throws {
        let base: (position: Position, totals: IndexContents.Totals)? = contents.withLock { contents in
            contents.map { ($0.position, $0.totals) }
        }
        guard let base else { return try build(at: position, in: view) }
        guard base.position.version < position.version else { return }
        let start: Int64 = base.position.revision + 1
        guard try start >= CatalogSpace.compactRevision(in: view) else {
            return try build(at: position, in: view)
        }
        let changes = try Changes(from: start, through: position.version, in: view)
        guard changes.nodes.count <= max(Self.bulkChangeNodes, base.totals.nodes / 4) else {
            return try build(at: position, in: view)
        }
        let reader = CatalogReader(view)
        var changed: [(key: [UInt8], entry: IndexContents.NodeEntry?)] = []
        for key in changes.nodes {
            let node: CatalogNode? = try reader.node(Posting(key: key, ids: nil).node)
            changed.append((key, try node.map { try IndexContents.NodeEntry($0, in: reader) }))
        }
        contents.withLock { contents in
            // Another thread may have advanced part of the way. The entries are complete, so they still apply.
            guard let known = contents?.position, known.version < position.version else { return }
            contents?.advance(
                to: position, changed: changed, sessions: base.totals.sessions + changes.sessions)
        }
    }

    private func build(at position: Position, in view: any OrderedReader) throws {
        var built: IndexContents? = try IndexContents(CatalogReader(view), at: position)
        builds.add(1, ordering: .relaxed)
        contents.withLock { contents in
            // The swap lets the old contents be freed outside the lock.
            if contents?.position.version ?? -1 < position.version { swap(&contents, &built) }
        }
    }

    /// What a range of revisions has changed.
    private struct Changes {
        let nodes: Set<[UInt8]>
        /// Sessions created, minus sessions ended.
        let sessions: Int

        init(from start: Int64, through end: Int64, in view: any OrderedReader) throws {
            var nodes: Set<[UInt8]> = []
            var sessionChanges: [Change] = []
            _ = try LedgerReader(view).changes(
                from: start, through: end, byteLimit: .max,
                matching: { space, key in
                    guard space == .catalog else { return false }
                    if key.first == CatalogKind.node.rawValue { nodes.insert([UInt8](key.dropFirst())) }
                    return key.first == CatalogKind.session.rawValue
                }, into: &sessionChanges)
            self.nodes = nodes
            sessions = sessionChanges.reduce(0) { $0 + ($1.kind == .put ? 1 : -1) }
        }
    }
}
