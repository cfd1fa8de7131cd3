import Coordination

// How well the services of this node are, and who it is.
extension ConsulCall {
    // MARK: How well it is

    func showHealth(
        ofAllNamed name: String? = nil, _ isWanted: @escaping (CatalogService) -> Bool
    ) {
        let isText = query.values("format").first == "text"
        inspect { [self] reader in
            let checks = try ownChecks(reader)
            let positions = Dictionary(grouping: checks.indices) {
                CatalogNames.identity(of: checks[$0].check.serviceID)
            }
            let found = try ownServices(reader).filter(isWanted).map { service in
                let concerning = ["", service.id].flatMap { positions[CatalogNames.identity(of: $0)] ?? [] }
                    .sorted().map { checks[$0] }
                try reader.charge(checks: concerning.count, of: service)
                let status = Self.worst(of: concerning.map(\.check))
                let json = JSONValue.object([
                    "AggregatedStatus": .text(status), "Service": Self.json(service, in: datacenter),
                    "Checks": .list(concerning.map(\.json)),
                ])
                return (status: status, json: json)
            }
            let worst = found.map(\.status).max { Self.rank($0) < Self.rank($1) }
            var answer = ConsulAnswer()
            answer.status =
                switch worst {
                case nil: .notFound
                case CatalogCheck.passing: .ok
                case CatalogCheck.warning: .tooManyRequests
                default: .serviceUnavailable
                }
            let missing = name.map { "ServiceName \($0) Not Found" } ?? "ServiceId \(wantedID) not found"
            answer.headers = [("X-Consul-Reason", worst ?? missing)]
            if isText {
                answer.body = .raw(Array((worst ?? missing).utf8))
            } else if name != nil {
                answer.body = .json(.list(found.map(\.json)))
            } else {
                let none = JSONValue.object([
                    "AggregatedStatus": .text(CatalogCheck.critical), "Checks": .null, "Service": .null,
                ])
                answer.body = .json(found.first?.json ?? none)
            }
            return answer
        }
    }

    /// The last part of the path.
    private var wantedID: String { path.split(separator: "/").last.map(String.init) ?? "" }

    private static func rank(_ status: String) -> Int {
        [CatalogCheck.passing, CatalogCheck.warning, CatalogCheck.critical, "maintenance"].firstIndex(
            of: status) ?? 2
    }

    private static func worst(of checks: [CatalogCheck]) -> String {
        checks.map { check in
            // It is told in a header: a word that somebody has made up is none.
            let isWell = [CatalogCheck.passing, CatalogCheck.warning].contains(check.status)
            return check.type == "maintenance" ? "maintenance" : isWell ? check.status : CatalogCheck.critical
        }.max { rank($0) < rank($1) } ?? CatalogCheck.passing
    }

    // MARK: Who it is

    func member(_ member: ServiceMember, _ suffix: String, in reader: SeenCatalog) throws
        -> JSONValue
    {
        let (host, port) = MemberNodes.address(of: member)
        let check = try reader.all.registeredCheck(MemberNodes.check, on: member.name)
        return .object([
            "Name": .text(member.name + suffix), "Addr": .text(host), "Port": .number(port),
            "Tags": .object([
                "role": .text("consul"), "dc": .text(datacenter), "port": .text("\(port)"),
                "id": .text(try reader.all.node(member.name)?.id ?? ""),
                "build": .text(ConsulServer.version + ":"),
                "segment": .text(""), "vsn": .text("2"), "vsn_min": .text("2"), "vsn_max": .text("3"),
                "raft_vsn": .text("3"), "acls": .text(endpoint.server.access.settings.isOn ? "1" : "0"),
            ]), "Status": .number(check?.status == CatalogCheck.critical ? 4 : 1), "ProtocolMin": .number(1),
            "ProtocolMax": .number(5), "ProtocolCur": .number(2), "DelegateMin": .number(2),
            "DelegateMax": .number(5), "DelegateCur": .number(4),
        ])
    }

    /// Of an agent without data.
    func agentMember(_ node: CatalogNode?, _ check: CatalogCheck?) -> JSONValue {
        .object([
            "Name": .text(node?.name ?? nodeName), "Addr": .text(node?.address ?? ""), "Port": .number(0),
            "Tags": .object([
                "role": .text("node"), "dc": .text(datacenter), "id": .text(node?.id ?? ""),
                "build": .text(ConsulServer.version + ":"), "segment": .text(""),
            ]), "Status": .number(check?.status == CatalogCheck.critical ? 4 : 1), "ProtocolMin": .number(1),
            "ProtocolMax": .number(5), "ProtocolCur": .number(2), "DelegateMin": .number(2),
            "DelegateMax": .number(5), "DelegateCur": .number(4),
        ])
    }

    /// The settings that Nomad and `consul debug` read. A server does not know the ports of a client agent.
    private var debugConfig: JSONValue {
        let settings: ConsulSettings = endpoint.server.settings
        let common: KeyValuePairs<String, JSONValue> = [
            "NodeName": .text(nodeName), "Datacenter": .text(datacenter), "ServerMode": .flag(agent == nil),
            "ACLsEnabled": .flag(settings.access.isOn), "ACLDefaultPolicy": .text(settings.access.policy),
            "DNSDomain": .text(settings.dns.domainText), "ConnectEnabled": .flag(false),
            "EnableDebug": .flag(false),
            "GRPCPort": .number(-1),
        ]
        let ports: KeyValuePairs<String, JSONValue> = [
            "HTTPPort": .number(settings.ports.http), "HTTPSPort": .number(settings.ports.https),
            "DNSPort": .number(settings.ports.dns),
        ]
        return .members(
            (Array(common) + (agent == nil ? Array(ports) : [])).map { .init(name: $0.key, value: $0.value) })
    }

    func aboutAgent(_ reader: SeenCatalog) throws -> ConsulAnswer {
        let status = endpoint.service.status
        let own = try status.members.first { $0.id == status.memberID }.map { try member($0, "", in: reader) }
        let isLeader = status.leaderID != 0 && status.leaderID == status.memberID
        return .json(
            .object([
                "Config": .object([
                    "Datacenter": .text(datacenter), "PrimaryDatacenter": .text(datacenter),
                    "NodeName": .text(nodeName), "NodeID": .text(try reader.all.node(nodeName)?.id ?? ""),
                    "Revision": .text(""), "Server": .flag(agent == nil),
                    "Version": .text(ConsulServer.version),
                ]), "DebugConfig": debugConfig,
                "Coord": Self.coordinate,
                "Member": try agent.map { agentMember(try reader.all.node($0), nil) } ?? own ?? .null,
                "Stats": .object([
                    "consul": .object([
                        "leader": .text("\(isLeader)"), "leader_addr": .text(endpoint.leaderAddress),
                        "server": .text("true"),
                    ])
                ]), "Meta": .pairs(try reader.all.node(nodeName)?.meta ?? NodeSettings.builtInMeta),
                "xDS": .null,
            ]))
    }
}
