import Coordination

/// Tells a server's cluster from others. The cluster ID cannot, because the same settings bootstrap the same ID again.
package struct ClusterFormation: Sendable {
    /// Differs for each bootstrap, restore, recovery and forced cluster.
    package let nonce: UInt64
    /// Whether an operator made the cluster from existing data. Client agents of release 0.5 decide by it.
    package let isDeliberate: Bool
    /// The nonces of the clusters that `synod admin recover` has replaced with this one, the latest first.
    package let predecessors: [UInt64]
    /// Only the response to a heartbeat has them, because they take a read of the store.
    package var links = StandbyLinks()

    package init(nonce: UInt64, isDeliberate: Bool, predecessors: [UInt64] = []) {
        (self.nonce, self.isDeliberate, self.predecessors) = (nonce, isDeliberate, predecessors)
    }

    /// Whether an operator has replaced the other cluster with this one, by a recovery or a promotion.
    package func succeeds(_ other: ClusterFormation) -> Bool {
        predecessors.contains(other.nonce) || links.isPromoted && isStandby(of: other)
    }

    /// Whether a client agent that reaches both clusters must use this one.
    package func takesPrecedence(over other: ClusterFormation) -> Bool {
        succeeds(other) || !other.links.isPromoted && other.isStandby(of: self)
    }

    private func isStandby(of other: ClusterFormation) -> Bool {
        links.primary != nil && links.primary == other.links.standby
    }
}
