/// A running server of another cluster that clients could take for this one. Alerts and `synod admin doctor` report it.
package struct Conflict: Hashable, Sendable {
    package enum Kind: Hashable, Sendable {
        /// The other server reports no quorum. A server of release 0.5 never reports one.
        case staleServer
        /// Both clusters have a quorum, and accept writes.
        case split
        /// Only the other cluster has a quorum.
        case outnumbered
    }

    package let kind: Kind
    /// The other server's name or ID.
    package let server: String
    package let address: String
    package let cluster: ClusterIdentity

    init(of own: ServerStatus, with other: ServerStatus, at address: String) {
        kind = !other.hasQuorum ? .staleServer : own.hasQuorum ? .split : .outnumbered
        (server, self.address, cluster) = (other.label, address, other.cluster)
    }
}
