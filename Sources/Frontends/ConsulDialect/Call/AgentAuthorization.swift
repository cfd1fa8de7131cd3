import Coordination
import Endpoints

/// Authorizes a request that an agent has sent or forwarded, or that has the recovery token, and sets its
/// `Caller.Authority`.
struct AgentAuthorization: CallScoped {
    let call: ConsulCall

    func authorize(_ route: ConsulRoute) throws(ConsulFault) {
        guard let agent: String = caller.agent else { return try authorizeDirectRequest(route) }
        guard !endpoint.service.status.members.contains(where: { CatalogNames.areSame($0.name, agent) })
        else {
            throw ConsulFault(.forbidden, "\(agent) is a server; a client agent cannot use its node name")
        }
        if let cluster: UInt64 = caller.agentCluster,
            endpoint.server.settings.formation()?.nonce ?? cluster != cluster
        {
            // The agent learns of this cluster from a heartbeat, and takes other requests to its next server.
            guard case .agentProtocol(.heartbeat) = route else { throw .noLeader }
        }
        var speaksForNode: Bool = false
        switch route {
        case .agentProtocol(let route):
            speaksForNode = ![.heartbeat, .rights, .dns].contains(route)
            // These judge the request's token themselves, where they need it.
            if route != .rights { call.caller.authority = .unrestricted }
        case .agent(.members), .agent(.forget): break
        // These would act on this server, although the client has addressed its agent.
        case .agent, .access(.agentToken):
            throw ConsulFault(
                .forbidden, "a client agent must serve this request itself; upgrade the agent on \(agent)")
        default: break
        }
        if speaksForNode || caller.isAgentUnverified { try demandAgentToken() }
    }

    private func authorizeDirectRequest(_ route: ConsulRoute) throws(ConsulFault) {
        if case .agentProtocol = route {
            guard caller.isOwn else { throw .onlyForAgents }
            call.caller.authority = .unrestricted
        } else if route.acceptsRecoveryToken, hasRecoveryToken {
            call.caller.authority = .unrestricted
        } else if route.concernsAgentRecords, endpoint.server.access.settings.isOn, hasRecoveryToken {
            call.caller.authority = .agentRecovery
        }
    }

    private var hasRecoveryToken: Bool {
        endpoint.server.settings.localAgent?.tokens.isRecovery(caller.secret) == true
    }

    /// Throws unless the agent's token may change the agent's node.
    func demandAgentToken() throws(ConsulFault) {
        let access: AccessDesk = endpoint.server.access
        guard access.settings.isOn else { return }
        try store.read { try access.rights(of: caller.agentSecret, in: $0.all) }.demand(node: nodeName)
    }
}

extension ConsulFault {
    /// The response to a client that requests an `AgentProtocolRoute`.
    static var onlyForAgents: ConsulFault {
        ConsulFault(.forbidden, "Permission denied: this endpoint is for agents")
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
