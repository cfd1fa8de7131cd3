import Replica

/// Which cluster a server belongs to, and which clusters that one has replaced.
///
/// The cluster ID alone does not tell clusters apart, because the same settings bootstrap the same ID again, and a recovery
/// keeps it.
package struct ClusterIdentity: Hashable, Sendable {
    package let clusterID: UInt64
    /// The nonce of the formation. It differs for each bootstrap, restore, recovery and forced cluster.
    package let formation: UInt64
    /// The formations of this cluster ID that `synod admin recover` has replaced, directly or through other recoveries.
    package var predecessors: [UInt64]

    package init(clusterID: UInt64, formation: UInt64, predecessors: [UInt64] = []) {
        (self.clusterID, self.formation, self.predecessors) = (clusterID, formation, predecessors)
    }

    package func hasSameHistory(as other: ClusterIdentity) -> Bool {
        clusterID == other.clusterID && formation == other.formation
    }

    /// Whether an operator has declared that this cluster replaces the other one.
    package func succeeds(_ other: ClusterIdentity) -> Bool {
        clusterID == other.clusterID && predecessors.contains(other.formation)
    }

    /// Whether the cluster is known to have begun with empty data directories.
    package var isBootstrapped: Bool { FormationStamp.isDeliberate(nonce: formation) == false }

    /// Whether an operator has made the cluster from existing data.
    package var isDeliberate: Bool { FormationStamp.isDeliberate(nonce: formation) == true }

    /// Whether the cluster was restored or forced, or was recovered from such a cluster.
    var mayBeCopy: Bool { FormationStamp.isDeliberate(nonce: predecessors.last ?? formation) == true }
}
