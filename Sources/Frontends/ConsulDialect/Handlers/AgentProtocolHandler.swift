import Coordination
import NIOCore

/// `/v1/internal/agent/`: the server's side of `AgentProtocolRoute`. Except for `rights`, these requests read without ACLs,
/// so a route that depends on the request's token resolves that token itself.
struct AgentProtocolHandler: CallScoped {
    let call: ConsulCall

    func handle(_ route: AgentProtocolRoute) throws(ConsulFault) {
        switch route {
        case .heartbeat: try answerHeartbeat()
        case .node: try registerAgentNode()
        case .leave: try removeAgentNode()
        case .contents: try showCatalogNodeState()
        case .change: try applyNodeChange()
        case .rights: try showAgentRights()
        case .dns: try resolveForAgent()
        case .certificate: try AgentCertificateHandler(call: call).issue()
        }
    }

    // MARK: The node

    private func claimedNode() throws(ConsulFault) -> CatalogNode {
        var node: CatalogNode = try request.fields().node(meta: "NodeMeta")
        node.name = nodeName
        return node
    }

    /// Throws if another running agent has the node. The name of a failed node is free.
    private func demandOwnership(of wanted: CatalogNode, in reader: CatalogReader) throws {
        guard let owner: CatalogNode = try reader.node(wanted.name),
            try reader.registeredCheck(RemoteAgent.check, on: wanted.name)?.showsRunningAgent == true,
            owner.address != wanted.address
                || !owner.id.isEmpty && !wanted.id.isEmpty && owner.id != wanted.id
        else { return }
        let remedy: String =
            owner.address == wanted.address
            ? "if that agent has stopped, the name is free within 8 s" : "choose another name"
        throw ConsulFault(
            .conflict, "the node name \(wanted.name) is in use by the agent at \(owner.address); \(remedy)")
    }

    private func answerHeartbeat() throws(ConsulFault) {
        let (settings, status): (ConsulSettings, ServiceStatus) = (
            endpoint.server.settings, endpoint.service.status
        )
        guard !settings.protectsServerPort || !request.query.contains(HeartbeatReport.fallbackParameter)
        else {
            throw ConsulFault(.forbidden, "this server accepts client agents only on its server port")
        }
        let wanted: CatalogNode = try claimedNode()
        var report = HeartbeatReport()
        // An agent sends its requests to a server that names a leader.
        endpoint.server.quorum.noteUse()
        if !endpoint.server.quorum.isLost {
            report.isLeader = status.leaderID == status.memberID
            report.leaderAddress = endpoint.leaderAddress
        }
        report.servers = status.members.map { .init(name: $0.name, address: ConsulEndpoint.address(of: $0)) }
        report.formation = settings.formation()
        if let links: StandbyLinks = try? endpoint.service.read({ try StandbyLinks(from: $0) }) {
            report.formation?.links = links
        }
        (report.datacenter, report.domain) = (settings.datacenter, settings.dns.domainText)
        (report.usesACLs, report.aclPolicy) = (settings.access.isOn, settings.access.policy)
        try store.read { (seen: SeenCatalog) in
            report.aclIndex = try seen.all.aclIndex()
            do {
                try AgentAuthorization(call: call).demandAgentToken()
                try demandOwnership(of: wanted, in: seen.all)
            } catch let fault as ConsulFault {
                (report.node, report.reason) = (.refused, fault.text)
                // A deleted or expired agent token must not end the node's sessions. The server port has already
                // established that the sender is one of the cluster's agents.
                if settings.protectsServerPort, let known: CatalogNode = try seen.all.node(nodeName),
                    known.address == wanted.address, known.id == wanted.id
                {
                    endpoint.server.agents.onHeartbeat(of: nodeName)
                }
                return
            }
            guard let known: CatalogNode = try seen.all.node(nodeName) else { return }
            (report.nodeHasID, report.nodeIndex) = (
                !known.id.isEmpty, try seen.all.index(of: .node, nodeName)
            )
            let check: CatalogCheck? = try seen.all.registeredCheck(RemoteAgent.check, on: nodeName)
            endpoint.server.agents.onHeartbeat(of: nodeName)
            if let check, check.isOfOwningAgent, check.showsRunningAgent, known.says(theSameAs: wanted) {
                report.node = check.span > 0 ? .timed : .watched
            }
        }
        call.respond(.json(report.json))
    }

    private func registerAgentNode() throws(ConsulFault) {
        var registration = CatalogRegistration(try claimedNode())
        let check: CatalogCheck = .heartbeat(isTimed: request.query.contains("timed"))
        registration.checks = [check]
        let isRegistered: Bool = try store.read { [node = registration.node] (seen: SeenCatalog) in
            try demandOwnership(of: node, in: seen.all)
            let known: CatalogCheck? = try seen.all.registeredCheck(check.id, on: nodeName)
            return try seen.all.node(nodeName)?.says(theSameAs: node) == true
                && known?.hasDefinition(of: check) == true
        }
        endpoint.server.agents.onHeartbeat(of: nodeName)
        // An update is accepted even when the store is full.
        let update: NodeChange = .update(check: check.id, status: check.status, output: check.output)
        call.submit(isRegistered ? update.command(on: nodeName) : .register(registration)) { _ in
            ConsulAnswer()
        }
    }

    /// With `?keep`, the node only turns critical.
    private func removeAgentNode() throws(ConsulFault) {
        let wanted: CatalogNode = try claimedNode()
        try store.read { try demandOwnership(of: wanted, in: $0.all) }
        let update: NodeChange = .update(
            check: RemoteAgent.check, status: CatalogCheck.critical, output: "Agent has left")
        call.submit(
            request.query.contains("keep")
                ? update.command(on: nodeName) : .deregister(node: nodeName, service: nil, check: nil)
        ) { _ in
            ConsulAnswer()
        }
    }

    // MARK: Its services and checks

    private func showCatalogNodeState() throws(ConsulFault) {
        let node: String = nodeName
        try queryRunner.find { (seen: SeenCatalog, _) in
            var contents = CatalogNodeState(index: try seen.all.index(of: .node, node))
            contents.services = try seen.all.services(of: node).filter { !MemberNodes.isBuiltIn($0) }
            contents.checks = try CatalogNodeRecords(reader: seen.all, node: node).checks()
            return Finding(
                answer: .json(contents.json), index: 1, changed: 1, watched: CatalogKind.node.place(node),
                tells: .nothing)
        }
    }

    /// The agent's token may remove anything from its node, and update the checks that are there. Whatever is new to a
    /// service needs the request's token.
    private func applyNodeChange() throws(ConsulFault) {
        var change = try NodeChange(try request.fields())
        if case .register(let service, let checks) = change {
            try store.read { (seen: SeenCatalog) in
                let records = CatalogNodeRecords(reader: seen.all, node: nodeName)
                guard try seen.all.node(nodeName) != nil else {
                    throw ConsulFault(.serviceUnavailable, "the node \(nodeName) is not registered")
                }
                func rights() throws -> AccessRights {
                    try endpoint.server.access.rights(of: caller.secret, in: seen.all)
                }
                if let service {
                    try rights().demand(registering: service, over: try records.service(service.id))
                }
                for check in checks {
                    let known: CatalogCheck? = try records.check(check.id)
                    if service == nil, checks.count == 1, known?.hasDefinition(of: check) == true {
                        change = .update(check: check.id, status: check.status, output: check.output)
                    } else if !CatalogNames.areSame(known?.serviceID ?? "", check.serviceID),
                        let owner: CatalogService = try records.service(check.serviceID)
                    {
                        try rights().demand(service: owner.name)
                    }
                }
            }
        }
        call.submit(change.command(on: nodeName)) { (outcome: CatalogOutcome) in
            guard case .done(let index) = outcome else {
                throw ConsulFault("the catalog does not have its service")
            }
            return .json(.object(["Index": .number(index)]))
        }
    }

    // MARK: Requests of the agent's clients

    private func showAgentRights() throws(ConsulFault) {
        let access: AccessDesk = endpoint.server.access
        let resolved: ResolvedToken = try store.read { (seen: SeenCatalog) in
            let expiry: UInt64 =
                access.settings.isOn && !caller.secret.isEmpty
                ? try access.token(caller.secret, in: seen.all).expires : 0
            return ResolvedToken(rights: seen.rights, expiry: expiry)
        }
        call.respond(.json(resolved.json))
    }

    private func resolveForAgent() throws(ConsulFault) {
        let question = try AgentDNSQuery(try request.fields())
        endpoint.server.answer(
            toQuestion: question.packet, on: endpoint.eventLoop, isWhole: question.isOverTCP,
            by: question.settings,
            token: caller.secret
        ).hop(to: endpoint.eventLoop).assumeIsolated().whenComplete {
            [self] (result: Result<[UInt8]?, any Error>) in
            call.respond(ConsulAnswer(body: .raw((try? result.get()) ?? []), type: "application/dns-message"))
        }
    }
}

extension CatalogCheck {
    /// The `serfHealth` check of a running client agent.
    ///
    /// - Parameter isTimed: false if the leader watches the agent's heartbeats.
    fileprivate static func heartbeat(isTimed: Bool) -> CatalogCheck {
        var check = CatalogCheck(id: RemoteAgent.check)
        (check.name, check.status, check.output) = (
            "Serf Health Status", passing, "Agent alive and reachable"
        )
        (check.probe, check.span) = (owningAgentMark, isTimed ? 10_000 : 0)
        return check
    }

    /// Whether the two differ at most in their status and output.
    fileprivate func hasDefinition(of other: CatalogCheck) -> Bool {
        withResult(of: other).plan == other.plan
    }
}
