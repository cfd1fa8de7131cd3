import Automata
import Coordination

/// `/v1/operator/`: the members, Autopilot and usage. Every request needs `operator:read` or `operator:write`.
struct OperatorHandler: CallScoped {
    let call: ConsulCall

    // MARK: Members

    private func server(_ member: ServiceMember, _ reader: SeenCatalog) throws -> (
        id: String, address: String
    ) {
        (try reader.all.node(member.name)?.id ?? "", ConsulEndpoint.address(of: member))
    }

    func showServers() throws(ConsulFault) {
        try store.rights().demand(.read, .operators)
        store.inspect { [self] reader in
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
        let (id, address) = (
            request.query.values("id").first ?? "", request.query.values("address").first ?? ""
        )
        guard id.isEmpty != address.isEmpty else {
            throw ConsulFault(
                .badRequest, "Must specify either ?id with the server's ID or ?address with IP:PORT")
        }
        let found = try store.read { seen in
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

    func removePeer() throws(ConsulFault) {
        try store.rights().demand(.write, .operators)
        call.ask(.changeMembers(.remove(ProcessID(try namedMember().id)))) { ConsulAnswer() }
    }

    func transferLeader() throws(ConsulFault) {
        try store.rights().demand(.write, .operators)
        let status = endpoint.service.status
        let others = status.members.filter { $0.id != status.leaderID && status.hasVote($0) }
        let wanted = request.query.contains("id") ? try namedMember() : others.randomElement()
        guard let wanted else { throw ConsulFault("cannot find peer") }
        call.ask(.moveLeader(to: ProcessID(wanted.id))) { .json(.object(["Success": .flag(true)])) }
    }

    // MARK: Autopilot

    func showAutopilot(asState: Bool) throws(ConsulFault) {
        try store.rights().demand(.read, .operators)
        store.inspect { [self] reader in
            let report = try AutopilotReport(endpoint.service.status, in: reader.all)
            return asState ? report.state : report.health
        }
    }

    func handleAutopilotConfiguration() throws(ConsulFault) {
        let name: String = AutopilotConfiguration.documentName
        var settings: AutopilotSettings = endpoint.server.settings.autopilot()
        let current: [JSONValue.Member] = AutopilotConfiguration.fields(of: settings)
        guard request.method == .PUT else {
            try store.rights().demand(.read, .operators)
            return try store.inspectAsRequested { [self] reader in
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
        try store.rights().demand(.write, .operators)
        let fields = try request.fields()
        let wanted = current.map { member -> JSONValue.Member in
            let value = fields.value[member.name]
            return .init(name: member.name, value: value == nil || value == .null ? member.value : value!)
        }
        for field in wanted { try AutopilotConfiguration.apply(field, to: &settings) }
        var index = try request.number("cas")
        // Before the first change it has the index of the node.
        let (isKept, begun) = try store.read { seen in
            (try seen.all.document(.setting, name) != nil, try seen.all.node(nodeName)?.created ?? 1)
        }
        if !isKept, index == UInt64(clamping: begun) { index = 0 }
        documents.put(CatalogDocument(.setting, name, json: .members(wanted)), index: index)
    }

    // MARK: Usage

    func showUsage() throws(ConsulFault) {
        try store.rights().demand(.read, .operators)
        let datacenter = datacenter
        try queryRunner.find { reader, _ in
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
