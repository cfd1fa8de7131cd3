import Automata
import ConsulWire
import Coordination
import Serf

/// Compares what gossip and the catalog say about one node. It is a value without I/O or a clock.
struct NodeReconciliation: Sendable {
    /// A server that has just started needs time to find the pool, and agents look for lost servers every 30 s.
    static let discoveryTime: TimeSpan = .seconds(60)

    let name: String
    /// Nil if the pool has no client agent of this name.
    var member: SerfMember?
    var node: CatalogNode?
    /// The node's `serfHealth`.
    var check: CatalogCheck?

    /// What brings the catalog in line with a running agent, or nil.
    var registration: CatalogCommand? {
        // A Synod agent that has replaced HashiCorp's owns the node before gossip notices.
        guard let member, member.status == .alive,
            check?.showsRunningAgent != true || check?.isFromGossip == true
        else { return nil }
        var wanted: CatalogNode = node ?? CatalogNode(name: name, address: "")
        (wanted.address, wanted.id) = (
            member.address.host, UniqueID(member.nodeID) == nil ? "" : member.nodeID
        )
        guard !MemberNodes.isMember(wanted) else { return nil }
        return command(setting: CatalogCheck.passing, "Agent alive and reachable", on: wanted)
    }

    /// What marks the node as failed or removes it, or nil. Either ends its sessions, so it needs a confirmation.
    ///
    /// - Parameters:
    ///   - unknownFor: how long the pool has had no such member.
    ///   - isRenamed: whether a running agent with another name has the node's ID.
    func invalidation(unknownFor: TimeSpan, retention: TimeSpan, isRenamed: Bool = false) -> CatalogCommand? {
        // An imported node that the pool does not know has a TTL, within which any kind of agent may take it over.
        guard let node, let check, member == nil ? check.isFromGossip : check.followsGossip,
            member.map({ !$0.isRunning }) ?? (unknownFor >= Self.discoveryTime)
        else { return nil }
        if isRenamed || member.map({ $0.status == .left }) ?? (unknownFor >= retention) {
            return .deregister(node: name, service: nil, check: nil)
        }
        return command(setting: CatalogCheck.critical, "Agent not live or unreachable", on: node)
    }

    private func command(setting status: String, _ output: String, on wanted: CatalogNode) -> CatalogCommand?
    {
        // An update is accepted even when the store is full.
        if let check, check.isFromGossip, wanted == node {
            return check.status == status
                ? nil : .updateCheck(node: name, check: check.id, status: status, output: output)
        }
        var health = CatalogCheck(id: RemoteAgent.check)
        (health.name, health.probe) = ("Serf Health Status", CatalogCheck.gossipMark)
        (health.status, health.output) = (status, output)
        var registration = CatalogRegistration(wanted)
        // The agent may be registering its metadata at this moment.
        (registration.checks, registration.keepsNode) = ([health], node == nil || wanted == node)
        return .register(registration)
    }
}
