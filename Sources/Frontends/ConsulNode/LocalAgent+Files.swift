import ConsulWire
import Coordination

// The services and checks that the configuration files define.
extension LocalAgent {
    /// What `configure` has done.
    package struct Reconfiguration: Sendable {
        fileprivate var changes: [NodeChange] = []
        /// The number of services and checks that the files no longer define.
        package fileprivate(set) var removed: Int = 0
        /// Why definitions were left out.
        package fileprivate(set) var errors: [String] = []
    }

    /// Whether a file has defined the service that the agent has under this ID.
    package func isFromFile(service id: String) -> Bool {
        store.withLocal { $0.services[ItemKey(id)]?.origin.source == .file }
    }

    /// Registers the definitions, and removes what earlier files had defined beyond them. Checks that exist keep their
    /// status. Call `synchronize` afterward.
    ///
    /// - Parameter evaluate: returns the changes that registering a definition makes.
    package func configure(
        _ definitions: [AgentDefinition],
        evaluate: (AgentDefinition, LocalState) throws(ConsulFault) -> [NodeChange]
    ) -> Reconfiguration {
        var result = Reconfiguration()
        for definition in definitions {
            do {
                try store.commit { (local: inout LocalState) throws(ConsulFault) in
                    var changes: [NodeChange] = try evaluate(definition, local)
                    try admit(changes, to: local)
                    changes += takeInheritedUpdates(for: changes)
                    result.changes += changes
                    return changes.map { ($0, LocalState.Origin(source: .file, token: definition.token)) }
                }
            } catch { result.errors.append("cannot register \(definition.item.label): \(error.text)") }
        }
        let wanted: Set<AgentDefinition.Item> = Set(definitions.flatMap(\.items))
        try? store.commit { (local: inout LocalState) in
            let services: [NodeChange] = local.services.values
                .filter { $0.origin.source == .file && !wanted.contains(.init(.service, $0.value.id)) }
                .map { .removeService($0.value.id) }
            let checks: [NodeChange] = local.checks.values
                .filter { $0.origin.source == .file && !wanted.contains(.init(.check, $0.value.id)) }
                .map { .removeCheck($0.value.id) }
            result.removed = services.count + checks.count
            result.changes += checks + services
            return (checks + services).map { ($0, LocalState.Origin(source: .file)) }
        }
        onChanged(result.changes)
        return result
    }

    /// Why the servers have refused parts of a reconfiguration.
    package func refusals(of reconfiguration: Reconfiguration) -> [String] {
        sync.refusals(of: reconfiguration.changes)
    }
}

extension AgentDefinition.Item {
    /// How messages name the item.
    package var label: String { "\(kind.rawValue) \"\(id)\"" }
}
