import TLS
import ZooKeeperDialect

/// What a zoo.cfg asks for between servers.
///
/// Either feature turns on TLS. Quorum SASL runs inside it, with self-signed certificates if there are no stores.
package struct QuorumProtection: Sendable {
    /// From `ssl.quorum.*`. Nil unless `sslQuorum` or `portUnification` uses it.
    package var stores: TLSSettings?
    /// `sslQuorum`.
    package var dialsWithStores: Bool = false
    /// `portUnification`.
    package var unifiesPort: Bool = false
    package var enablesSASL: Bool = false
    package var dialsWithSASL: Bool = false
    package var security = QuorumSecurity(hosts: [])
    package var serverSection: String = "QuorumServer"
    package var learnerSection: String = "QuorumLearner"
    package var servicePrincipal: String = "zkquorum/localhost"

    package var isEnabled: Bool { stores != nil || enablesSASL }

}
