import Automata

/// The checks of one node, sorted so that removing all of its services does not search them once per service.
struct ChecksByService {
    private let checks: [CatalogCheck]
    /// The key of each check's service ID with the check's position, in ascending order of both.
    private let order: [(key: [UInt8], position: Int)]

    init(_ checks: [CatalogCheck]) {
        self.checks = checks
        order = checks.indices.map { (key: CatalogNames.key(checks[$0].serviceID), position: $0) }.sorted {
            (compareBytes($0.key, $1.key), $0.position) < (0, $1.position)
        }
    }

    /// A superset of the checks whose service ID is canonically equivalent to this one, in their first order.
    func candidates(for serviceID: String) -> [CatalogCheck] {
        guard CatalogNames.hasOneKey(serviceID) else { return checks }
        let key: [UInt8] = CatalogNames.key(serviceID)
        let low: Int = order.indices.partitionPoint { compareBytes(order[$0].key, key) < 0 }
        return order[low...].prefix { $0.key == key }.map { checks[$0.position] }
    }
}
