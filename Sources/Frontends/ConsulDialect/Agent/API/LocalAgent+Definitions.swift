import HTTP

extension LocalAgent {
    /// Registers the definitions of the configuration files as the HTTP API would. Call `synchronize` afterward.
    package func configure(_ definitions: [AgentDefinition]) -> Reconfiguration {
        configure(definitions, evaluate: changes(for:in:))
    }

    /// The servers check the definition's token when it is written to the catalog.
    private func changes(for definition: AgentDefinition, in local: LocalState) throws(ConsulFault)
        -> [NodeChange]
    {
        let request = AgentRequest(
            route: definition.item.kind == .service ? .registerService : .registerCheck,
            query: QueryParameters(uri: ""),
            body: Array(definition.body.utf8),
            node: settings.node, datacenter: "", allowsScripts: settings.scripts != .none)
        let outcome: AgentRequest.Outcome
        do {
            outcome = try request.evaluate(
                on: LocalNodeRecords(state: local, budget: .unlimited), with: .unlimited, within: .unlimited)
        } catch { throw error as? ConsulFault ?? ConsulFault("\(error)") }
        guard case .changes(let changes) = outcome else { return [] }
        return changes
    }
}
