import Automata
import Coordination
import Endpoints
import NIOCore
import Serf

// `/v1/agent/` on a server. A request is about the server's own node, unless a client agent has forwarded it.
extension ConsulCall {
    var nodeName: String { agent ?? endpoint.server.settings.nodeName }

    /// Nil if the node's services and checks are only in the catalog.
    private var localAgent: LocalAgent? { agent == nil ? endpoint.server.settings.localAgent : nil }

    func answerAgent(_ route: AgentRoute) throws(ConsulFault) {
        switch route {
        case .about:
            try rights().demand(.read, .agent, nodeName)
            inspect { [self] in .json(try aboutAgent($0)) }
        case .members: inspect { [self] in .json(.list(try members(in: $0))) }
        case .reload, .leave, .join:
            try rights().demand(.write, .agent, nodeName)
            try control(route)
        case .host:
            try rights().demand(.read, .operators)
            respond(.json(HostReport.current))
        case .monitor:
            try rights().demand(.read, .agent, nodeName)
            try monitor()
        case .metrics:
            try rights().demand(.read, .agent, nodeName)
            try showMetrics()
        case .version: respond(.json(AgentDescription.version))
        case .forget(let node): try forceLeave(node)
        default: try answerFromRecords(route)
        }
    }

    // MARK: Permissions

    /// Decides what a request may do that a client agent has sent or forwarded, or that has the recovery token.
    func authorizeAgent(_ route: ConsulRoute) throws(ConsulFault) {
        guard let agent else {
            if case .agentProtocol = route {
                guard isOwn else {
                    throw ConsulFault(.forbidden, "Permission denied: this endpoint is for agents")
                }
                bypassesACLs = true
            } else if route.acceptsRecoveryToken, localAgent?.tokens.isRecovery(secret) == true {
                bypassesACLs = true
            } else if route.concernsAgentRecords, endpoint.server.access.settings.isOn {
                hasRecoveryToken = localAgent?.tokens.isRecovery(secret) == true
            }
            return
        }
        guard !endpoint.service.status.members.contains(where: { CatalogNames.areSame($0.name, agent) })
        else {
            throw ConsulFault(.forbidden, "\(agent) is a server; a client agent cannot use its node name")
        }
        if let agentCluster, endpoint.server.settings.formation()?.nonce ?? agentCluster != agentCluster {
            // The agent learns of this cluster from a heartbeat, and takes other requests to its next server.
            guard case .agentProtocol(.heartbeat) = route else { throw .noLeader }
        }
        let speaksForNode: Bool
        switch route {
        case .agentProtocol(let route):
            speaksForNode = ![.heartbeat, .rights, .dns].contains(route)
            // These judge the request's token themselves, where they need it.
            bypassesACLs = route != .rights
        case .agent(let route): speaksForNode = route.concernsRecords
        default: speaksForNode = false
        }
        if speaksForNode || isAgentUnverified { try demandAgentToken() }
    }

    /// Whoever speaks for a node must be allowed to change it.
    func demandAgentToken() throws(ConsulFault) {
        let access: AccessDesk = endpoint.server.access
        guard access.settings.isOn else { return }
        try now { try access.rights(of: agentSecret, in: $0.all) }.demand(node: nodeName)
    }

    // MARK: Services and checks

    private func answerFromRecords(_ route: AgentRoute) throws(ConsulFault) {
        let settings: ConsulSettings = endpoint.server.settings
        let request: AgentRequest = AgentRequest(
            route: route, query: query, body: body, node: nodeName, datacenter: datacenter,
            usesACLs: settings.access.isOn,
            allowsScripts: agent == nil ? settings.scripts == .all : agentRunsScripts,
            isFromCheckRunner: agent != nil)
        let evaluate: @Sendable (SeenCatalog) throws -> AgentRequest.Outcome = {
            [localAgent] (seen: SeenCatalog) in
            let records: any NodeRecords =
                localAgent.map { LocalNodeRecords(state: $0.store.local, budget: seen.budget) }
                ?? CatalogNodeRecords(reader: seen.all, node: request.node)
            let outcome: AgentRequest.Outcome = try request.evaluate(
                on: records, with: seen.rights, within: seen.budget)
            request.warning.map(localAgent?.settings.warn ?? settings.log)
            return outcome
        }
        if case .service = route { return try awaitService(evaluate) }
        guard route.isQuestion else {
            // It waits for no view, because a service that is stopping may not stay for the response.
            if case .changes(let changes) = try now(evaluate) { apply(changes) }
            return
        }
        inspect { if case .answer(let answer) = try evaluate($0) { answer } else { ConsulAnswer() } }
    }

    /// A client that names the hash of what it knows gets its response when the service has changed.
    private func awaitService(_ evaluate: @escaping @Sendable (SeenCatalog) throws -> AgentRequest.Outcome)
        throws(ConsulFault)
    {
        let (known, node): (String?, String) = (query.values("hash").first, nodeName)
        try find(beyond: known == nil ? 0 : 1) { (seen: SeenCatalog, _) in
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
        perform { [self] in respond(after: localAgent.apply(changes, token: secret)) }
    }

    private func submit(inTurn changes: ArraySlice<NodeChange>) {
        guard let first: NodeChange = changes.first else { return respond(ConsulAnswer()) }
        submit(first.command(on: nodeName)) { [self] (outcome: CatalogOutcome) in
            if case .noSuchPlace = outcome, case .register(_, let checks) = first {
                throw ConsulFault("ServiceID \"\(checks.first?.serviceID ?? "")\" does not exist")
            }
            submit(inTurn: changes.dropFirst())
            endpoint.flush()
            return nil
        }
    }

    /// Sends an empty response, or the error. Call it on the event loop.
    func respond(after work: EventLoopFuture<Void>) { respond(with: work.map { nil }) }

    /// The same with a body, unless it is nil.
    func respond(with work: EventLoopFuture<JSONValue?>) {
        let call: NIOLoopBound<ConsulCall> = NIOLoopBound(self, eventLoop: endpoint.eventLoop)
        let server: ConsulServer = endpoint.server
        work.whenComplete { (result: Result<JSONValue?, any Error>) in
            server.unlessStopped {
                call.eventLoop.execute {
                    do {
                        call.value.respond(try result.get().map { .json($0) } ?? ConsulAnswer())
                    } catch { call.value.fail(error as? ConsulFault ?? ConsulFault("\(error)")) }
                    call.value.endpoint.flush()
                }
            }
        }
    }

    func setAgentToken(_ name: String) throws(ConsulFault) {
        try rights().demand(.write, .agent, nodeName)
        let key: String = try AgentTokens.key(forName: name)
        guard agent == nil else {
            throw ConsulFault("set the tokens of a client agent with --token and --client-token")
        }
        let secret: String = try AgentTokens.secret(in: body)
        perform { [self] in
            endpoint.server.access.tokens.set(key, to: secret)
            respond(
                after: localAgent?.setToken(key, to: secret) ?? endpoint.eventLoop.makeSucceededVoidFuture())
        }
    }

    // MARK: Membership

    private func control(_ route: AgentRoute) throws(ConsulFault) {
        let settings: ConsulSettings = endpoint.server.settings
        if case .join(let address) = route {
            guard agent == nil else {
                throw ConsulFault("this client agent cannot join at run time; upgrade it")
            }
            return respond(after: endpoint.eventLoop.run(settings.actions.join(address)))
        }
        // A client agent of release 0.3 forwards the request only to have it authorized.
        guard agent == nil else { return respond(ConsulAnswer()) }
        guard route == .leave else { return respond(after: endpoint.eventLoop.run(settings.actions.reload)) }
        guard let leave: AgentAction = settings.actions.leave else {
            respond(ConsulAnswer())
            return settings.stop()
        }
        respond(after: endpoint.eventLoop.run(leave))
    }

    /// As in Consul, a node that is still running refutes the claim that it has left.
    private func forceLeave(_ node: String) throws(ConsulFault) {
        try rights().demand(.write, .operators)
        let status: ServiceStatus = endpoint.service.status
        if let server: ServiceMember = status.members.first(where: { $0.name == node }) {
            let isRunning: Bool = server.id == status.memberID || status.reachedMembers.contains(server.id)
            let check: CatalogCheck? = try now { try $0.all.registeredCheck(MemberNodes.check, on: node) }
            // Only the leader's view counts, and the catalog has that.
            let isGone: Bool = status.leaderID == status.memberID || check?.status != CatalogCheck.passing
            guard !isRunning else {
                if let event: AuditEvent = auditEvent.take() {
                    endpoint.server.settings.authorizer.audit.failed(event, because: "the server is running")
                }
                return respond(ConsulAnswer())
            }
            guard status.leaderID != 0 else { throw .noLeader }
            guard isGone else {
                throw ConsulFault(
                    "agent: the server '\(node)' is not marked as failed yet; try again in 10 s")
            }
            return ask(.changeMembers(.remove(ProcessID(server.id)))) { ConsulAnswer() }
        }
        let member: SerfMember? = gossip?.member(node)
        if member?.isRunning == false {
            perform { [self] in gossip?.forceLeave(node, prunes: query.contains("prune")) }
        }
        // A member that is behind could remove a node that has come back, and so end its sessions.
        inspectLinearizably { [self] (seen: SeenCatalog) in
            guard let check: CatalogCheck = try seen.all.registeredCheck(RemoteAgent.check, on: node) else {
                if member?.isPruned == false { return ConsulAnswer() }
                throw ConsulFault("agent: No node found with name '\(node)'")
            }
            guard !check.showsRunningAgent, member?.isRunning != true else { return ConsulAnswer() }
            submit(.deregister(node: node, service: nil, check: nil)) { _ in ConsulAnswer() }
            return nil
        }
    }

    // MARK: Descriptions

    private func description(of member: ServiceMember, in seen: SeenCatalog) throws -> AgentDescription {
        let (host, port): (String, Int64) = MemberNodes.address(of: member)
        let status: ServiceStatus = endpoint.service.status
        // Without a leader the catalog stands still, so the connections of this server decide.
        let isAlive: Bool =
            status.leaderID == 0
            ? member.id == status.memberID || status.reachedMembers.contains(member.id)
            : try seen.all.registeredCheck(MemberNodes.check, on: member.name)?.status
                != CatalogCheck.critical
        return AgentDescription(
            name: member.name, address: host, id: try seen.all.node(member.name)?.id ?? "",
            datacenter: datacenter, serverPort: port, isAlive: isAlive,
            usesACLs: endpoint.server.access.settings.isOn)
    }

    private func members(in seen: SeenCatalog) throws -> [JSONValue] {
        let all: [ServiceMember] = endpoint.service.status.members
        let servers: [JSONValue] = try all.filter { seen.rights.allows(.read, .node, $0.name) }.map {
            var server: AgentDescription = try description(of: $0, in: seen)
            if query.contains("wan") { server.name += ".\(datacenter)" }
            return server.member
        }
        guard !query.contains("wan") else { return servers }
        let agents: [(node: CatalogNode, check: CatalogCheck)] = try RemoteAgent.nodes(
            in: seen, using: endpoint.server.index, besides: all)
        let synodNames = Set(all.map(\.name) + agents.filter { !$0.check.followsGossip }.map(\.node.name))
        let gossiping: [SerfMember] = (gossip?.members ?? []).filter {
            !$0.isPruned && $0.tags[PoolAdmission.clusterTag] == nil && !synodNames.contains($0.name)
                && seen.rights.allows(.read, .node, $0.name)
        }.sorted { $0.name < $1.name }
        try seen.budget.charge(units: gossiping.count)
        let listed = Set(gossiping.map(\.name))
        return servers + gossiping.map(\.json)
            + agents.filter { !listed.contains($0.node.name) }.map {
                AgentDescription(
                    name: $0.node.name, address: $0.node.address, id: $0.node.id, datacenter: datacenter,
                    isAlive: $0.check.status != CatalogCheck.critical
                ).member
            }
    }

    private func aboutAgent(_ seen: SeenCatalog) throws -> JSONValue {
        let (settings, status): (ConsulSettings, ServiceStatus) = (
            endpoint.server.settings, endpoint.service.status
        )
        let node: CatalogNode? = try seen.all.node(nodeName)
        var own: AgentDescription = AgentDescription(
            name: nodeName, address: node?.address ?? "", id: node?.id ?? "", datacenter: datacenter,
            serverPort: agent == nil ? 0 : nil, usesACLs: settings.access.isOn)
        if agent == nil, let member: ServiceMember = status.members.first(where: { $0.id == status.memberID })
        {
            own = try description(of: member, in: seen)
            own.name = nodeName
        }
        return own.about(
            AgentDescription.Details(
                meta: node?.meta ?? NodeSettings.builtInMeta, aclPolicy: settings.access.policy,
                domain: settings.dns.domainText, ports: agent == nil ? settings.ports : nil,
                leaderAddress: endpoint.leaderAddress,
                local: agent == nil ? localAgent?.store.local : nil, status: agent == nil ? status : nil))
    }
}

extension ConsulRoute {
    var concernsAgentRecords: Bool {
        if case .agent(let route) = self { route.concernsRecords } else { false }
    }

    /// Whether the route controls or describes the agent, which `acl.tokens.agent_recovery` allows.
    var acceptsRecoveryToken: Bool {
        switch self {
        case .access(.agentToken): true
        case .agent(let route): !route.concernsRecords && route != .host && route.forgottenNode == nil
        default: false
        }
    }
}

extension AgentRoute {
    var forgottenNode: String? { if case .forget(let node) = self { node } else { nil } }
}

extension ConsulAnswer {
    var contentHash: String? { headers.first { $0.0 == AgentEvaluation.hashHeader }?.1 }
}
