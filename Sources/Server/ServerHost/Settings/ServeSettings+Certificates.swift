import CommandSupport
import ServerConfiguration
import TLS

// The rules for certificates that span several listeners.
extension ServeSettings {
    /// Call it when all listeners are known, including those that a zoo.cfg or Consul's files add.
    mutating func takeCertificateRules(
        _ values: FlagValues, notice: @escaping @Sendable (String) -> Void
    ) throws(UsageError) {
        // Consul's client agents connect to the server port, with certificates from the peers' CA.
        let applicationPorts: [TLSSettings?] =
            frontends.flatMap(Self.encryptions) + [membership == nil ? nil : peerEncryption?.listening]
        let applicationCAs: [TLSSettings.Store] = applicationPorts.compactMap { $0?.clientAuthorities }
        admin.encryption?.keepApplicationsOut(of: "admin", applicationCAs)
        console.encryption?.keepApplicationsOut(of: "console", applicationCAs)

        let flags: [String] = ["client-crl-file", "peer-crl-file"].filter { !values[$0].isEmpty }
        let ports: [TLSSettings?] =
            applicationPorts + [peerEncryption?.listening, admin.encryption, console.encryption]
        if let flag: String = flags.first, ports.allSatisfy({ $0?.clientAuthorities == nil }) {
            throw UsageError(
                message:
                    "--\(flag) is not enforced unless clients must present a certificate; set a CA file, "
                    + "such as --trusted-ca-file, or remove the flag")
        }
        do { try RevocationLists.use(flags.map { values[$0] }, notice: notice) } catch {
            throw UsageError(message: error.description)
        }
    }

    private static func encryptions(of frontend: any Frontend) -> [TLSSettings?] {
        switch frontend {
        case let etcd as EtcdFrontend: [etcd.encryption]
        case let zooKeeper as ZooKeeperFrontend: [zooKeeper.encryption, zooKeeper.adminEncryption?.settings]
        case let consul as ConsulFrontend: [consul.encryption]
        case let chubby as ChubbyFrontend: [chubby.encryption]
        default: []
        }
    }
}

extension TLSSettings {
    fileprivate var clientAuthorities: Store? { clientCertificates == .none ? nil : authorities }

    /// Every client that the listener admits is an administrator. So it must name them, or have a CA of its own.
    fileprivate mutating func keepApplicationsOut(of listener: String, _ applicationCAs: [Store]) {
        guard clientAuthorities != nil, clientLimits.commonNames.isEmpty else { return }
        clientLimits.forbiddenAuthorities = ForbiddenAuthorities(
            stores: applicationCAs,
            advice: "every application would be an administrator; name the administrators in "
                + "--\(listener)-cert-allowed-cn, or give --\(listener)-ca-file a CA of its own")
    }
}
