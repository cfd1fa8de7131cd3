/// Tells a server's cluster from others. The cluster ID cannot, because the same settings bootstrap the same ID again.
package struct ClusterFormation: Sendable {
    /// Differs for each bootstrap, restore and forced cluster.
    package let nonce: UInt64
    /// Whether an operator made the cluster from existing data, by a restore or a recovery.
    package let isDeliberate: Bool

    package init(nonce: UInt64, isDeliberate: Bool) {
        (self.nonce, self.isDeliberate) = (nonce, isDeliberate)
    }
}
