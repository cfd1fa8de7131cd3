import Automata
import Coordination

/// The part of the Consul state that clients can read. The model computes it, and the checker reads it from a
/// store. Names of nodes, services and checks are lowercased where they serve as dictionary keys.
struct ConsulState: Equatable {
    struct Versioned<Value: Equatable>: Equatable {
        var value: Value
        var created: Int64
        var modified: Int64
    }

    struct Key: Equatable {
        var value: [UInt8] = []
        var flags: UInt64 = 0
        var session: UniqueID?
        var lockIndex: UInt64 = 0
    }

    struct Tombstone: Equatable {
        let deleted: Int64
        let lockIndex: UInt64
    }

    struct Node: Equatable {
        let name: String
        let address: String
    }

    struct Service: Equatable {
        let name: String
        let port: Int64
    }

    struct Check: Equatable {
        let id: String
        /// Empty for a node check.
        let service: String
        let ttlMillis: UInt64
        var status: String
        var output: String

        var isCritical: Bool { status == CatalogCheck.critical }
    }

    struct Session: Equatable {
        let node: String
        /// The node checks, then the service checks.
        let checks: [String]
        let deletesKeys: Bool
        let ttlMillis: UInt64
        let lockDelayMillis: UInt64
    }

    /// Identifies a service or a check.
    struct ID: Hashable {
        let node: String
        let id: String

        init(_ id: String, on node: String) { (self.node, self.id) = (node.lowercased(), id.lowercased()) }
    }

    var keys: [[UInt8]: Versioned<Key>] = [:]
    var tombstones: [[UInt8]: Tombstone] = [:]
    var nodes: [String: Versioned<Node>] = [:]
    var services: [ID: Versioned<Service>] = [:]
    var checks: [ID: Versioned<Check>] = [:]
    var sessions: [UniqueID: Session] = [:]

    init() {}

    init(_ reader: CatalogReader) throws {
        try reader.visitTree([]) { keys[$0] = Versioned($1) }
        try reader.visitDeletions(below: []) { tombstones[$0] = Tombstone(deleted: $1, lockIndex: $2) }
        for node in try reader.nodes() {
            nodes[node.name.lowercased()] = Versioned(node)
            for service in try reader.services(of: node.name) {
                services[ID(service.id, on: node.name)] = Versioned(service)
            }
            for check in try reader.checks(of: node.name) {
                checks[ID(check.id, on: node.name)] = Versioned(check)
            }
        }
        for (id, session) in try reader.sessions() { sessions[id] = Session(session) }
    }

    /// What a query about the node returns.
    func selecting(node: String) -> ConsulState {
        var part = ConsulState()
        part.nodes[node] = nodes[node]
        part.services = services.filter { $0.key.node == node }
        part.checks = checks.filter { $0.key.node == node }
        return part
    }

    /// What a health query about the service name returns.
    func selecting(service name: String) -> ConsulState {
        var part = ConsulState()
        for (id, service) in services where service.value.name == name {
            part.services[id] = service
            part.nodes[id.node] = nodes[id.node]
            for (other, check) in checks
            where other.node == id.node && ["", id.id].contains(check.value.service) {
                part.checks[other] = check
            }
        }
        return part
    }

    /// Lists the entries that differ, in an order that is the same in every run.
    func differences(from expected: ConsulState) -> String {
        func compare<Name, Value: Equatable>(_ table: KeyPath<ConsulState, [Name: Value]>) -> [String] {
            let (found, wanted): ([Name: Value], [Name: Value]) = (
                self[keyPath: table], expected[keyPath: table]
            )
            return Set(found.keys).union(wanted.keys).filter { found[$0] != wanted[$0] }.map {
                "\($0) is \(found[$0] as Any) instead of \(wanted[$0] as Any)"
            }
        }
        let tables: [[String]] = [
            compare(\.keys), compare(\.tombstones), compare(\.nodes), compare(\.services), compare(\.checks),
            compare(\.sessions),
        ]
        return tables.joined().sorted().joined(separator: "; ")
    }
}

extension ConsulState.Versioned {
    /// Returns the record after a write at `revision`. A write that changes nothing keeps the indexes.
    static func writing(_ value: Value, over old: Self?, at revision: Int64) -> Self {
        if let old, old.value == value { return old }
        return Self(value: value, created: old?.created ?? revision, modified: revision)
    }

    init(_ key: CatalogKey) where Value == ConsulState.Key {
        self.init(
            value: Value(value: key.value, flags: key.flags, session: key.session, lockIndex: key.lockIndex),
            created: key.created, modified: key.modified)
    }

    init(_ node: CatalogNode) where Value == ConsulState.Node {
        self.init(
            value: Value(name: node.name, address: node.address), created: node.created,
            modified: node.modified)
    }

    init(_ service: CatalogService) where Value == ConsulState.Service {
        self.init(
            value: Value(name: service.name, port: service.port), created: service.created,
            modified: service.modified)
    }

    init(_ check: CatalogCheck) where Value == ConsulState.Check {
        self.init(
            value: Value(
                id: check.id, service: check.serviceID, ttlMillis: check.span, status: check.status,
                output: check.output), created: check.created, modified: check.modified)
    }
}

extension ConsulState.Session {
    init(_ session: CatalogSession) {
        self.init(
            node: session.node.lowercased(),
            checks: (session.nodeChecks + (session.serviceChecks ?? []).map(\.id)).map { $0.lowercased() },
            deletesKeys: session.behavior == .delete, ttlMillis: session.span,
            lockDelayMillis: session.lockDelay.nanoseconds / 1_000_000)
    }
}
