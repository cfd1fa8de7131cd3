import Coordination

extension CatalogCheck {
    package static let maintenanceType: String = "maintenance"

    // These say who keeps a `serfHealth` check. They stand in its unused definition, which the catalog never shows.
    package static let owningAgentMark: String = "agent"
    package static let gossipMark: String = "gossip"

    /// Of a `serfHealth` check: whether a Synod agent that owns its node's state has written it.
    package var isOfOwningAgent: Bool { probe == Self.owningAgentMark }

    /// Of a `serfHealth` check: whether gossip has written it.
    package var isFromGossip: Bool { probe == Self.gossipMark }

    /// Of a `serfHealth` check: whether gossip has written it, or it comes from a snapshot of Consul.
    package var followsGossip: Bool { isFromGossip || span > 0 && !isOfOwningAgent && type != "ttl" }

    /// Of a `serfHealth` check: whether its node has or had a client agent, which may be one of Consul's.
    package var isOfClientAgent: Bool { span > 0 || isOfOwningAgent || isFromGossip }

    /// Of a `serfHealth` check: whether a client agent is sending heartbeats or gossip for its node.
    package var showsRunningAgent: Bool {
        status != Self.critical && (isOfOwningAgent || isFromGossip || span > 0 && type == "ttl")
    }

    package func withResult(of other: CatalogCheck) -> CatalogCheck {
        var check: CatalogCheck = self
        (check.status, check.output) = (other.status, other.output)
        return check
    }
}
