import ConsulWire
import Coordination
import TextForms

/// The requests that agents send to servers on their own behalf, below `/v1/internal/agent/`. Releases that are one
/// apart must understand each other here. See docs/internals/consul-agents.md.
package enum AgentProtocolRoute: String, Sendable {
    /// Body: `NodeIdentity`. Response: `HeartbeatReport`. It writes nothing.
    case heartbeat
    /// Registers the node, or marks it as alive. With `?timed`, it turns critical unless this request is repeated.
    case node
    /// Removes the node.
    case leave
    /// Response: `CatalogNodeState`.
    case contents
    /// Body: `NodeChange`.
    case change
    /// Response: what the request's token may do with an agent.
    case rights
    /// Resolves a DNS query.
    case dns
    /// Signs the `CSR` in the body for `auto_encrypt`.
    case certificate

    private static let prefix: String = "internal/agent/"

    package var path: String { Self.prefix + rawValue }

    package init?(path: Substring) {
        guard path.hasPrefix(Self.prefix) else { return nil }
        self.init(rawValue: String(path.dropFirst(Self.prefix.count)))
    }

    package var method: String { self == .contents || self == .rights ? "GET" : "PUT" }
}

/// The node of a client agent.
package struct NodeIdentity: Sendable {
    package let name: String
    /// Empty for an agent without a data directory.
    package let id: String
    package let address: String
    /// Nil accepts the servers' datacenter.
    package let datacenter: String?
    private let meta: [String: String]

    package init(name: String, id: String, address: String, datacenter: String?, meta: [String: String]) {
        (self.name, self.id, self.address, self.datacenter, self.meta) = (name, id, address, datacenter, meta)
    }

    package var node: CatalogNode {
        var settings = NodeSettings()
        (settings.address, settings.meta) = (address, meta)
        return settings.applied(to: CatalogNode(name: name, address: address))
    }

    /// Servers refuse a request for another datacenter.
    package var datacenterQuery: String { "?dc=" + ServerRequest.escaped(datacenter ?? "") }

    package var json: JSONValue {
        .object([
            "Node": .text(name), "ID": .text(id), "Address": .text(address), "NodeMeta": .pairs(node.meta),
            "TaggedAddresses": .pairs(node.taggedAddresses),
        ])
    }
}

/// A server's response to a heartbeat.
package struct HeartbeatReport: Sendable {
    package enum NodeStatus: String, Sendable {
        /// The node is missing, has failed, or differs from what the agent has sent.
        case unregistered
        /// The leader keeps it alive for as long as it receives heartbeats.
        case watched
        /// It is alive until its TTL ends.
        case timed
        /// The agent may not have the node.
        case refused
    }

    package struct Server: Equatable, Sendable {
        package let name: String
        /// Of its server port, as `HOST:PORT`.
        package let address: String

        package init(name: String, address: String) { (self.name, self.address) = (name, address) }
    }

    /// Marks a heartbeat on the HTTP port from an agent that could not reach the server port.
    package static let fallbackParameter: String = "fallback"

    package var isLeader: Bool = false
    /// Empty if the server knows no leader.
    package var leaderAddress: String = ""
    package var servers: [Server] = []
    /// Nil if the server does not know it.
    package var formation: ClusterFormation?
    package var datacenter: String = ""
    package var domain: String = ""
    package var usesACLs: Bool = false
    package var aclPolicy: String = ""
    /// Changes when a token or a policy does.
    package var aclIndex: Int64 = 0
    package var node: NodeStatus = .unregistered
    /// Why the node is refused.
    package var reason: String = ""
    package var nodeHasID: Bool = false
    package var nodeIndex: Int64 = 0

    package init() {}

    private static func hexadecimal(_ number: UInt64?) -> JSONValue {
        .text(number.map { String($0, radix: 16) } ?? "")
    }

    package var json: JSONValue {
        let links: StandbyLinks = formation?.links ?? StandbyLinks()
        let predecessors: [JSONValue] = (formation?.predecessors ?? []).map { Self.hexadecimal($0) }
        return .object([
            "IsLeader": .flag(isLeader), "Leader": .text(leaderAddress),
            "Servers": .list(
                servers.map { .object(["Name": .text($0.name), "Address": .text($0.address)]) }),
            "Datacenter": .text(datacenter), "Domain": .text(domain), "ACLs": .flag(usesACLs),
            "ACLPolicy": .text(aclPolicy), "ACLIndex": .number(aclIndex), "Node": .text(node.rawValue),
            "Reason": .text(reason), "NodeHasID": .flag(nodeHasID), "NodeIndex": .number(nodeIndex),
            "Formation": Self.hexadecimal(formation?.nonce), "Predecessors": .list(predecessors),
            "Standby": Self.hexadecimal(links.standby), "Primary": Self.hexadecimal(links.primary),
            "IsPromoted": .flag(links.isPromoted),
            "IsDeliberate": .flag(formation?.isDeliberate == true),
        ])
    }
}

extension HeartbeatReport {
    private static let maxServers: Int = 64

    package init(body: [UInt8]) throws {
        let fields = try RequestFields(body: body)
        func text(_ name: String) throws -> String { try fields.text(name) ?? "" }
        func flag(_ name: String) -> Bool { fields.value[name] == .flag(true) }
        guard let status = NodeStatus(rawValue: try text("Node")) else {
            throw ConsulFault("the response is not that of a Synod server")
        }
        (node, isLeader, usesACLs, nodeHasID) = (status, flag("IsLeader"), flag("ACLs"), flag("NodeHasID"))
        (leaderAddress, datacenter, domain) = (try text("Leader"), try text("Datacenter"), try text("Domain"))
        (aclPolicy, reason) = (try text("ACLPolicy"), try text("Reason"))
        (aclIndex, nodeIndex) = (try fields.number("ACLIndex") ?? 0, try fields.number("NodeIndex") ?? 0)
        let predecessors: [UInt64] = fields.all("Predecessors").compactMap { (value: JSONValue) -> UInt64? in
            guard case .text(let digits) = value else { return nil }
            return UInt64(digits, radix: 16)
        }
        var links = StandbyLinks()
        links.standby = UInt64(try text("Standby"), radix: 16)
        links.primary = UInt64(try text("Primary"), radix: 16)
        links.isPromoted = flag("IsPromoted")
        formation = UInt64(try text("Formation"), radix: 16).map {
            ClusterFormation(nonce: $0, isDeliberate: flag("IsDeliberate"), predecessors: predecessors)
        }
        formation?.links = links
        servers = try fields.all("Servers").prefix(Self.maxServers).map(RequestFields.init).map {
            Server(name: try $0.text("Name") ?? "", address: try $0.text("Address") ?? "")
        }
    }
}
