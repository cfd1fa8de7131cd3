import Coordination
import Endpoints
import HTTP
import NIOHTTP1

/// Who has sent a request, and where its permissions come from.
///
/// The credentials never change. `authority` changes only during admission, before a handler runs. The permissions of a
/// token are not stored here: they are resolved in each view of the store, so a revocation also affects a query that waits.
struct Caller {
    enum Authority {
        /// The ACLs of the request's token apply.
        case token
        /// The request is about the agent's services and checks, and has the agent's recovery token.
        case agentRecovery
        /// Admission has authorized the request by other means than its token's ACLs.
        case unrestricted
    }

    /// The secret ID of the request's token. Empty if it has none.
    let secret: String
    /// As `secret`, but empty if the client sent none and got the default token of its client agent.
    let presentedSecret: String
    /// Whether this server's own agent has sent the request.
    let isOwn: Bool
    /// The node name of the client agent that has sent or forwarded the request.
    let agent: String?
    /// The secret ID of the agent's own token.
    let agentSecret: String
    /// The nonce of the `ClusterFormation` that the agent keeps to.
    let agentCluster: UInt64?
    /// Whether the agent has to show its token with every request.
    let isAgentUnverified: Bool
    /// The address of the connection, for `ClientTraffic`.
    private let address: ClientLabel
    var authority: Authority = .token
    /// The accessor ID of the request's token, once a write has been authorized with it.
    var accessor: String = ""

    init(_ headers: HTTPHeaders, _ query: QueryParameters, from address: ClientLabel, at server: ConsulServer)
    {
        self.address = address
        secret = Self.secret(query, headers)
        presentedSecret = headers.contains(name: RemoteAgent.defaultTokenHeader) ? "" : secret
        isOwn = headers.first(name: ConsulServer.markHeader) == server.ownMark
        agent = headers.first(name: RemoteAgent.nodeHeader).flatMap { $0.isEmpty ? nil : $0 }
        isAgentUnverified = agent != nil && headers.contains(name: RemoteAgent.unverifiedHeader)
        agentCluster =
            agent == nil
            ? nil : headers.first(name: RemoteAgent.clusterHeader).flatMap { UInt64($0, radix: 16) }
        agentSecret = headers.first(name: RemoteAgent.tokenHeader) ?? ""
    }

    /// Finds the token in a request, in Consul's order of precedence.
    static func secret(_ query: QueryParameters, _ headers: HTTPHeaders) -> String {
        if let token = query.values("token").first, !token.isEmpty { return token }
        if let token = headers.first(name: "x-consul-token"), !token.isEmpty { return token }
        let parts = headers.first(name: "authorization")?.split(separator: " ") ?? []
        return parts.count == 2 && parts[0].lowercased() == "bearer" ? String(parts[1]) : ""
    }

    /// Resolves the caller's permissions in `view`, and returns the state as the caller may see it.
    func catalog(
        in view: any OrderedReader, _ access: AccessDesk, within budget: RequestBudget,
        recordingTo reads: ReadSet? = nil
    ) throws -> SeenCatalog {
        var seen = try SeenCatalog(
            view, for: authority == .token ? secret : nil, access, within: budget, recordingTo: reads)
        if authority == .agentRecovery { seen.rights = .agentRecovery }
        return seen
    }

    /// Names the caller for `ClientTraffic` and the audit log. The principal is `accessor`.
    func label(at server: ConsulServer) -> ClientLabel {
        guard !isOwn else {
            return ClientLabel(address: "agent \(server.settings.nodeName)", principal: accessor.utf8)
        }
        return accessor.isEmpty ? address : address.naming(accessor.utf8)
    }
}
