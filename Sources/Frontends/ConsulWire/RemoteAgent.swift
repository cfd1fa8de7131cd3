import Coordination

/// How a server recognizes the requests that a client agent sends or forwards.
package enum RemoteAgent {
    /// Which node it is the agent of.
    package static let nodeHeader = "X-Synod-Agent"
    /// By which token it may speak for the node.
    package static let tokenHeader = "X-Synod-Agent-Token"
    /// Shows that the agent knows the `encrypt` key, on a connection that uses certificates.
    package static let keyHeader: String = "X-Synod-Agent-Key"
    /// The hosts in the agent's `retry_join`, separated by commas, while it knows no cluster.
    package static let serversHeader: String = "X-Synod-Agent-Servers"
    /// The nonce of the `ClusterFormation` that the agent keeps to, in hexadecimal.
    package static let clusterHeader: String = "X-Synod-Agent-Cluster"
    /// Marks a request whose token has been filled in because its client sent none.
    package static let defaultTokenHeader: String = "X-Synod-Default-Token"
    /// Marks the response of a server that has no quorum, so that the agent can repeat the request on another.
    package static let noQuorumHeader: String = "X-Synod-No-Quorum"
    /// The server adds it to the requests of an agent that has to show a token in place of a certificate.
    package static let unverifiedHeader: String = "X-Synod-Agent-Unverified"
    /// The check that says whether it is there; as that of a member, on which sessions depend.
    package static let check = MemberNodes.check
}
