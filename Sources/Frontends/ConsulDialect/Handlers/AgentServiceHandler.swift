import Coordination
import NIOCore

/// The services and checks of the server's own node, below `/v1/agent/`. `AgentRequest` validates and authorizes the request.
struct AgentServiceHandler: CallScoped {
    let call: ConsulCall

    /// Nil if the node's services and checks are only in the catalog.
    private var localAgent: LocalAgent? { endpoint.server.settings.localAgent }

    func handle(_ route: AgentRoute) throws(ConsulFault) {
        let settings: ConsulSettings = endpoint.server.settings
        let agentRequest = AgentRequest(
            route: route, query: request.query, body: request.body, node: nodeName, datacenter: datacenter,
            usesACLs: settings.access.isOn, allowsScripts: settings.scripts == .all)
        let evaluate: @Sendable (SeenCatalog) throws -> AgentRequest.Outcome = {
            [localAgent] (seen: SeenCatalog) in
            let records: any NodeRecords =
                localAgent.map { LocalNodeRecords(state: $0.store.local, budget: seen.budget) }
                ?? CatalogNodeRecords(reader: seen.all, node: agentRequest.node)
            return try agentRequest.evaluate(on: records, with: seen.rights, within: seen.budget)
        }
        if case .service = route { return try awaitService(evaluate) }
        guard route.isQuestion else {
            // It waits for no view, because a service that is stopping may not stay for the response.
            if case .changes(let changes) = try store.read(evaluate) { apply(changes) }
            return
        }
        store.inspect { if case .answer(let answer) = try evaluate($0) { answer } else { ConsulAnswer() } }
    }

    /// A client that names the hash of what it knows gets its response when the service has changed.
    private func awaitService(_ evaluate: @escaping @Sendable (SeenCatalog) throws -> AgentRequest.Outcome)
        throws(ConsulFault)
    {
        let (known, node): (String?, String) = (request.query.values("hash").first, nodeName)
        try queryRunner.find(beyond: known == nil ? 0 : 1) { (seen: SeenCatalog, _) in
            guard case .answer(let answer) = try evaluate(seen) else {
                throw ConsulFault("internal error: no response")
            }
            return Finding(
                answer: answer, index: 1, changed: answer.contentHash == known ? 1 : 2,
                watched: CatalogKind.node.place(node), tells: .nothing)
        }
    }

    private func apply(_ changes: [NodeChange]) {
        guard let localAgent else { return submit(inTurn: changes[...]) }
        guard !checks.catchUpIfPossible() else { return }
        runner.perform { [self] in call.respond(after: localAgent.apply(changes, token: caller.secret)) }
    }

    private func submit(inTurn changes: ArraySlice<NodeChange>) {
        guard let first: NodeChange = changes.first else { return call.respond(ConsulAnswer()) }
        call.submit(first.command(on: nodeName)) { [self] (outcome: CatalogOutcome) in
            if case .noSuchPlace = outcome, case .register(_, let checks) = first {
                throw ConsulFault("ServiceID \"\(checks.first?.serviceID ?? "")\" does not exist")
            }
            submit(inTurn: changes.dropFirst())
            endpoint.flush()
            return nil
        }
    }
}

extension ConsulAnswer {
    var contentHash: String? { headers.first { $0.0 == AgentEvaluation.hashHeader }?.1 }
}
