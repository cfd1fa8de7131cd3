import Coordination

/// What `agent/self` and `agent/members` say about a server or a client agent.
struct AgentDescription {
    var name: String
    var address: String
    var id: String = ""
    var datacenter: String
    /// Nil for a client agent.
    var serverPort: Int64?
    var isAlive: Bool = true
    var usesACLs: Bool = false

    /// The settings that only the agent itself knows.
    struct Details {
        var meta: [CatalogPair]
        var aclPolicy: String
        var domain: String
        /// A listener that is off has -1.
        var ports: (http: Int, https: Int, dns: Int)
        var leaderAddress: String
        var local: LocalState?
        /// Of a client agent: the servers that respond to it.
        var knownServers: Int?
        /// Of a server.
        var status: ServiceStatus?
    }

    static let version: JSONValue = .object([
        "SHA": .text(""), "HumanVersion": .text(ConsulServer.version), "FIPS": .text(""),
    ])

    var member: JSONValue {
        let build: JSONValue = .text(ConsulServer.version + ":")
        let tags: JSONValue =
            if let serverPort {
                .object([
                    "role": .text("consul"), "dc": .text(datacenter), "port": .text("\(serverPort)"),
                    "id": .text(id), "build": build, "segment": .text(""), "vsn": .text("2"),
                    "vsn_min": .text("2"), "vsn_max": .text("3"), "raft_vsn": .text("3"),
                    "acls": .text(usesACLs ? "1" : "0"),
                ])
            } else {
                .object([
                    "role": .text("node"), "dc": .text(datacenter), "id": .text(id), "build": build,
                    "segment": .text(""), "vsn": .text("2"), "vsn_min": .text("2"), "vsn_max": .text("3"),
                ])
            }
        return .object([
            "Name": .text(name), "Addr": .text(address), "Port": .number(serverPort ?? 0), "Tags": tags,
            "Status": .number(isAlive ? 1 : 4), "ProtocolMin": .number(1), "ProtocolMax": .number(5),
            "ProtocolCur": .number(2), "DelegateMin": .number(2), "DelegateMax": .number(5),
            "DelegateCur": .number(4),
        ])
    }

    /// What `consul info` prints. Every value is a string, as in Consul.
    private func statistics(_ details: Details) -> JSONValue {
        var sections: [JSONValue.Member] = []
        func add(_ name: String, _ values: KeyValuePairs<String, String?>) {
            let members: [JSONValue.Member] = values.compactMap { (name: String, value: String?) in
                value.map { JSONValue.Member(name: name, value: .text($0)) }
            }
            sections.append(JSONValue.Member(name: name, value: .members(members)))
        }
        if let local: LocalState = details.local {
            add("agent", ["checks": "\(local.checks.count)", "services": "\(local.services.count)"])
        }
        add("build", ["version": ConsulServer.version])
        let isLeader: Bool = details.status.map { $0.leaderID != 0 && $0.leaderID == $0.memberID } ?? false
        add(
            "consul",
            [
                "acl": usesACLs ? "enabled" : "disabled",
                "known_servers": details.knownServers.map(String.init),
                "leader": "\(isLeader)", "leader_addr": details.leaderAddress,
                "server": "\(serverPort != nil)",
            ])
        if let status: ServiceStatus = details.status {
            let peers: Int = status.members.count { $0.id != status.memberID && status.hasVote($0) }
            add(
                "raft",
                [
                    "applied_index": "\(status.appliedSlot)", "commit_index": "\(status.chosenSlot)",
                    "num_peers": "\(peers)",
                    "state": isLeader ? "Leader" : status.leaderID == 0 ? "Candidate" : "Follower",
                ])
        }
        return .members(sections)
    }

    func about(_ details: Details) -> JSONValue {
        let isServer: Bool = serverPort != nil
        return .object([
            "Config": .object([
                "Datacenter": .text(datacenter), "PrimaryDatacenter": .text(datacenter),
                "NodeName": .text(name),
                "NodeID": .text(id), "Revision": .text(""), "Server": .flag(isServer),
                "Version": .text(ConsulServer.version),
            ]), "DebugConfig": debugConfig(details), "Coord": CoordinateHandler.coordinate, "Member": member,
            "Stats": statistics(details), "Meta": .pairs(details.meta), "xDS": .null,
        ])
    }

    /// The settings that Nomad and `consul debug` read.
    private func debugConfig(_ details: Details) -> JSONValue {
        .object([
            "NodeName": .text(name), "Datacenter": .text(datacenter), "ServerMode": .flag(serverPort != nil),
            "ACLsEnabled": .flag(usesACLs), "ACLDefaultPolicy": .text(details.aclPolicy),
            "DNSDomain": .text(details.domain), "ConnectEnabled": .flag(false), "EnableDebug": .flag(false),
            "GRPCPort": .number(-1), "HTTPPort": .number(details.ports.http),
            "HTTPSPort": .number(details.ports.https), "DNSPort": .number(details.ports.dns),
        ])
    }
}
