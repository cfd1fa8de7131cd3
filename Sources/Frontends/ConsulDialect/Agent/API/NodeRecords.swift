import Coordination

/// The services and checks of one node, without regard to ACLs. IDs are compared as the catalog compares them.
protocol NodeRecords {
    func service(_ id: String) throws -> CatalogService?
    func check(_ id: String) throws -> CatalogCheck?
    /// In the catalog's order.
    func services() throws -> [CatalogService]
    /// In the catalog's order.
    func checks() throws -> [CatalogCheck]
    func checks(ofService id: String) throws -> [CatalogCheck]
}

/// A node as the catalog has it.
struct CatalogNodeRecords: NodeRecords {
    let reader: CatalogReader
    let node: String

    func service(_ id: String) throws -> CatalogService? { try reader.registeredService(id, on: node) }
    func check(_ id: String) throws -> CatalogCheck? { try reader.registeredCheck(id, on: node) }

    func services() throws -> [CatalogService] {
        try reader.services(of: node).filter { $0.id != MemberNodes.service }
    }

    func checks() throws -> [CatalogCheck] {
        try reader.checks(of: node).filter { $0.id != MemberNodes.check }
    }

    func checks(ofService id: String) throws -> [CatalogCheck] {
        try reader.checks(of: node).filter { CatalogNames.areSame($0.serviceID, id) }
    }
}

/// A node as its agent has it.
struct LocalNodeRecords: NodeRecords {
    let state: LocalState
    let budget: RequestBudget

    func service(_ id: String) throws -> CatalogService? {
        try budget.charge(units: 1)
        return state.services[ItemKey(id)]?.value
    }

    func check(_ id: String) throws -> CatalogCheck? {
        try budget.charge(units: 1)
        return state.checks[ItemKey(id)]?.value
    }

    func services() throws -> [CatalogService] {
        try budget.charge(units: 4 * state.services.count)
        return state.services.keys.sorted().compactMap { state.services[$0]?.value }
    }

    func checks() throws -> [CatalogCheck] {
        try budget.charge(units: 4 * state.checks.count)
        return state.checks.keys.sorted().compactMap { state.checks[$0]?.value }
    }

    func checks(ofService id: String) throws -> [CatalogCheck] {
        try budget.charge(units: state.services[ItemKey(id)]?.checks.count ?? 0)
        return state.checks(ofService: id)
    }
}
