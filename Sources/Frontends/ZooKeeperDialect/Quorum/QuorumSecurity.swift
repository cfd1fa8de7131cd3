import Coordination
import NIOCore
import Synchronization
import TLS

/// How a server authenticates itself on the connections that it opens to other servers.
package enum QuorumLogin: Sendable {
    case digest(user: String, password: String)
    /// `_HOST` in `service` stands for the host that is dialed.
    case kerberos(KerberosLogin, service: String)

    func client(for host: String) -> any SASLClient {
        switch self {
        case .digest(let user, let password): QuorumDigestClient(user: user, password: password)
        case .kerberos(let login, let service):
            KerberosClient(login, service: service.replacing("/_HOST", with: "/" + host.lowercased()))
        }
    }
}

/// What `sslQuorum` and `quorum.auth.*` demand of a connection between servers, besides a trusted certificate.
package struct QuorumSecurity: Sendable {
    package var verifiesServerHost: Bool = false
    package var verifiesClientHost: Bool = false
    package var allowsReverseLookup: Bool = true
    /// Nil if outgoing connections do not use SASL.
    package var login: QuorumLogin?
    /// Whether incoming connections must use SASL. They may if there is `kerberos` or a password.
    package var requiresSASL: Bool = false
    package var kerberos: KerberosLogin?
    package var passwords: [String: String] = [:]
    let hosts: QuorumHosts

    /// - Parameter hosts: those of the `server.N` lines.
    package init(hosts: [String]) { self.hosts = QuorumHosts(hosts) }

    /// Call this on the channel's event loop, before TLS is added in front of it. A failure reaches the later handlers
    /// as `SASLFailure`.
    package func checkOutgoing(_ channel: any Channel, to host: String, isEncrypted: Bool) throws {
        guard verifiesServerHost || login != nil else { return }
        try channel.pipeline.syncOperations.addHandler(
            QuorumHandshake(self, .outgoing(host: host, isEncrypted: isEncrypted)), position: .first)
    }

    /// The counterpart of `checkOutgoing` for accepted connections. `notice` hears of at most one failure per second.
    package func incomingCheck(notice: @escaping @Sendable (String) -> Void)
        -> @Sendable (any Channel) throws -> Void
    {
        let nextNotice: Mutex<NIODeadline> = Mutex(.distantPast)
        return { (channel: any Channel) in
            let address: String = channel.remoteAddress?.ipAddress ?? "an unknown address"
            let side: QuorumHandshake.Side = .incoming { (reason: String) in
                let isDue: Bool = nextNotice.withLock { next in
                    guard next <= .now() else { return false }
                    next = .now() + .seconds(1)
                    return true
                }
                if isDue { notice("refused a quorum connection from \(address): \(reason)") }
            }
            try channel.pipeline.syncOperations.addHandler(QuorumHandshake(self, side), position: .first)
        }
    }

    /// Admits the hosts of the current members too, which `reconfig` may have added.
    package func admitMembers(of service: any CoordinationService) {
        hosts.follow {
            service.status.members.flatMap(\.peerAddresses).map { $0.host.filter { !"[]".contains($0) } }
        }
    }

    /// Nil if SASL is off.
    func makeServer() -> (any SASLServer)? {
        guard let kerberos else { return passwords.isEmpty ? nil : QuorumDigestServer(passwords: passwords) }
        return KerberosServer(kerberos) { (principal: String) in
            // Some ensembles share one principal, which names no server's host.
            if case .kerberos(let own, _)? = login, own.principal == principal { return principal }
            guard let host: String = KerberosName(principal)?.host, hosts.all.contains(host.lowercased())
            else {
                throw SASLFailure(
                    "the principal \(principal) does not name the host of a server in the ensemble")
            }
            return principal
        }
    }
}

/// How a migration connects to the quorum port of a secured ZooKeeper ensemble.
package struct SourceQuorum: Sendable {
    package var security: QuorumSecurity
    /// Nil without `sslQuorum`.
    package let stores: TLSSettings?

    package init(security: QuorumSecurity, stores: TLSSettings?) {
        (self.security, self.stores) = (security, stores)
    }
}

/// The hosts of the configured servers and of the current members, in lowercase.
final class QuorumHosts: Sendable {
    private let configured: [String]
    private let members: Mutex<@Sendable () -> [String]> = Mutex({ [] })

    init(_ configured: [String]) { self.configured = configured }

    var all: [String] { (configured + members.withLock { $0() }).map { $0.lowercased() } }

    func follow(_ current: @escaping @Sendable () -> [String]) { members.withLock { $0 = current } }
}
