import Coordination

extension ConsulCall {
    /// Hands a request to what answers its path.
    func answer(_ route: ConsulRoute) throws(ConsulFault) {
        switch route {
        case .key(let text):
            let key = binaryKey ?? Array(text.utf8)
            switch method {
            case .GET: try readKey(key)
            case .PUT: try putKey(key)
            default: try deleteKey(key)
            }
        case .transaction: try transact()
        case .register: try register()
        case .deregister: try deregister()
        case .nodes, .services, .service, .node, .nodeServices, .connect: try showCatalog(route)
        case .agent(let route): try answerAgent(route)
        case .agentProtocol(let route): try answerAgentProtocol(route)
        case .nodeHealth, .serviceHealth, .serviceChecks, .checks, .connectHealth: try showHealth(route)
        case .createSession: try createSession()
        case .endSession(let id): try endSession(id)
        case .renewSession(let id): try renewSession(id)
        case .session(let id): try showSession(id)
        case .sessions: try showSessions(of: nil)
        case .sessionsOfNode(let node): try showSessions(of: node)
        case .fireEvent(let name): try fire(name)
        case .events: try showEvents()
        case .queries(let id): try answerQueries(id)
        case .askQuery(let name, let explains): try ask(name, explains: explains)
        case .access(let route): try answerAccess(route)
        case .operators(let route): try answerOperator(route)
        case .leader: respond(.json(.text(endpoint.leaderAddress)))
        case .peers: respond(.json(.texts(endpoint.memberAddresses)))
        case .datacenters: respond(.json(.texts([endpoint.server.settings.datacenter])))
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
