import Automata
import Coordination

// What operators ask of the cluster itself.
extension ConsulCall {
    func answerOperator(_ route: OperatorRoute) throws(ConsulFault) {
        switch route {
        case .configuration:
            try rights().demand(.read, .operators)
            showServers()
        case .peer: try removePeer()
        case .transfer: try transferLeader()
        case .autopilot: try answerAutopilot()
        case .autopilotHealth, .autopilotState:
            try rights().demand(.read, .operators)
            inspect { [self] reader in
                let report: AutopilotReport = try AutopilotReport(endpoint.service.status, in: reader.all)
                return route == .autopilotState ? report.state : report.health
            }
        case .keyring:
            try rights().demand(method == .GET ? .read : .write, .keyring)
            guard let gossip, !gossip.encryption.keyring.keys.isEmpty else { throw noKeyring() }
            try answerKeyring(through: gossip)
        case .usage:
            try rights().demand(.read, .operators)
            try showUsage()
        case .snapshot: try answerSnapshot()
        case .distances, .distancesOfNodes, .distance, .updateDistance: try answerDistances(route)
        case .servicesOverview: try showServicesOverview()
        case .nodesOverview: try showNodesOverview()
        case .nodeOverview(let name): try showNodeOverview(name)
        default: try answerProxies(route)
        }
    }

    // MARK: Members

    private func server(_ member: ServiceMember, _ reader: SeenCatalog) throws -> (
        id: String, address: String
    ) {
        (try reader.all.node(member.name)?.id ?? "", ConsulEndpoint.address(of: member))
    }

    private func showServers() {
        inspect { [self] reader in
            let status = endpoint.service.status
            let servers = try status.members.map { member in
                let (id, address) = try server(member, reader)
                return JSONValue.object([
                    "ID": .text(id), "Node": .text(member.name), "Address": .text(address),
                    "Leader": .flag(member.id == status.leaderID), "ProtocolVersion": .text("3"),
                    "Voter": .flag(status.hasVote(member)),
                ])
            }
            return .json(.object(["Servers": .list(servers), "Index": .number(0)]))
        }
    }

    /// The member that a request names; by nothing else are members changed here.
    private func namedMember() throws(ConsulFault) -> ServiceMember {
        let (id, address) = (query.values("id").first ?? "", query.values("address").first ?? "")
        guard id.isEmpty != address.isEmpty else {
            throw ConsulFault(
                .badRequest, "Must specify either ?id with the server's ID or ?address with IP:PORT")
        }
        let found = try now { seen in
            try endpoint.service.status.members.first { member in
                let server = try server(member, seen)
                return id.isEmpty ? server.address == address : server.id == id
            }
        }
        guard let found else {
            let name = id.isEmpty ? "address \"\(address)\"" : "id \"\(id)\""
            throw ConsulFault("\(name) was not found in the Raft configuration")
        }
        return found
    }

    private func removePeer() throws(ConsulFault) {
        try rights().demand(.write, .operators)
        ask(.changeMembers(.remove(ProcessID(try namedMember().id)))) { ConsulAnswer() }
    }

    private func transferLeader() throws(ConsulFault) {
        try rights().demand(.write, .operators)
        let status = endpoint.service.status
        let others = status.members.filter { $0.id != status.leaderID && status.hasVote($0) }
        let wanted = query.contains("id") ? try namedMember() : others.randomElement()
        guard let wanted else { throw ConsulFault("cannot find peer") }
        ask(.moveLeader(to: ProcessID(wanted.id))) { .json(.object(["Success": .flag(true)])) }
    }

    private func noKeyring() -> ConsulFault {
        if gossip == nil, endpoint.server.settings.protectsServerPort {
            return ConsulFault(
                "this server has no keyring, because its gossip port is closed; see ports.serf_lan")
        }
        let reason = "Keyring is empty (encryption not enabled)"
        return ConsulFault(
            "4 errors occurred:\n\t* WAN error: 1/1 nodes reported failure\n\t* \(nodeName).\(datacenter): \(reason)\n"
                + "\t* \(datacenter) (LAN) error: 1/1 nodes reported failure\n\t* \(nodeName): \(reason)\n\n")
    }

    // MARK: Autopilot

    private func answerAutopilot() throws(ConsulFault) {
        let name: String = AutopilotConfiguration.documentName
        var settings: AutopilotSettings = endpoint.server.settings.autopilot()
        let current: [JSONValue.Member] = AutopilotConfiguration.fields(of: settings)
        guard method == .PUT else {
            try rights().demand(.read, .operators)
            return try inspectAsRequested { [self] reader in
                let kept = try reader.all.document(.setting, name)
                let begun = try reader.all.node(nodeName)?.created ?? 1
                var members = current
                if let kept, case .members(let known) = JSONValue.kept(kept) { members = known }
                return .json(
                    .members(
                        members + [
                            .init(name: "CreateIndex", value: .number(kept?.created ?? begun)),
                            .init(name: "ModifyIndex", value: .number(kept?.modified ?? begun)),
                        ]))
            }
        }
        try rights().demand(.write, .operators)
        let fields = try fields()
        let wanted = current.map { member -> JSONValue.Member in
            let value = fields.value[member.name]
            return .init(name: member.name, value: value == nil || value == .null ? member.value : value!)
        }
        for field in wanted { try AutopilotConfiguration.apply(field, to: &settings) }
        var index = try number("cas")
        // Before the first change it has the index of the node.
        let (isKept, begun) = try now { seen in
            (try seen.all.document(.setting, name) != nil, try seen.all.node(nodeName)?.created ?? 1)
        }
        if !isKept, index == UInt64(clamping: begun) { index = 0 }
        keep(Self.newDocument(.setting, name, .members(wanted)), index: index)
    }

    /// Answers whether it was changed.
    func keep(_ document: CatalogDocument, index: UInt64?) {
        change([.put(document, index: index)]) { _ in
            .json(.flag(false))
        } _: { _, _ in
            .json(.flag(true))
        }
    }

    private func showUsage() throws(ConsulFault) {
        let datacenter = datacenter
        try find { reader, _ in
            let services = try reader.all.allServices().map(\.service.name)
            let usage = JSONValue.object([
                "Nodes": .number(try reader.all.nodes().count),
                "Services": .number(services.distinctByBytes().count),
                "ServiceInstances": .number(services.count), "ConnectServiceInstances": .object([:]),
                "BillableServiceInstances": .number(services.filter { $0 != MemberNodes.service }.count),
            ])
            return Finding(
                answer: .json(
                    .object([
                        "Usage": .members([.init(name: datacenter, value: usage)]), "Index": .number(1),
                        "LastContact": .number(0), "KnownLeader": .flag(true),
                        "ConsistencyLevel": .text("leader"),
                        "NotModified": .flag(false), "Backend": .number(0),
                        "ResultsFilteredByACLs": .flag(false),
                    ])), index: 1, changed: 1, watched: CatalogKind.node.range(of: []), tells: .contact)
        }
    }
}
