import CommandSupport
import Coordination
import Listening
import NIOCore
import Runtime
import ServerConfiguration
import TLS
import ZooKeeperDialect

/// Where ZooKeeper's clients come in, and their operators.
final class ZooKeeperListeners: FrontDoor {
    private let clients: ClientListener?
    private let secureClients: ClientListener?
    private let admin: ClientListener?
    private let metrics: ClientListener?
    private let settings: ZooKeeperFrontend
    private let slot: ServerSlot<ZooKeeperServer>

    /// Throws `DoorError`. Where a standard address is somebody else's nothing is listened on, and `notice` is told so.
    static func listen(
        _ settings: ZooKeeperFrontend, on loops: any EventLoopGroup,
        notice: @escaping @Sendable (String) -> Void
    ) async throws -> ZooKeeperListeners {
        let slot = ServerSlot<ZooKeeperServer>()
        let encryption = try settings.encryption.map { try TLSEncryption($0, notice: notice) }
        let adminEncryption: TLSEncryption? =
            settings.adminAddresses.isEmpty
            ? nil : try settings.adminEncryption.map { try TLSEncryption($0.settings, notice: notice) }
        var listeners: [ClientListener] = []
        func bind(
            _ addresses: [ServerURL], _ audience: String, _ flag: String, isWanted: Bool,
            _ configure: @escaping @Sendable (ZooKeeperServer, any Channel) throws -> Void
        ) async throws -> ClientListener? {
            guard !addresses.isEmpty else { return nil }
            var options = ClientListener.Options()
            options.acceptsAtOnce = false
            do {
                let listener = try await ClientListener.bind(
                    to: addresses.map { try $0.address }, group: loops, options: options
                ) { try configure(slot.server, $0) }
                listeners.append(listener)
                return listener
            } catch let error as ClientListener.ListenError {
                let failure = DoorError(
                    audience: audience, url: addresses[0], reason: reason(of: error.cause))
                guard !isWanted else { throw failure }
                notice(failure.warning(flag: flag))
                return nil
            }
        }
        do {
            let clients = try await bind(
                settings.addresses, "ZooKeeper clients", "--listen-zookeeper",
                isWanted: settings.needsAddresses
            ) {
                try $0.configure($1)
                if settings.unifiesPorts { try encryption?.encryptIfWanted($1) }
            }
            var secureClients: ClientListener?
            if let encryption {
                secureClients = try await bind(
                    settings.secureAddresses, "ZooKeeper TLS clients", "--listen-zookeeper-secure",
                    isWanted: true
                ) {
                    try $0.configure($1)
                    try encryption.encrypt($1)
                }
            }
            let admin = try await bind(
                settings.adminAddresses, "the ZooKeeper AdminServer", "--zookeeper-admin-address",
                isWanted: settings.needsAdminAddresses
            ) {
                let requiresTLS: Bool = settings.adminEncryption?.isRequired == true
                try $0.configureAdmin($1, .all, isEncrypted: requiresTLS)
                if requiresTLS {
                    try adminEncryption?.encrypt($1)
                } else {
                    try adminEncryption?.encryptIfWanted($1)
                }
            }
            let metrics = try await bind(
                settings.metricsAddresses, "ZooKeeper metrics", "--zookeeper-metrics-address",
                isWanted: true
            ) { try $0.configureAdmin($1, .metrics) }
            return ZooKeeperListeners(
                clients, secureClients, admin, metrics, settings, slot)
        } catch {
            for listener in listeners { await listener.stop(grace: .zero) }
            throw error
        }
    }

    private init(
        _ clients: ClientListener?, _ secureClients: ClientListener?, _ admin: ClientListener?,
        _ metrics: ClientListener?,
        _ settings: ZooKeeperFrontend, _ slot: ServerSlot<ZooKeeperServer>
    ) {
        self.clients = clients
        self.secureClients = secureClients
        (self.admin, self.metrics) = (admin, metrics)
        self.settings = settings
        self.slot = slot
    }

    var welcome: Welcome? {
        let open = clients?.localAddresses.first.map { "\($0.ipAddress ?? ""):\($0.port ?? 0)" }
        let secure = secureClients?.localAddresses.first.map {
            "\($0.ipAddress ?? ""):\($0.port ?? 0) over TLS"
        }
        let all = [open, secure].compactMap(\.self)
        guard !all.isEmpty else { return nil }
        return Welcome(
            clients: "ZooKeeper's clients", address: all.joined(separator: ", and "),
            example: open.map { "zkCli.sh -server \($0) create /greeting hello" })
    }

    func summaries(of service: any CoordinationService) -> [ListenerSummary] {
        let required = settings.server.authentication.requiredSchemes
        let acls = settings.server.isSecured && !settings.server.skipsACLs ? ["node ACLs"] : []
        let schemes = (required.isEmpty ? [] : [required.joined(separator: " or ")]) + acls
        let certificate =
            settings.encryption?.clientCertificates == .need ? [ListenerSummary.certificate] : []
        return ListenerSummary.rows(
            "zookeeper", clients?.localAddresses, settings.unifiesPorts ? .optional : .off, schemes)
            + ListenerSummary.rows("zookeeper", secureClients?.localAddresses, .on, certificate + schemes)
            + adminSummaries
    }

    private var adminSummaries: [ListenerSummary] {
        let requiresTLS: Bool = settings.adminEncryption?.isRequired == true
        let requiresCertificate: Bool =
            requiresTLS && settings.adminEncryption?.settings.clientCertificates == .need
        return ListenerSummary.rows(
            "zookeeper-admin", admin?.localAddresses,
            requiresTLS ? .on : settings.adminEncryption == nil ? .off : .optional,
            requiresCertificate ? [ListenerSummary.certificate] : [], servesData: false)
            + ListenerSummary.rows("zookeeper-metrics", metrics?.localAddresses, .off, [], servesData: false)
    }

    /// Operators ask how a server stands that has no leader yet, and clients wait for one.
    var waitsForCluster: Bool { false }

    var listeners: [ClientListener] { [clients, secureClients, admin, metrics].compactMap(\.self) }

    func open(_ service: any CoordinationService, on loop: any EventLoop) async throws {
        settings.quorum?.security.admitMembers(of: service)
        var installation = settings.installation
        installation.clientPort = clients?.localAddresses.first?.port ?? 0
        installation.secureClientPort = secureClients?.localAddresses.first?.port ?? 0
        slot.open(ZooKeeperServer(service: service, settings: settings.server, installation: installation))
        slot.server.holdHandshakes()
        // Containers and nodes with a TTL must expire under any leader, also one without a listener.
        slot.server.lookAfterTree(on: loop, servesClients: !listeners.isEmpty)
        guard !listeners.isEmpty else { return }
        slot.server.lookAfterQuorum(on: loop)
        if let file: DynamicFile = settings.dynamicFile {
            slot.server.followEnsemble(on: loop) { [notice = settings.server.notice] (lines: [UInt8]) in
                do throws(UsageError) { try file.replace(with: lines) } catch { notice(error.message) }
            }
        }
        for listener in listeners { try await listener.accept() }
    }

    func admitClients() { slot.server.releaseHandshakes() }

    func drain(limit: Duration) async {
        await withTaskGroup { group in
            for listener in listeners { group.addTask { await listener.drain(limit: limit) } }
        }
    }

    func close() async {
        await slot.serverIfOpen?.stop()
        for listener in listeners { await listener.stop(grace: .milliseconds(200)) }
    }
}
