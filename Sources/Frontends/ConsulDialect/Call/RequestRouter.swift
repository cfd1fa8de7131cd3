import Coordination
import HTTP
import NIOHTTP1

/// Passes an admitted request to the handler of its resource, and decides where that handler runs.
struct RequestRouter: CallScoped {
    /// The work that a handler may do on the event loop.
    private static let handlerUnits: Int = 256

    let call: ConsulCall

    func dispatch(_ route: ConsulRoute) throws(ConsulFault) {
        if case .key = route, request.query.contains("keys") { call.execution.poolScope = .discardingValues }
        if case .operators(.snapshot) = route { call.execution.poolScope = .unlimited }
        call.blockingQuery.sharedRead = SharedRead(
            route, of: request, acceptsGzip: call.connection?.acceptsGzip == true)
        guard !route.needsEventLoop else { return try handle(route) }
        if request.method != .GET, route.readsBeforeWriting, !call.preconditions.hasCaughtUp {
            // Nothing looks at it before the read has succeeded.
            call.preconditions.hasCaughtUp = true
            return store.inspectLinearizably { [self] _ in
                try handle(route)
                return nil
            }
        }
        runner.run(in: nil, within: WorkAllowance(units: Self.handlerUnits)) { [self] in try handle(route) }
    }

    private func handle(_ route: ConsulRoute) throws(ConsulFault) {
        switch route {
        case .key(let text):
            let key = request.binaryKey ?? Array(text.utf8)
            switch request.method {
            case .GET: try KVReadHandler(call: call).read(key)
            case .PUT: try KVWriteHandler(call: call).put(key)
            default: try KVWriteHandler(call: call).delete(key)
            }
        case .transaction: try TransactionHandler(call: call).handle()
        case .register: try RegistrationHandler(call: call).register()
        case .deregister: try RegistrationHandler(call: call).deregister()
        case .nodes, .services, .service, .node, .nodeServices, .connect, .connectHealth:
            try CatalogHandler(call: call).handle(route)
        case .nodeHealth(let name): try HealthHandler(call: call).showChecks(ofNode: name)
        case .serviceHealth(let name): try HealthHandler(call: call).showService(name)
        case .serviceChecks(let name): try HealthHandler(call: call).showChecks(ofService: name)
        case .checks(let status): try HealthHandler(call: call).showChecks(withStatus: status)
        case .agent(let route): try AgentHandler(call: call).handle(route)
        case .agentProtocol(let route): try AgentProtocolHandler(call: call).handle(route)
        case .createSession: try SessionHandler(call: call).create()
        case .endSession(let id): try SessionHandler(call: call).destroy(id)
        case .renewSession(let id): try SessionHandler(call: call).renew(id)
        case .session(let id): try SessionHandler(call: call).show(id)
        case .sessions: try SessionHandler(call: call).list(of: nil)
        case .sessionsOfNode(let node): try SessionHandler(call: call).list(of: node)
        case .fireEvent(let name): try EventHandler(call: call).fire(name)
        case .events: try EventHandler(call: call).list()
        case .queries(let id): try PreparedQueryHandler(call: call).handle(id)
        case .askQuery(let name, let explains):
            try PreparedQueryHandler(call: call).execute(name, explains: explains)
        case .access(let route): try ACLHandler(call: call).handle(route)
        case .operators(let route): try handle(operatorRoute: route)
        case .leader: call.respond(.json(.text(endpoint.leaderAddress)))
        case .peers: call.respond(.json(.texts(endpoint.memberAddresses)))
        case .datacenters: call.respond(.json(.texts([datacenter])))
        }
    }

    private func handle(operatorRoute route: OperatorRoute) throws(ConsulFault) {
        switch route {
        case .configuration: try OperatorHandler(call: call).showServers()
        case .peer: try OperatorHandler(call: call).removePeer()
        case .transfer: try OperatorHandler(call: call).transferLeader()
        case .autopilot: try OperatorHandler(call: call).handleAutopilotConfiguration()
        case .autopilotHealth: try OperatorHandler(call: call).showAutopilot(asState: false)
        case .autopilotState: try OperatorHandler(call: call).showAutopilot(asState: true)
        case .usage: try OperatorHandler(call: call).showUsage()
        case .keyring: try KeyringHandler(call: call).handle()
        case .snapshot: try SnapshotHandler(call: call).handle()
        case .distances, .distancesOfNodes, .distance, .updateDistance:
            try CoordinateHandler(call: call).handle(route)
        case .servicesOverview: try OverviewHandler(call: call).showServices()
        case .nodesOverview: try OverviewHandler(call: call).showNodes()
        case .nodeOverview(let name): try OverviewHandler(call: call).showNode(name)
        case .proxySettings(let kind): try ConfigEntryHandler(call: call).list(kind)
        case .proxySetting(let kind, let name): try ConfigEntryHandler(call: call).handle(kind, name)
        case .putProxySetting: try ConfigEntryHandler(call: call).put()
        case .gatewayServices(let gateway):
            try ConfigEntryHandler(call: call).showServices(ofGateway: gateway)
        case .chain(let service): ConfigEntryHandler(call: call).showChain(service)
        case .authorities: try ConnectCAHandler(call: call).showRoots()
        case .authoritySettings: try ConnectCAHandler(call: call).handleConfiguration()
        case .intentions, .exactIntention, .matchIntentions, .checkIntention, .intention:
            try IntentionHandler(call: call).handle(route)
        }
    }
}

extension ConsulRoute {
    /// False for the routes that describe the servers themselves.
    var servesCatalog: Bool {
        switch self {
        case .leader, .peers, .datacenters, .operators, .agent: false
        default: true
        }
    }

    /// Whether the handler uses the connection or the event loop directly, and so cannot run on the
    /// `RequestPool`. Such a handler must do little work itself. The reads that it passes to `find` still
    /// move to the pool.
    var needsEventLoop: Bool {
        switch self {
        case .key, .operators(.snapshot), .agent(.monitor), .agent(.leave), .agent(.reload), .agent(.join),
            .agentProtocol(.dns):
            true
        default: false
        }
    }

    /// Whether a write to this route looks its object up first. A member that is behind would miss what a client has
    /// just created through another, and so refuse an update, or confirm a deletion that it has not made.
    var readsBeforeWriting: Bool {
        switch self {
        case .access(.one), .access(.clone), .operators(.intentions), .operators(.intention),
            .operators(.exactIntention), .queries, .access(.login), .access(.logout), .agentProtocol(.leave):
            true
        default: false
        }
    }
}
