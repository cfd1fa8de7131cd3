import Automata
import Coordination

/// The data of a `CatalogIndex`: for each search term, the nodes, services and checks that match it.
struct IndexContents: Sendable {
    enum Term: Hashable, Sendable {
        /// Nodes that have at least one check.
        case anyCheck
        /// Checks with this status.
        case status(String)
        /// Nodes that have a check with another status than passing.
        case failingCheck
        /// Nodes with this IP address.
        case nodeAddress([UInt8])
        /// Services with this IP address.
        case serviceAddress([UInt8])
        /// Nodes that have a client agent, or had one.
        case clientAgent
        /// Nodes of current and former members of the cluster.
        case member
    }

    /// The matches on one node.
    struct Posting: Sendable {
        /// The node's key in the store, which determines the order of responses.
        let key: [UInt8]
        /// The IDs of the matching services or checks, in the order of the store. If nil, any may match.
        let ids: [String]?

        /// The node's name in lowercase.
        var node: String { String(decoding: key.dropLast(), as: UTF8.self) }
    }

    /// The keys of a node's check IDs, in the order of the store, by the key of their service ID.
    typealias CheckKeys = [[UInt8]: [[UInt8]]]

    /// Up to this many rows, reading them all costs less than asking the index.
    static let smallNodeRows: Int = 32

    static func checkKeys(of node: [UInt8], in reader: CatalogReader) throws -> CheckKeys {
        var found: CheckKeys = [:]
        try reader.visitRows(of: .checks, from: node) { key, stored in
            found[try CheckRow(stored).serviceID.identity, default: []].append([UInt8](key[node.count...]))
            return true
        }
        return found
    }

    /// Everything that the index knows about one node.
    struct NodeEntry: Sendable {
        let key: [UInt8]
        /// The IDs are empty for a term that matches the node itself.
        private(set) var terms: [Term: [String]] = [:]
        fileprivate(set) var instances: [ServiceDirectory.Instance] = []
        /// Nil for a small node.
        private(set) var checkKeys: CheckKeys?
        /// Nil for a node without checks, and once the signature has been moved to its slot.
        fileprivate var signature: CheckSignature?
        fileprivate var signatureSlot: Int?

        init(_ node: CatalogNode, in reader: CatalogReader) throws {
            key = CatalogNames.identity(of: node.name)
            if let address = NameAnswers.address(node.address) { terms[.nodeAddress(address)] = [] }
            if MemberNodes.isMember(node) { terms[.member] = [] }
            try reader.visitRows(of: .services, from: key) { place, stored in
                let service = try ServiceRow(stored)
                instances.append(
                    ServiceDirectory.Instance(
                        place: [UInt8](place), variant: ServiceDirectory.Variant(service)))
                if !service.address.isEmpty, let address = NameAnswers.address(service.address.text) {
                    terms[.serviceAddress(address), default: []].append(service.id.text)
                }
                return true
            }
            let checks: [CatalogCheck] = try reader.checks(of: node.name)
            if !checks.isEmpty {
                terms[.anyCheck] = []
                signature = CheckSignature(
                    node: node.name, checks: checks, services: instances.lazy.map(\.variant))
            }
            if checks.count > IndexContents.smallNodeRows {
                checkKeys = Dictionary(grouping: checks) { CatalogNames.identity(of: $0.serviceID) }
                    .mapValues { $0.map { CatalogNames.identity(of: $0.id) } }
            }
            for check in checks {
                terms[.status(check.status), default: []].append(check.id)
                if check.status != CatalogCheck.passing { terms[.failingCheck] = [] }
                if check.isOfClientAgent, CatalogNames.areSame(check.id, RemoteAgent.check) {
                    terms[.clientAgent] = []
                }
            }
        }
    }

    struct Totals: Equatable, Sendable {
        var nodes: Int = 0
        var serviceInstances: Int = 0
        var sessions: Int = 0
    }

    /// The point in the store's history that the contents describe.
    struct Position: Sendable {
        /// The revision of the last change of a node, service, check or session.
        let version: Int64
        /// The revision of the last change of a service.
        let servicesVersion: Int64
        /// The store's revision. Nothing in the index has changed between `version` and it.
        var revision: Int64
    }

    /// The number of node updates that are remembered for readers of older views.
    static let recentUpdateLimit: Int = 1024

    var position: Position
    private(set) var totals = Totals()
    private(set) var services = ServiceDirectory()
    private var nodes: [[UInt8]: NodeEntry] = [:]
    /// Each list is sorted by key.
    private var postings: [Term: [Posting]] = [:]
    private var signatures = SignatureTable()
    /// Oldest first. It is complete for versions after `oldestVersion`.
    private var recentUpdates: [(version: Int64, key: [UInt8])] = []
    private var oldestVersion: Int64

    /// Reads the whole catalog.
    init(_ reader: CatalogReader, at position: Position) throws {
        self.position = position
        oldestVersion = position.version
        totals.sessions = try reader.sessions().count
        for node in try reader.nodes() {
            let entry = try NodeEntry(node, in: reader)
            replace(entry.key, with: entry)
        }
    }

    /// Moves to a later position.
    ///
    /// - Parameter changed: every node that has changed since the current position, with nil if it is gone.
    mutating func advance(to position: Position, changed: [(key: [UInt8], entry: NodeEntry?)], sessions: Int)
    {
        self.position = position
        totals.sessions = sessions
        for (key, entry) in changed {
            replace(key, with: entry)
            recentUpdates.append((position.version, key))
        }
        guard recentUpdates.count > 2 * Self.recentUpdateLimit else { return }
        let excess: Int = recentUpdates.count - Self.recentUpdateLimit
        oldestVersion = recentUpdates[excess - 1].version
        recentUpdates.removeFirst(excess)
    }

    /// A superset of the matches at `version`, which must not be later than the contents. Returns nil if the
    /// version is too old.
    ///
    /// - Parameter query: allows leaving out the nodes whose signature does not match it.
    func candidates(for term: Term, matching query: SignatureQuery?, at version: Int64) -> [Posting]? {
        guard version >= oldestVersion else { return nil }
        var found: [Posting] = postings[term] ?? []
        // If the query matches many nodes, reading all candidates costs little more than reading those.
        if let query, let keys: [[UInt8]] = signatures.nodes(matching: query, limit: found.count / 2) {
            found = keys.compactMap { Self.place(of: $0, in: found) }.sorted().map { found[$0] }
        }
        // A node that has changed since then may have matched in any way.
        for update in recentUpdates.reversed() {
            guard update.version > version else { break }
            Self.set(Posting(key: update.key, ids: nil), in: &found)
        }
        return found
    }

    /// Returns nil for a small node, and if the node may have changed since `version`.
    func checkKeys(of node: [UInt8], at version: Int64) -> CheckKeys? {
        guard version >= oldestVersion else { return nil }
        for update in recentUpdates.reversed() {
            guard update.version > version else { break }
            if update.key == node { return nil }
        }
        return nodes[node]?.checkKeys
    }

    private mutating func replace(_ key: [UInt8], with entry: NodeEntry?) {
        let old: NodeEntry? = nodes[key]
        var entry: NodeEntry? = entry
        let instances: [ServiceDirectory.Instance] = services.replace(
            old?.instances ?? [], with: entry?.instances ?? [])
        entry?.instances = instances
        if let slot: Int = old?.signatureSlot { signatures.remove(slot) }
        if let signature: CheckSignature = entry?.signature.take() {
            entry?.signatureSlot = signatures.insert(signature, ofNode: key)
        }
        nodes[key] = entry
        totals.nodes = nodes.count
        totals.serviceInstances += instances.count - (old?.instances.count ?? 0)
        for (term, _) in old?.terms ?? [:] where entry?.terms[term] == nil {
            let index: Int = Self.lowerBound(of: key, in: postings[term] ?? [])
            postings[term]?.remove(at: index)
            if postings[term]?.isEmpty == true { postings[term] = nil }
        }
        for (term, ids) in entry?.terms ?? [:] {
            Self.set(Posting(key: key, ids: ids.isEmpty ? nil : ids), in: &postings[term, default: []])
        }
    }

    /// Whether a list of candidates has the node with this key.
    static func contains(_ key: [UInt8], in list: [Posting]) -> Bool { place(of: key, in: list) != nil }

    private static func place(of key: [UInt8], in list: [Posting]) -> Int? {
        let index: Int = lowerBound(of: key, in: list)
        return index < list.count && list[index].key == key ? index : nil
    }

    private static func set(_ posting: Posting, in list: inout [Posting]) {
        let index: Int = lowerBound(of: posting.key, in: list)
        if index < list.count, list[index].key == posting.key {
            list[index] = posting
        } else {
            list.insert(posting, at: index)
        }
    }

    private static func lowerBound(of key: [UInt8], in list: [Posting]) -> Int {
        list.indices.partitionPoint { ServiceDirectory.precedes(list[$0].key, key) }
    }
}
