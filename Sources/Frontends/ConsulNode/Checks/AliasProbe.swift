import Coordination

/// A check that is as well as another node, or as a service there.
struct AliasProbe: Sendable {
    /// Empty for the node that the check is of.
    let node: String
    let service: String

    func missing(on node: String) -> Probe.Result {
        .init(status: CatalogCheck.critical, output: "Service \(service) could not be found on node \(node)")
    }

    /// - Parameter checks: all of the node.
    func result(of checks: [CatalogCheck]) -> Probe.Result {
        let checks = checks.filter { check in
            check.type != "alias"
                && (check.serviceID.isEmpty || CatalogNames.areSame(check.serviceID, service))
        }
        for status in [CatalogCheck.critical, CatalogCheck.warning] {
            guard let check = checks.first(where: { $0.status == status }) else { continue }
            return .init(status: status, output: "Aliased check \"\(check.name)\" failing: \(check.output)")
        }
        return .init(
            status: CatalogCheck.passing, output: checks.isEmpty ? "No checks found." : "All checks passing.")
    }
}
