import Automata

/// Keeps the members among the catalog's nodes, at whoever leads: each with a check by which others see whether it is there, and on
/// which sessions depend.
///
/// The first request of a client makes the missing nodes, so a cluster without Consul's clients stores none.
public struct MemberNodes {
    public static let check = "serfHealth"
    /// The name under which the members themselves are a service.
    public static let service = "consul"

    /// Of Consul, whose behaviour is offered.
    public static let version = "1.10.11"

    /// An imported node turns critical after this time, unless an agent sends heartbeats for it by then.
    package static let agentGraceMilliseconds: UInt64 = 600_000

    /// How long a member may be out of reach before it counts as gone.
    private static let patience = TimeSpan.seconds(10)

    private var missing: [(id: UInt64, since: Instant)] = []

    public init() {}

    /// By which a node is known to be a member's.
    static func id(of member: UInt64) -> UniqueID { UniqueID(high: 0x5359_4E4F_4400_4000, low: member) }

    /// Whether the node is a member's, or was one's.
    public static func isMember(_ node: CatalogNode) -> Bool { node.id.hasPrefix("\(id(of: 0))".prefix(18)) }

    /// - Parameters:
    ///   - reached: other members with which the leader is connected, and itself.
    ///   - nodes: those of members that the catalog has, with the status of their check.
    public mutating func onLook(
        _ members: [ServiceMember], reached: [UInt64], nodes: [(node: CatalogNode, status: String?)],
        at now: Instant
    ) -> [CatalogCommand] {
        missing.removeAll { lost in reached.contains(lost.id) || !members.contains { $0.id == lost.id } }
        for member in members where !reached.contains(member.id) {
            if !missing.contains(where: { $0.id == member.id }) { missing.append((member.id, now)) }
        }
        var commands: [CatalogCommand] = []
        for member in members where !member.name.isEmpty {
            let isGone = missing.contains { $0.id == member.id && now.since($0.since) >= Self.patience }
            let status = isGone ? CatalogCheck.critical : CatalogCheck.passing
            let known = nodes.first { $0.node.id == "\(Self.id(of: member.id))" }
            // One that is out of reach since the leader began to look is not known to be well.
            let isKnown = reached.contains(member.id) || isGone
            guard known == nil || isKnown && known?.status != status || known?.node.name != member.name
            else { continue }
            commands.append(.register(Self.registration(of: member, isThere: !isGone)))
        }
        for (node, _) in nodes where Self.isMember(node) {
            // A member may register its node before the leader knows its name.
            let owner: ServiceMember? = members.first { "\(Self.id(of: $0.id))" == node.id }
            if let owner, owner.name.isEmpty || owner.name == node.name { continue }
            // After a restore, a member with a new ID takes the node of its name over, with its services.
            if members.contains(where: { CatalogNames.areSame($0.name, node.name) }) { continue }
            commands.append(.deregister(node: node.name, service: nil, check: nil))
        }
        return commands
    }

    /// The commands that make ordinary nodes of another cluster's members, which `onLook` would remove with their services
    /// and sessions. As after an import, such a node turns critical unless an agent sends heartbeats for it in time.
    package static func keepingNodes(ofOthersThan members: [ServiceMember], in catalog: CatalogReader) throws
        -> [CatalogCommand]
    {
        let withSessions: [String] = try catalog.sessions().map(\.session.node)
        return try catalog.nodes().filter { (node: CatalogNode) in
            try isMember(node) && !members.contains { CatalogNames.areSame($0.name, node.name) }
                && (withSessions.contains { CatalogNames.areSame($0, node.name) }
                    || catalog.services(of: node.name).contains { $0.id != service })
        }.flatMap { (node: CatalogNode) -> [CatalogCommand] in
            var registration = CatalogRegistration(node)
            registration.node.id = ""
            registration.checks = try catalog.checks(of: node.name).filter { $0.id == check }
            for index in registration.checks.indices {
                registration.checks[index].span = agentGraceMilliseconds
            }
            return [.register(registration), .deregister(node: node.name, service: service, check: nil)]
        }
    }

    public static func registration(of member: ServiceMember, isThere: Bool) -> CatalogRegistration {
        let (host, port) = address(of: member)
        var node = CatalogNode(name: member.name, address: host)
        node.id = "\(id(of: member.id))"
        let family = host.contains(":") ? "ipv6" : "ipv4"
        node.taggedAddresses = ["lan", "lan_\(family)", "wan", "wan_\(family)"].map { CatalogPair($0, host) }
        node.meta = [CatalogPair("consul-network-segment", "")]
        var registration = CatalogRegistration(node)
        var service = CatalogService(id: Self.service, name: Self.service)
        (service.port, service.tags) = (port, [])
        service.meta = [
            CatalogPair("non_voter", "\(member.isLearner)"), CatalogPair("raft_version", "3"),
            CatalogPair("read_replica", "false"), CatalogPair("serf_protocol_current", "2"),
            CatalogPair("serf_protocol_max", "5"), CatalogPair("serf_protocol_min", "1"),
            CatalogPair("version", version),
        ]
        registration.service = service
        var check = CatalogCheck(id: Self.check)
        check.name = "Serf Health Status"
        check.status = isThere ? CatalogCheck.passing : CatalogCheck.critical
        check.output = isThere ? "Agent alive and reachable" : "Agent not live or unreachable"
        registration.checks = [check]
        return registration
    }

    /// Where other members reach it.
    public static func address(of member: ServiceMember) -> (host: String, port: Int64) {
        let url = member.peerURLs.first ?? ""
        let place = url.firstRange(of: "://").map { url[$0.upperBound...] } ?? url[...]
        guard let colon = place.lastIndex(of: ":") else { return (String(place), 0) }
        let host = place[..<colon].drop { $0 == "[" }.prefix { $0 != "]" }
        return (String(host), Int64(place[place.index(after: colon)...].prefix { $0.isNumber }) ?? 0)
    }
}
