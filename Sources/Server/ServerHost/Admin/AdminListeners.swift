import AdminAPI
import CommandSupport
import Coordination
import Endpoints
import Glibc
import Listening
import NIOCore
import NIOPosix
import Runtime
import ServerConfiguration
import Synchronization
import TLS

/// The admin API's local socket, and its network listener if there is one.
final class AdminListeners: Sendable {
    private let settings: AdminSettings
    private let authorizer: ClusterAuthorizer
    private let network: ClientListener?
    private let admin: ServerSlot<AdminServer>
    private let local: ServerSlot<ClientListener> = ServerSlot()
    private let monitoring: Mutex<[Task<Void, Never>]> = Mutex([])

    /// Takes the addresses, and accepts no connection before `open`.
    init(
        _ settings: AdminSettings, authorizer: ClusterAuthorizer, on loops: any EventLoopGroup,
        notice: @escaping @Sendable (String) -> Void
    ) async throws {
        let admin: ServerSlot<AdminServer> = ServerSlot()
        (self.settings, self.authorizer, self.admin) = (settings, authorizer, admin)
        guard let first: ServerURL = settings.addresses.first else {
            network = nil
            return
        }
        let encryption: TLSEncryption? = try settings.encryption.map { try TLSEncryption($0, notice: notice) }
        var options = ClientListener.Options()
        options.acceptsAtOnce = false
        do {
            network = try await ClientListener.bind(
                to: try settings.addresses.map { try $0.address }, group: loops, options: options
            ) { (channel: any Channel) in
                try admin.server.configure(
                    channel, of: .network(requiresCertificates: settings.requiresCertificates))
                try encryption?.encrypt(channel)
            }
        } catch let error as ClientListener.ListenError {
            let url: ServerURL = settings.addresses.first { (try? $0.address) == error.address } ?? first
            throw DoorError(audience: "the admin API", url: url, reason: reason(of: error.cause))
        }
    }

    func summaries(of service: any CoordinationService) -> [ListenerSummary] {
        let authentication: [String] =
            settings.requiresCertificates
            ? [ListenerSummary.certificate] : authorizer.isAnyAPISecured(service) ? ["administrators"] : []
        return ListenerSummary.rows(
            "admin", network?.localAddresses, settings.encryption == nil ? .off : .on, authentication,
            servesData: false)
    }

    func open(
        _ host: ServerAdminHost, with console: ConsoleListener, on loops: any EventLoopGroup,
        notice: (String) -> Void
    ) async throws {
        var host: ServerAdminHost = host
        host.changeable = settings.changeable
        if let base: ChangeableSettings = settings.changeable {
            let monitor = SettingsMonitor(base, server: host.server, traffic: authorizer.traffic)
            monitoring.withLock { $0.append(Task { await monitor.run() }) }
        }
        let server = AdminServer(service: host.server, host: host, authorizer: authorizer)
        // The client ports open later, so a restarted member renews no session that its store lists as ending.
        _ = try? server.loadEndingSessions()
        monitoring.withLock { $0.append(Task { await server.synchronizeEndingSessions() }) }
        admin.open(server)
        host.server.adminRelay.serve { await server.serveRelayed($0) }
        try await network?.accept()
        try await console.open(server, isSecured: authorizer.isAnyAPISecured(host.server), on: loops)
        guard let socket: Int32 = AdminSocket(directory: host.server.options.dataDirectory)?.bind() else {
            return notice(
                "cannot open the local socket of the admin API: \(String(cString: strerror(errno))); synod admin needs "
                    + "--listen-admin on this member")
        }
        local.open(
            try await ClientListener.serve(boundSocket: socket, group: loops) {
                try server.configure($0, of: .localSocket)
            })
    }

    private var listeners: [ClientListener] { [network, local.serverIfOpen].compactMap(\.self) }

    func drain(limit: Duration) async {
        for listener in listeners { await listener.drain(limit: limit) }
    }

    func close() async {
        monitoring.withLock { for task in $0 { task.cancel() } }
        for listener in listeners { await listener.stop(grace: .zero) }
    }
}
