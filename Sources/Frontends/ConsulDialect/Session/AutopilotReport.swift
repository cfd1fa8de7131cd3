import Coordination

/// The health of the servers, as this member sees it.
struct AutopilotReport {
    private struct Server {
        let member: ServiceMember
        let nodeID: String
        let isAlive: Bool
        let isHealthy: Bool
    }

    private let status: ServiceStatus
    private let servers: [Server]

    init(_ status: ServiceStatus, in reader: CatalogReader) throws {
        self.status = status
        let reached: [UInt64] = status.reachedMembers + [status.memberID]
        let leads: Bool = status.leaderID == status.memberID
        servers = try status.members.map { (member: ServiceMember) -> Server in
            let check: CatalogCheck? = try reader.registeredCheck(MemberNodes.check, on: member.name)
            // The catalog learns of a failure only after several seconds, and only while there is a leader.
            let isReached: Bool = reached.contains(member.id) || !leads && member.isLearner
            let isAlive: Bool = isReached && (leads || check?.status != CatalogCheck.critical)
            return Server(
                member: member, nodeID: try reader.node(member.name)?.id ?? "", isAlive: isAlive,
                isHealthy: isAlive && !status.membersWithoutVote.contains(member.id))
        }
    }

    var isHealthy: Bool { status.leaderID != 0 && servers.allSatisfy(\.isHealthy) }
    var failureTolerance: Int { QuorumHealth(status).failureTolerance }

    /// The response to `operator/autopilot/health`.
    var health: ConsulAnswer {
        let list: [JSONValue] = servers.map { (server: Server) -> JSONValue in
            json(
                server,
                [
                    "SerfStatus": .text(server.isAlive ? "alive" : "failed"),
                    "Leader": .flag(server.member.id == status.leaderID),
                    "Voter": .flag(status.hasVote(server.member)),
                ])
        }
        let body: JSONValue = .object([
            "Healthy": .flag(isHealthy), "FailureTolerance": .number(failureTolerance),
            "Servers": .list(list),
        ])
        return ConsulAnswer(status: isHealthy ? .ok : .tooManyRequests, body: .json(body))
    }

    /// The response to `operator/autopilot/state`.
    var state: ConsulAnswer {
        let byID: [JSONValue.Member] = servers.map { (server: Server) -> JSONValue.Member in
            let role: String =
                server.member.id == status.leaderID
                ? "leader" : status.hasVote(server.member) ? "voter" : "non-voter"
            let value: JSONValue = json(
                server,
                [
                    "NodeStatus": .text(server.isAlive ? "alive" : "failed"), "Status": .text(role),
                    "NodeType": .text("voter"), "ReadReplica": .flag(false), "Meta": .object([:]),
                ])
            return JSONValue.Member(name: server.nodeID, value: value)
        }
        return .json(
            .object([
                "Healthy": .flag(isHealthy), "FailureTolerance": .number(failureTolerance),
                "OptimisticFailureTolerance": .number(failureTolerance), "Servers": .members(byID),
                "Leader": .text(servers.first { $0.member.id == status.leaderID }?.nodeID ?? ""),
                "Voters": .texts(servers.filter { status.hasVote($0.member) }.map(\.nodeID)),
            ]))
    }

    private func json(_ server: Server, _ more: KeyValuePairs<String, JSONValue>) -> JSONValue {
        let shared: KeyValuePairs<String, JSONValue> = [
            "ID": .text(server.nodeID), "Name": .text(server.member.name),
            "Address": .text(ConsulEndpoint.address(of: server.member)),
            "Version": .text(ConsulServer.version),
            "LastContact": .text("0s"), "LastTerm": .number(2), "LastIndex": .number(status.revision),
            "Healthy": .flag(server.isHealthy), "StableSince": .text(Timestamp.text(Timestamp.now)),
        ]
        return .members((Array(shared) + Array(more)).map { JSONValue.Member(name: $0.key, value: $0.value) })
    }
}
