import Coordination

// `/v1/agent/`: the node of this process. What it has stands in the catalog alone, so that nothing has to be brought in line, and what
// somebody takes away stays away.
extension ConsulCall {
    var nodeName: String { agent ?? endpoint.server.settings.nodeName }

    func answerAgent(_ route: AgentRoute) throws(ConsulFault) {
        switch route {
        case .about:
            try rights().demand(.read, .agent, nodeName)
            inspect { [self] in try aboutAgent($0) }
        case .members:
            inspect { [self] reader in
                let suffix = query.contains("wan") ? ".\(datacenter)" : ""
                let members = endpoint.service.status.members.filter {
                    reader.rights.allows(.read, .node, $0.name)
                }
                let agents = try RemoteAgent.nodes(
                    in: reader, using: endpoint.server.index, besides: endpoint.service.status.members)
                return .json(
                    .list(
                        try members.map { try member($0, suffix, in: reader) }
                            + (suffix.isEmpty ? agents.map { agentMember($0.node, $0.check) } : [])))
            }
        case .reload, .leave, .join:
            try rights().demand(.write, .agent, nodeName)
            // An agent without data ends itself once it has heard that its client may ask for it.
            if route == .leave { return agent == nil ? leave() : respond(ConsulAnswer()) }
            guard route == .reload else {
                throw ConsulFault(
                    "joining by gossip is not supported; add a server with `etcdctl member add`")
            }
            reloadConfiguration()
        case .host:
            try rights().demand(.read, .operators)
            showHost()
        case .monitor:
            try rights().demand(.read, .agent, nodeName)
            try monitor()
        case .metrics:
            try rights().demand(.read, .agent, nodeName)
            try showMetrics()
        case .version:
            let version = JSONValue.text(ConsulServer.version)
            respond(.json(.object(["SHA": .text(""), "HumanVersion": version, "FIPS": .text("")])))
        case .services:
            let filter = try filter(of: FilterSchema.agentService, isOfRead: false)
            inspect { [self] reader in
                let services = try ownServices(reader).map { ($0.id, Self.json($0, in: datacenter)) }
                return .json(
                    .members(
                        try services.filter { try filter.takes($0.1, in: reader) }.map {
                            .init(name: $0.0, value: $0.1)
                        }
                    ))
            }
        case .service(let id): try showOwnService(id)
        case .checks:
            let filter = try filter(of: FilterSchema.check, isOfRead: false)
            inspect { [self] reader in
                let checks = try ownChecks(reader).map { own in
                    (own.check.id, agent != nil && query.contains("probes") ? own.check.plan : own.json)
                }
                return .json(
                    .members(
                        try checks.filter { try filter.takes($0.1, in: reader) }.map {
                            .init(name: $0.0, value: $0.1)
                        }))
            }
        case .registerService: try registerService()
        case .removeService(let id):
            try demandService(id)
            try removeService(id)
        case .serviceMaintenance(let id): try maintain(service: id)
        case .maintenance: try maintain(service: nil)
        case .registerCheck: try registerCheck()
        case .removeCheck(let id):
            try demandCheck(id)
            submit(.deregister(node: nodeName, service: nil, check: id)) { _ in ConsulAnswer() }
        case .forget(let node):
            try rights().demand(.write, .operators)
            guard !endpoint.service.status.members.contains(where: { $0.name == node }) else {
                throw ConsulFault(
                    "agent: '\(node)' is a server; remove it with `consul operator raft remove-peer`")
            }
            guard
                let heartbeat: CatalogCheck = try now({
                    try $0.all.registeredCheck(RemoteAgent.check, on: node)
                })
            else { throw ConsulFault("agent: No node found with name '\(node)'") }
            // In Consul, a running agent refutes the claim that it has left.
            guard heartbeat.status == CatalogCheck.critical else { return respond(ConsulAnswer()) }
            submit(.deregister(node: node, service: nil, check: nil)) { _ in ConsulAnswer() }
        case .tell(let status, let id): tell(id, status, query.values("note").first ?? "")
        case .updateCheck(let id):
            let fields = try fields()
            let status = try fields.text("Status") ?? ""
            guard Self.statuses.contains(status) else {
                throw ConsulFault(.badRequest, "Invalid check status: '\(status)'")
            }
            tell(id, status, try fields.text("Output") ?? "")
        case .health(let id): showHealth { $0.id.utf8.elementsEqual(id.utf8) }
        case .healthOfAll(let name): showHealth(ofAllNamed: name) { $0.name.utf8.elementsEqual(name.utf8) }
        }
    }

    // MARK: Rights

    /// To change a service that this node has.
    private func demandService(_ id: String) throws(ConsulFault) {
        guard endpoint.server.access.settings.isOn else { return }
        try now { seen in
            guard let service = try seen.all.registeredService(id, on: nodeName) else {
                throw ConsulFault("Unknown service \"\(id)\"")
            }
            try demand(service: service.name, seen.rights)
        }
    }

    /// To change a check that this node has.
    func demandCheck(_ id: String) throws(ConsulFault) {
        guard endpoint.server.access.settings.isOn else { return }
        try now { seen in
            guard let check = try seen.all.registeredCheck(id, on: nodeName) else {
                throw ConsulFault("Unknown check \"\(id)\"")
            }
            try demand(check: check, seen)
        }
    }

    func demand(service name: String, _ rights: AccessRights) throws(ConsulFault) {
        try rights.demand(.write, .service, name, ": Missing service:write on \(name)")
    }

    func demand(check: CatalogCheck, _ seen: SeenCatalog) throws {
        let service = try seen.all.registeredService(check.serviceID, on: nodeName)
        if let service { return try demand(service: service.name, seen.rights) }
        try seen.rights.demand(.write, .node, nodeName, ": Missing node:write on \(nodeName)")
    }

    // MARK: What it has

    private static let statuses = [CatalogCheck.passing, CatalogCheck.warning, CatalogCheck.critical]

    /// Without the member itself.
    func ownServices(_ reader: SeenCatalog) throws -> [CatalogService] {
        try reader.services(of: nodeName).filter { $0.id != MemberNodes.service }
    }

    func ownChecks(_ reader: SeenCatalog) throws -> [(check: CatalogCheck, json: JSONValue)] {
        try reader.checks(of: nodeName) { $0.id != MemberNodes.check }.map { check, service in
            var shown = check
            shown.forgetIndexes()
            return (check, .check(shown, on: nodeName, of: service))
        }
    }

    static func json(_ service: CatalogService, in datacenter: String) -> JSONValue {
        guard case .members(let members) = JSONValue.service(service) else { return .null }
        let mesh = service.meshFields
        let left = ["Proxy", "Connect", "CreateIndex", "ModifyIndex"].filter { mesh[$0] == nil }
        return .members(
            members.filter { !left.contains($0.name) }.map { member in
                member.name == "Meta" ? .init(name: "Meta", value: .pairs(service.meta ?? [])) : member
            } + (service.port == 0 ? [.init(name: "Port", value: .number(0))] : [])
                + [.init(name: "Datacenter", value: .text(datacenter))])
    }

    private static func hash(of value: JSONValue) -> String {
        // FNV-1a: it tells versions apart, and nobody is to be kept from making two alike.
        let hash = value.encoded().reduce(0xCBF2_9CE4_8422_2325 as UInt64) {
            ($0 ^ UInt64($1)) &* 0x100_0000_01B3
        }
        let digits = String(hash, radix: 16)
        return String(repeating: "0", count: 16 - digits.count) + digits
    }

    /// A client that names the hash of what it knows is answered once there is something else.
    private func showOwnService(_ id: String) throws(ConsulFault) {
        let (known, name, datacenter) = (query.values("hash").first, nodeName, datacenter)
        try find(beyond: known == nil ? 0 : 1) { reader, _ in
            let service = id == MemberNodes.service ? nil : try reader.anyService(exactly: id, on: name)
            guard let service, case .members(let members) = Self.json(service, in: datacenter) else {
                throw ConsulFault(.notFound, "unknown service ID: \(id)")
            }
            try reader.rights.demand(.read, .service, service.name)
            let hash = Self.hash(of: .members(members))
            var answer = ConsulAnswer.json(
                .members(members + [.init(name: "ContentHash", value: .text(hash))]))
            answer.headers = [("X-Consul-ContentHash", hash)]
            return Finding(
                answer: answer, index: 1, changed: hash == known ? 1 : 2,
                watched: CatalogKind.node.place(name),
                tells: .nothing)
        }
    }
}
