import Coordination
import Endpoints
import NIOCore
import Runtime
import ServerConfiguration
import TLS

extension ServeSettings {
    /// Whether the peer port is for members only, whatever the APIs allow.
    private func alwaysRestrictsPeers(_ personality: Personality) -> Bool {
        let hasFixedEnsemble: Bool =
            personality == .zooKeeper && zooKeeperFrontend?.server.allowsReconfiguration != true
        return hasFixedEnsemble || hasPeerSecret
    }

    func makePeerAccessPolicy(_ personality: Personality, _ authorizer: ClusterAuthorizer) -> PeerAccessPolicy
    {
        let requiresSASL: Bool = zooKeeperFrontend?.quorum?.security.requiresSASL == true
        let limits: ClientLimits = peerEncryption?.listening.clientLimits ?? ClientLimits()
        let hasAllowList: Bool = !limits.commonNames.isEmpty || !limits.hostNames.isEmpty
        let names: [String] = namesOfServerCertificates
        let isAlwaysRestricted: Bool = alwaysRestrictsPeers(personality)
        return PeerAccessPolicy(
            isRestricted: { isAlwaysRestricted || authorizer.isAnyAPISecured($0) },
            holdsRestrictedData: { authorizer.holdsRestrictedNode($0) },
            credentials: { (channel: any Channel, memberHosts: [String]) in
                // No data of a connection arrives before SASL and the checks of the TLS listener have succeeded.
                if requiresSASL { return .ofMember }
                guard let certificate = PeerCertificate(of: channel) else { return .none }
                // The CA may also sign the certificates of applications, so its signature is not enough.
                return hasAllowList || (names + memberHosts).contains(where: certificate.isValid)
                    ? .ofMember : .otherCertificate(certificate.commonName)
            },
            bootstrapNeedsCredentials: hasPeerSecret)
    }

    /// The names that only a server's certificate has, besides the members' hosts.
    private var namesOfServerCertificates: [String] {
        var names: [String] = [server.joinDatacenter.map { "server.\($0).consul" }].compactMap(\.self)
        if usesSharedPeerKey || membership?.transition.sharedKey != nil {
            names.append(SharedKeyIdentity.name)
        }
        return names
    }

    private var usesSharedPeerKey: Bool {
        if case .sharedKey? = peerEncryption?.listening.identity { true } else { false }
    }
}
