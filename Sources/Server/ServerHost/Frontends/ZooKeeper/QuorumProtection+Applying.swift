import CommandSupport
import NIOCore
import Runtime
import ServerConfiguration
import TLS
import ZooKeeperDialect

extension QuorumProtection {
    /// Reads the credentials, and replaces the self-signed certificates that the file's flags ask for.
    consuming func apply(to settings: inout ServeSettings) throws(UsageError) {
        let logins: LoginFile? = settings.zooKeeperFrontend?.logins
        if enablesSASL {
            guard let logins else {
                throw UsageError(message: "quorum.auth.enableSasl=true " + JVMFlags.missingLoginFile)
            }
            (security.passwords, security.kerberos) = try logins.section(serverSection).serverCredentials()
            if dialsWithSASL {
                security.login = try logins.section(learnerSection).login(service: servicePrincipal)
            }
        }
        var source = SourceQuorum(security: security, stores: dialsWithStores ? stores : nil)
        if let section: LoginSection = logins?.sections["MigrationLearner"] {
            source.security.login = try section.login(service: servicePrincipal)
        }
        if isEnabled { try takeCertificates(&settings) }
        let applied: QuorumProtection = self
        settings.adjust(ZooKeeperFrontend.self) {
            ($0.quorum, $0.server.sourceQuorum) = (applied.isEnabled ? applied : nil, source)
        }
    }

    private mutating func takeCertificates(_ settings: inout ServeSettings) throws(UsageError) {
        guard var (listening, dialing) = settings.peerEncryption,
            settings.server.listenPeerURLs.allSatisfy({ $0.hasPrefix("https://") })
        else {
            throw UsageError(
                message: "sslQuorum, portUnification and quorum SASL need https in --listen-peer-urls")
        }
        guard case .made = listening.identity, listening.clientCertificates == .none else {
            guard dialsWithStores else { return }
            throw UsageError(
                message:
                    "sslQuorum conflicts with --peer-cert-file and --peer-trusted-ca-file; use one or the other"
            )
        }
        let requiresStores: Bool = dialsWithStores && !unifiesPort
        if let stores {
            listening = stores
            if !requiresStores { listening.clientCertificates = .none }
            if dialsWithStores { dialing = stores }
        }
        settings.peerEncryption = (listening, dialing)
        guard !requiresStores, !security.requiresSASL else { return }
        settings.server.isInTLSTransition = true
        settings.notices.append(
            "the quorum port still accepts unauthenticated servers; when all servers are ready, set "
                + (stores == nil
                    ? "quorum.auth.serverRequireSasl=true" : "sslQuorum=true and portUnification=false"))
    }

    /// Adds the checks of `QuorumSecurity` behind TLS.
    func protect(_ tls: PeerEncryption, notice: @escaping @Sendable (String) -> Void) -> PeerEncryption {
        let check: @Sendable (any Channel) throws -> Void = security.incomingCheck(notice: notice)
        var encryption: PeerEncryption = tls
        encryption.listening = {
            try check($0)
            try tls.listening($0)
        }
        encryption.dialling = {
            try security.checkOutgoing($0, to: $1, isEncrypted: true)
            try tls.dialling($0, $1)
        }
        // The member list may still have http URLs from before the file asked for protection.
        encryption.ignoresScheme = true
        if dialsWithStores || dialsWithSASL { encryption.negotiation = nil }
        return encryption
    }
}

extension ServeSettings {
    var zooKeeperFrontend: ZooKeeperFrontend? { frontends.lazy.compactMap { $0 as? ZooKeeperFrontend }.first }
}
