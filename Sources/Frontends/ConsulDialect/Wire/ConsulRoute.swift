/// What a path is about.
enum ConsulRoute: Equatable {
    /// Also the route of a `FencedPath`.
    case key(String)
    case transaction
    case createSession
    case endSession(String)
    case renewSession(String)
    case session(String)
    case sessions
    case sessionsOfNode(String)
    case queries(String?)
    case askQuery(String, explains: Bool)
    case fireEvent(String)
    case events
    case leader, peers, datacenters
    /// Anything about tokens and their rights.
    case access(AccessRoute)
    case operators(OperatorRoute)
    case register, deregister, nodes, services
    case service(String)
    case node(String)
    case nodeServices(String)
    case connect(String)
    case nodeHealth(String)
    case serviceHealth(String)
    case serviceChecks(String)
    case connectHealth(String)
    /// Of a status, or `any`.
    case checks(String)
    /// `/v1/agent/`: what the node of this process has.
    case agent(AgentRoute)
    case agentProtocol(AgentProtocolRoute)

    /// Nil where nothing is.
    init?(path: String) {
        // By bytes: a key may begin with a character that combines with the slash.
        if path.utf8.starts(with: "/v1/kv/".utf8) {
            self = .key(String(decoding: path.utf8.dropFirst(7), as: UTF8.self))
            return
        }
        if let fenced = FencedPath(path) {
            self = .key(fenced.key)
            return
        }
        guard path.hasPrefix("/v1/") else { return nil }
        let rest = path.dropFirst(4)
        func behind(_ prefix: String) -> String? {
            rest.hasPrefix(prefix) ? String(rest.dropFirst(prefix.count)) : nil
        }
        if let path = behind("acl/") {
            self = .access(AccessRoute(path: path))
            return
        }
        if let name = behind("agent/token/") {
            self = .access(.agentToken(name))
            return
        }
        if let route = AgentProtocolRoute(path: rest) {
            self = .agentProtocol(route)
            return
        }
        if let route = OperatorRoute(path: String(rest)) {
            self = .operators(route)
            return
        }
        if let path = behind("agent/") {
            guard let route = AgentRoute(path: path) else { return nil }
            self = .agent(route)
            return
        }
        let ofPlaces: [(String, (String) -> ConsulRoute)] = [
            ("catalog/service/", ConsulRoute.service), ("catalog/node/", ConsulRoute.node),
            ("catalog/node-services/", ConsulRoute.nodeServices), ("catalog/connect/", ConsulRoute.connect),
            ("health/node/", ConsulRoute.nodeHealth), ("health/service/", ConsulRoute.serviceHealth),
            ("health/checks/", ConsulRoute.serviceChecks), ("health/connect/", ConsulRoute.connectHealth),
            ("health/ingress/", ConsulRoute.connectHealth), ("health/state/", ConsulRoute.checks),
        ]
        for (prefix, route) in ofPlaces {
            if let name = behind(prefix) {
                self = route(name)
                return
            }
        }
        if let id = behind("session/destroy/") {
            self = .endSession(id)
        } else if let id = behind("session/renew/") {
            self = .renewSession(id)
        } else if let id = behind("session/info/") {
            self = .session(id)
        } else if let node = behind("session/node/") {
            self = .sessionsOfNode(node)
        } else if let rest = behind("query/"), !rest.isEmpty {
            if rest.hasSuffix("/execute") {
                self = .askQuery(String(rest.dropLast(8)), explains: false)
            } else if rest.hasSuffix("/explain") {
                self = .askQuery(String(rest.dropLast(8)), explains: true)
            } else {
                self = .queries(rest)
            }
        } else if let name = behind("event/fire/") {
            self = .fireEvent(name)
        } else {
            switch rest {
            case "txn": self = .transaction
            case "session/create": self = .createSession
            case "session/list": self = .sessions
            case "event/list": self = .events
            case "query": self = .queries(nil)
            case "status/leader": self = .leader
            case "status/peers": self = .peers
            case "catalog/datacenters": self = .datacenters
            case "catalog/register": self = .register
            case "catalog/deregister": self = .deregister
            case "catalog/nodes": self = .nodes
            case "catalog/services": self = .services
            default: return nil
            }
        }
    }

    /// With which it may be asked for, beside OPTIONS.
    var methods: [String] {
        switch self {
        case .key: ["GET", "PUT", "DELETE"]
        case .transaction, .createSession, .endSession, .renewSession, .register, .deregister,
            .fireEvent:
            ["PUT"]
        case .access(let route): route.methods
        case .operators(let route): route.methods
        case .queries(let id): id == nil ? ["GET", "POST"] : ["GET", "PUT", "DELETE"]
        case .agent(let route): [route.isQuestion ? "GET" : "PUT"]
        case .agentProtocol(let route): [route.method]
        default: ["GET"]
        }
    }
}

/// What a path below `/v1/agent/` is about.
enum AgentRoute: Equatable {
    case about, members, reload, leave
    case host, metrics, monitor, version
    /// The address of a server.
    case join(String)
    case services
    case service(String)
    case checks
    case registerService
    case removeService(String)
    case serviceMaintenance(String)
    case maintenance
    case registerCheck
    case removeCheck(String)
    /// A node that does not come back.
    case forget(String)
    case updateCheck(String)
    /// Its client says how well it is: `passing`, `warning`, `critical`.
    case tell(String, of: String)
    case health(ofID: String)
    case healthOfAll(named: String)

    init?(path: String) {
        switch path {
        case "self": self = .about
        case "members": self = .members
        case "reload": self = .reload
        case "leave": self = .leave
        case "host": self = .host
        case "metrics": self = .metrics
        case "monitor": self = .monitor
        case "version": self = .version
        case "services": self = .services
        case "checks": self = .checks
        case "service/register": self = .registerService
        case "check/register": self = .registerCheck
        case "maintenance": self = .maintenance
        default:
            let routes: [(String, (String) -> AgentRoute)] = [
                ("join/", AgentRoute.join), ("force-leave/", AgentRoute.forget),
                ("service/deregister/", AgentRoute.removeService),
                ("service/maintenance/", AgentRoute.serviceMaintenance),
                ("check/deregister/", AgentRoute.removeCheck), ("check/update/", AgentRoute.updateCheck),
                ("check/pass/", { .tell("passing", of: $0) }), ("check/warn/", { .tell("warning", of: $0) }),
                ("check/fail/", { .tell("critical", of: $0) }), ("health/service/id/", { .health(ofID: $0) }),
                ("health/service/name/", { .healthOfAll(named: $0) }), ("service/", AgentRoute.service),
            ]
            guard let (prefix, route) = routes.first(where: { path.hasPrefix($0.0) }) else { return nil }
            self = route(String(path.dropFirst(prefix.count)))
        }
    }

    var isQuestion: Bool {
        switch self {
        case .about, .members, .host, .metrics, .monitor, .version, .services, .service, .checks, .health,
            .healthOfAll:
            true
        default: false
        }
    }
}
