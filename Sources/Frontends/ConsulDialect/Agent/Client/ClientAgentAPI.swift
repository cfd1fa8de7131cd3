import Coordination
import HTTP
import NIOCore
import NIOHTTP1
import NIOPosix

/// Serves the requests that a client agent answers by itself, also while no server is available.
package final class ClientAgentAPI: Sendable {
    /// What the agent knows about the servers at one moment.
    package struct ClusterView: Sendable {
        /// The most recent response of any server.
        package var report: HeartbeatReport?
        /// The addresses in `report` whose servers respond.
        package var responding: [String] = []
        package var hasServer: Bool = false

        package init() {}
    }

    /// A request that is served here.
    package struct Request: Sendable {
        fileprivate let route: ConsulRoute
        fileprivate let head: HTTPRequestHead

        /// Set for `agent/monitor`. If its response has status 200, the caller streams the log instead.
        package var logLevel: LogReaders.Level? {
            guard case .agent(.monitor) = route, head.method == .GET else { return nil }
            return LogReaders.Level(name: QueryParameters(uri: head.uri).values("loglevel").first ?? "")
        }
    }

    package struct Response: Sendable {
        package let status: HTTPResponseStatus
        package let headers: HTTPHeaders
        package let body: [UInt8]
    }

    /// The work that a request may do on the event loop.
    private static let eventLoopUnits: Int = 1024

    private let agent: LocalAgent
    private let identity: NodeIdentity
    private let resolver: TokenResolver
    private let actions: AgentActions
    private let ports: (http: Int, https: Int, dns: Int)

    package init(
        _ agent: LocalAgent, identity: NodeIdentity, resolver: TokenResolver, actions: AgentActions,
        ports: (http: Int, https: Int, dns: Int)
    ) {
        (self.agent, self.identity, self.resolver, self.actions, self.ports) = (
            agent, identity, resolver, actions, ports
        )
    }

    /// Nil for a request that goes to the servers.
    package func request(for head: HTTPRequestHead, hasServer: () -> Bool) -> Request? {
        guard case .path(let path) = RequestTarget(head.method, head.uri),
            path.hasPrefix("/v1/agent/") || path.hasPrefix("/v1/internal/"),
            let route = ConsulRoute(path: path)
        else { return nil }
        switch route {
        case .agent(.forget), .operators: return nil
        // The relay tells another agent that this one is not a server.
        case .agentProtocol where head.headers.contains(name: RemoteAgent.nodeHeader): return nil
        // No server knows this agent's recovery token.
        case .agent(.members) where hasServer() && !agent.tokens.isRecovery(Self.secret(of: head)): return nil
        default: return Request(route: route, head: head)
        }
    }

    /// The token of a request; empty if it has none.
    package static func secret(of head: HTTPRequestHead) -> String {
        Caller.secret(QueryParameters(uri: head.uri), head.headers)
    }

    /// - Parameter wait: ends a blocking query early when it is completed. The caller must complete it in the end.
    package func respond(
        to request: Request, body: [UInt8], _ cluster: ClusterView, wait: EventLoopPromise<Void>
    ) -> EventLoopFuture<Response> {
        let loop: any EventLoop = wait.futureResult.eventLoop
        let query = QueryParameters(uri: request.head.uri)
        let shown: String = Self.secret(of: request.head)
        return loop.makeCompletedFuture { try Self.validate(request, query) }.flatMap {
            [self] () -> EventLoopFuture<AccessRights> in
            if agent.tokens.isRecovery(shown) {
                if request.route.acceptsRecoveryToken { return loop.makeSucceededFuture(.unlimited) }
                if request.route.concernsAgentRecords, resolver.usesACLs {
                    return loop.makeSucceededFuture(.agentRecovery)
                }
            }
            return resolver.rights(
                of: shown.isEmpty ? agent.tokens.standard : shown, hasServer: cluster.hasServer, on: loop)
        }.flatMap { [self] (rights: AccessRights) -> EventLoopFuture<ConsulAnswer> in
            do {
                guard case .agent(let route) = request.route, route.concernsRecords else {
                    return try answer(request.route, query, body, rights, cluster, on: loop)
                }
                let evaluated = AgentRequest(
                    route: route, query: query, body: body, node: identity.name,
                    datacenter: datacenter(cluster),
                    usesACLs: resolver.usesACLs, allowsScripts: agent.settings.scripts == .all)
                return try answer(evaluated, rights, token: shown, wait: wait)
            } catch { return loop.makeFailedFuture(error) }
        }.recover { (error: any Error) in
            let fault: ConsulFault = error as? ConsulFault ?? ConsulFault("\(error)")
            let more: String = fault.reason.isEmpty || !query.contains("explain") ? "" : ": " + fault.reason
            return ConsulAnswer(status: fault.status, body: .text(fault.text + more))
        }.map { Self.response($0, to: request, isPretty: query.contains("pretty"), cluster) }
    }

    private static func validate(_ request: Request, _ query: QueryParameters) throws {
        // A forwarded request has this agent's name and token, so a server would take it for the agent's own.
        if case .agentProtocol = request.route { throw ConsulFault.onlyForAgents }
        let method: String = request.head.method.rawValue
        guard request.route.methods.contains(method) else {
            throw method == "OPTIONS"
                ? ConsulFault(.ok, "") : ConsulFault(.methodNotAllowed, "method \(method) not allowed")
        }
        try query.refuseEnterpriseParameters()
        if let fault: ConsulFault = request.head.headers.enterpriseFault { throw fault }
    }

    private static func response(
        _ answer: ConsulAnswer, to request: Request, isPretty: Bool, _ cluster: ClusterView
    ) -> Response {
        var headers = HTTPHeaders(answer.headers)
        if let policy: String = cluster.report?.aclPolicy, ["allow", "deny"].contains(policy) {
            headers.add(name: "X-Consul-Default-Acl-Policy", value: policy)
        }
        if !request.route.methods.contains(request.head.method.rawValue) {
            headers.add(name: "Allow", value: (["OPTIONS"] + request.route.methods).joined(separator: ","))
        }
        let (body, type): ([UInt8], String?) =
            switch answer.body {
            // Only a server shares the responses to blocking queries.
            case .none, .shared: ([], nil)
            case .json(let value): (value.encoded(isPretty: isPretty), "application/json")
            case .text(let text): (Array(text.utf8), "text/plain; charset=utf-8")
            case .raw(let bytes): (bytes, answer.type)
            case .pieces(let pieces): (pieces.joinedBytes, answer.type)
            }
        if let type { headers.add(name: "Content-Type", value: type) }
        return Response(status: answer.status, headers: headers, body: body)
    }

    // MARK: Services and checks

    private func answer(
        _ request: AgentRequest, _ rights: AccessRights, token: String, wait: EventLoopPromise<Void>
    ) throws
        -> EventLoopFuture<ConsulAnswer>
    {
        let loop: any EventLoop = wait.futureResult.eventLoop
        guard case .service(let id) = request.route, let known: String = request.query.values("hash").first
        else {
            return answer(request, rights, token: token, on: loop)
        }
        let timer: Scheduled<Void> = loop.scheduleTask(in: try ReadOptions(request.query).waitWithChance) {
            wait.succeed()
        }
        wait.futureResult.whenComplete { _ in timer.cancel() }
        agent.serviceWatchers.add(wait, for: ItemKey(id))
        return answer(request, rights, token: token, on: loop).flatMap { [self] (first: ConsulAnswer) in
            guard first.contentHash == known else { return loop.makeSucceededFuture(first) }
            return wait.futureResult.flatMap { [self] in answer(request, rights, token: token, on: loop) }
        }
    }

    private func answer(
        _ request: AgentRequest, _ rights: AccessRights, token: String, on loop: any EventLoop
    )
        -> EventLoopFuture<ConsulAnswer>
    {
        let evaluate: @Sendable (RequestBudget) throws -> AgentRequest.Outcome = {
            [agent] (budget: RequestBudget) in
            try budget.enforce {
                try budget.charge(bytes: 16 * request.body.count)
                let records = LocalNodeRecords(state: agent.store.local, budget: budget)
                let outcome: AgentRequest.Outcome = try request.evaluate(
                    on: records, with: rights, within: budget)
                guard case .answer(var answer) = outcome, case .json(let value) = answer.body else {
                    return outcome
                }
                let isPretty: Bool = request.query.contains("pretty")
                try budget.check(answer, isPretty: isPretty)
                (answer.body, answer.type) = (.raw(value.encoded(isPretty: isPretty)), "application/json")
                return .answer(answer)
            }
        }
        return loop.makeCompletedFuture {
            try evaluate(RequestBudget(onEventLoop: WorkAllowance(units: Self.eventLoopUnits)))
        }
        .flatMapError { (error: any Error) in
            guard error is WorkAllowance.Spent else { return loop.makeFailedFuture(error) }
            return NIOThreadPool.singleton.runIfActive(eventLoop: loop) { try Self.withinLimits(evaluate) }
        }.flatMap { [agent] (outcome: AgentRequest.Outcome) in
            switch outcome {
            case .answer(let answer): loop.makeSucceededFuture(answer)
            case .changes(let changes):
                agent.apply(changes, token: token).hop(to: loop).map { ConsulAnswer() }
            }
        }
    }

    private static func withinLimits(_ evaluate: (RequestBudget) throws -> AgentRequest.Outcome) throws
        -> AgentRequest.Outcome
    {
        let limits = RequestLimits()
        let budget = RequestBudget(
            WorkAllowance(units: limits.maxWorkUnits), loadableBytes: limits.maxResponseBytes,
            maxResponseBytes: limits.maxResponseBytes)
        do { return try evaluate(budget) } catch is WorkAllowance.Spent {
            throw ConsulFault(
                .unprocessableEntity,
                "The request needs too much work or memory. Simplify its filter, or request less data.")
        }
    }

    // MARK: The agent itself

    private func answer(
        _ route: ConsulRoute, _ query: QueryParameters, _ body: [UInt8], _ rights: AccessRights,
        _ cluster: ClusterView,
        on loop: any EventLoop
    ) throws -> EventLoopFuture<ConsulAnswer> {
        func json(_ value: JSONValue) -> EventLoopFuture<ConsulAnswer> {
            loop.makeSucceededFuture(.json(value))
        }
        switch route {
        case .agent(.version): return json(AgentDescription.version)
        case .agent(.members):
            return json(.list(members(cluster).filter { rights.allows(.read, .node, $0.name) }.map(\.member)))
        case .agent(.host):
            try rights.demand(.read, .operators)
            return json(HostReport.current)
        default: try rights.demand(route.methods == ["GET"] ? .read : .write, .agent, identity.name)
        }
        let work: EventLoopFuture<Void>
        switch route {
        case .agent(.about): return json(about(cluster))
        case .agent(.metrics):
            return loop.makeSucceededFuture(AgentMetrics.answer(readings(cluster), to: query))
        case .agent(.monitor):
            if let name: String = query.values("loglevel").first, LogReaders.Level(name: name) == nil {
                throw ConsulFault(.badRequest, "Bad request: Unknown log level: \(name)")
            }
            work = loop.makeSucceededVoidFuture()
        case .agent(.reload): work = loop.run(actions.reload)
        case .agent(.leave): work = loop.run(actions.leave ?? { $0(nil) })
        case .agent(.join(let address)): work = loop.run(actions.join(address))
        case .access(.agentToken(let name)):
            work = agent.setToken(try AgentTokens.key(forName: name), to: try AgentTokens.secret(in: body))
        default: throw ConsulFault(.notFound, "")
        }
        return work.hop(to: loop).map { ConsulAnswer() }
    }

    private func datacenter(_ cluster: ClusterView) -> String {
        identity.datacenter ?? cluster.report?.datacenter ?? "dc1"
    }

    private func members(_ cluster: ClusterView) -> [AgentDescription] {
        let own = AgentDescription(
            name: identity.name, address: identity.address, id: identity.id, datacenter: datacenter(cluster),
            usesACLs: resolver.usesACLs)
        return [own]
            + (cluster.report?.servers ?? []).map { (server: HeartbeatReport.Server) in
                let place: (host: String, port: Int)? = try? Probe.address(server.address, in: "Address")
                return AgentDescription(
                    name: server.name, address: place?.host ?? "", datacenter: own.datacenter,
                    serverPort: Int64(place?.port ?? 0), isAlive: cluster.responding.contains(server.address),
                    usesACLs: own.usesACLs)
            }
    }

    private func about(_ cluster: ClusterView) -> JSONValue {
        members(cluster)[0].about(
            AgentDescription.Details(
                meta: identity.node.meta ?? [], aclPolicy: cluster.report?.aclPolicy ?? "allow",
                domain: cluster.report?.domain ?? DNSSettings().domainText, ports: ports,
                leaderAddress: cluster.hasServer ? cluster.report?.leaderAddress ?? "" : "",
                local: agent.store.local, knownServers: cluster.responding.count))
    }

    private func readings(_ cluster: ClusterView) -> [AgentMetrics.Reading] {
        let local: LocalState = agent.store.local
        return [
            ("consul.agent.services", local.services.count), ("consul.agent.checks", local.checks.count),
            ("consul.agent.unsynced", local.pendingServices.count + local.pendingChecks.count),
            ("consul.agent.servers", cluster.responding.count),
        ].map { AgentMetrics.Reading(name: $0.0, value: .gauge(Double($0.1))) }
    }
}

extension QueryParameters {
    func refuseEnterpriseParameters() throws(ConsulFault) {
        for name in ["ns", "partition"] where values(name).contains(where: { !$0.isEmpty }) {
            let thing: String = name == "ns" ? "Namespaces are" : "Partitions are"
            throw ConsulFault(
                .badRequest,
                "Bad request: Invalid query parameter: \"\(name)\" - \(thing) a Consul Enterprise feature")
        }
    }
}
