import Automata
import Coordination
import Endpoints
import HTTP
import NIOCore
import Serf

/// `/v1/agent/` on a server: describes and controls this server. Of these requests, a client agent can forward only
/// `members` and `force-leave`, which are about the cluster.
struct AgentHandler: CallScoped {
    let call: ConsulCall

    func handle(_ route: AgentRoute) throws(ConsulFault) {
        switch route {
        case .about:
            try store.rights().demand(.read, .agent, nodeName)
            store.inspect { [self] in .json(try aboutAgent($0)) }
        case .members: store.inspect { [self] in .json(.list(try members(in: $0))) }
        case .reload, .leave, .join:
            try store.rights().demand(.write, .agent, nodeName)
            if !checks.catchUpIfPossible() { try control(route) }
        case .host:
            try store.rights().demand(.read, .operators)
            call.respond(.json(HostReport.current))
        case .monitor:
            try store.rights().demand(.read, .agent, nodeName)
            try monitor()
        case .metrics:
            try store.rights().demand(.read, .agent, nodeName)
            try showMetrics()
        case .version: call.respond(.json(AgentDescription.version))
        case .forget(let node): try forceLeave(node)
        default: try AgentServiceHandler(call: call).handle(route)
        }
    }

    func setToken(_ name: String) throws(ConsulFault) {
        try store.rights().demand(.write, .agent, nodeName)
        guard !checks.catchUpIfPossible() else { return }
        let key: String = try AgentTokens.key(forName: name)
        let secret: String = try AgentTokens.secret(in: request.body)
        runner.perform { [self] in
            endpoint.server.access.tokens.set(key, to: secret)
            call.respond(
                after: endpoint.server.settings.localAgent?.setToken(key, to: secret)
                    ?? endpoint.eventLoop.makeSucceededVoidFuture())
        }
    }

    /// Streams the server log. A level below the server's `--log-level` adds no lines.
    private func monitor() throws(ConsulFault) {
        let name = request.query.values("loglevel").first ?? ""
        guard let level = LogReaders.Level(name: name) else {
            throw ConsulFault(.badRequest, "Bad request: Unknown log level: \(name)")
        }
        audit.logOutcome(ConsulAnswer())
        guard let connection = call.takeConnection() else { return }
        endpoint.server.settings.logReaders.add(
            connection, from: level, wantsJSON: request.query.contains("logjson"), on: endpoint.eventLoop)
    }

    private func showMetrics() throws(ConsulFault) {
        let totals: IndexContents.Totals = try store.read { try endpoint.server.index.totals(in: $0) }
        let autopilot: AutopilotReport = try store.read {
            try AutopilotReport(endpoint.service.status, in: $0.all)
        }
        let readings =
            AgentMetrics.readings(of: endpoint.service, totals: totals, autopilot: autopilot)
            + endpoint.server.writeLatencies.readings
            + AgentMetrics.readings(of: endpoint.server.pool.counters)
        call.respond(AgentMetrics.answer(readings, to: request.query))
    }

    // MARK: Membership

    private func control(_ route: AgentRoute) throws(ConsulFault) {
        let settings: ConsulSettings = endpoint.server.settings
        if case .join(let address) = route {
            return call.respond(after: endpoint.eventLoop.run(settings.actions.join(address)))
        }
        guard route == .leave else {
            return call.respond(after: endpoint.eventLoop.run(settings.actions.reload))
        }
        guard let leave: AgentAction = settings.actions.leave else {
            call.respond(ConsulAnswer())
            return settings.stop()
        }
        call.respond(after: endpoint.eventLoop.run(leave))
    }

    /// As in Consul, a node that is still running refutes the claim that it has left.
    private func forceLeave(_ node: String) throws(ConsulFault) {
        try store.rights().demand(.write, .operators)
        let status: ServiceStatus = endpoint.service.status
        if let server: ServiceMember = status.members.first(where: { $0.name == node }) {
            let isRunning: Bool = server.id == status.memberID || status.reachedMembers.contains(server.id)
            let check: CatalogCheck? = try store.read {
                try $0.all.registeredCheck(MemberNodes.check, on: node)
            }
            // Only the leader's view counts, and the catalog has that.
            let isGone: Bool = status.leaderID == status.memberID || check?.status != CatalogCheck.passing
            guard !isRunning else {
                audit.logFailure(because: "the server is running")
                return call.respond(ConsulAnswer())
            }
            guard status.leaderID != 0 else { throw .noLeader }
            guard isGone else {
                throw ConsulFault(
                    "agent: the server '\(node)' is not marked as failed yet; try again in 10 s")
            }
            return call.ask(.changeMembers(.remove(ProcessID(server.id)))) { ConsulAnswer() }
        }
        let member: SerfMember? = endpoint.server.gossip?.member(node)
        if member?.isRunning == false {
            runner.perform { [self] in
                endpoint.server.gossip?.forceLeave(node, prunes: request.query.contains("prune"))
            }
        }
        // A member that is behind could remove a node that has come back, and so end its sessions.
        store.inspectLinearizably { [self] (seen: SeenCatalog) in
            guard let check: CatalogCheck = try seen.all.registeredCheck(RemoteAgent.check, on: node) else {
                if member?.isPruned == false { return ConsulAnswer() }
                throw ConsulFault("agent: No node found with name '\(node)'")
            }
            guard !check.showsRunningAgent, member?.isRunning != true else { return ConsulAnswer() }
            call.submit(.deregister(node: node, service: nil, check: nil)) { _ in ConsulAnswer() }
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
            if request.query.contains("wan") { server.name += ".\(datacenter)" }
            return server.member
        }
        guard !request.query.contains("wan") else { return servers }
        let agents: [(node: CatalogNode, check: CatalogCheck)] = try RemoteAgent.nodes(
            in: seen, using: endpoint.server.index, besides: all)
        let synodNames = Set(all.map(\.name) + agents.filter { !$0.check.followsGossip }.map(\.node.name))
        let gossiping: [SerfMember] = (endpoint.server.gossip?.members ?? []).filter {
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
        var own = AgentDescription(
            name: nodeName, address: node?.address ?? "", id: node?.id ?? "", datacenter: datacenter,
            serverPort: 0, usesACLs: settings.access.isOn)
        if let member: ServiceMember = status.members.first(where: { $0.id == status.memberID }) {
            own = try description(of: member, in: seen)
            own.name = nodeName
        }
        return own.about(
            AgentDescription.Details(
                meta: node?.meta ?? NodeSettings.builtInMeta, aclPolicy: settings.access.policy,
                domain: settings.dns.domainText, ports: settings.ports,
                leaderAddress: endpoint.leaderAddress,
                local: settings.localAgent?.store.local, status: status))
    }
}
