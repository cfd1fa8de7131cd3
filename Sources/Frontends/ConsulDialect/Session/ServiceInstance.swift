import Coordination

/// A service on one node, with how well both are.
struct ServiceInstance {
    let node: CatalogNode
    let service: CatalogService
    /// Those of the node stand first.
    let checks: [CatalogCheck]

    var address: String { service.address.isEmpty ? node.address : service.address }

    /// How much of the clients it is to have.
    var weight: Int64 {
        checks.allSatisfy { $0.status == CatalogCheck.passing }
            ? service.weights.passing : service.weights.warning
    }

    /// Whether clients are sent there.
    func isWell(onlyPassing: Bool = false, ignoring ignored: [String] = []) -> Bool {
        checks.allSatisfy { check in
            ignored.contains(check.id) || check.status == CatalogCheck.passing
                || !onlyPassing && check.status != CatalogCheck.critical
        }
    }
}

/// The checks of nodes, grouped by service, so that a request reads each node's checks once.
struct CheckIndex {
    private var nodes: [[UInt8]: [[UInt8]: [CatalogCheck]]] = [:]

    /// The instance with the checks of its node and its own. The client must be allowed to read both.
    mutating func instance(_ service: CatalogService, on node: CatalogNode, in reader: SeenCatalog) throws
        -> ServiceInstance
    {
        let key = Array(node.name.utf8)
        let groups =
            try nodes[key]
            ?? Dictionary(grouping: reader.all.checks(of: node.name)) {
                CatalogNames.identity(of: $0.serviceID)
            }
        nodes[key] = groups
        let own = service.id.isEmpty ? [] : groups[CatalogNames.identity(of: service.id)] ?? []
        let checks = groups[Self.noService, default: []] + own
        try reader.charge(checks: checks.count, of: service)
        return ServiceInstance(node: node, service: service, checks: checks)
    }

    private static let noService: [UInt8] = CatalogNames.identity(of: "")
}

extension SeenCatalog {
    /// Wherever somebody offers a service of the name, by node.
    func instances(of name: String) throws -> [ServiceInstance] {
        var index = CheckIndex()
        return try offers(of: name).map { try index.instance($0.service, on: $0.node, in: self) }
    }
}
