import AdminAPI
import CommandSupport
import HTTP
import Listening
import NIOCore
import Runtime
import ServerConfiguration
import TLS

/// The web console's own listener, if it has one.
final class ConsoleListener: Sendable {
    let console: WebConsole
    private let settings: ConsoleSettings
    private let isOnConsulPort: Bool
    private let listener: ServerSlot<ClientListener> = ServerSlot()
    private let notice: @Sendable (String) -> Void

    /// Takes the addresses that the operator has asked for, and accepts no connection before `open`.
    init(
        _ settings: ConsoleSettings, for frontends: [any Frontend], on loops: any EventLoopGroup,
        notice: @escaping @Sendable (String) -> Void
    ) async throws {
        var options = WebConsole.Settings()
        options.isReadOnly = settings.isReadOnly
        options.accountProviders = frontends.compactMap(\.accounts)
        let consul: ConsulFrontend? = frontends.compactMap { $0 as? ConsulFrontend }.first
        let zookeeper: ZooKeeperFrontend? = frontends.compactMap { $0 as? ZooKeeperFrontend }.first
        options.maxConsulValueBytes = consul?.server.maxBodyBytes ?? 0
        options.maxZooKeeperFrameBytes = zookeeper?.server.maxFrameBytes ?? 0
        isOnConsulPort = consul?.servesConsole == true
        if isOnConsulPort || !settings.addresses.isEmpty { BrowserCheck.allow(hostNames: settings.hostNames) }
        (console, self.settings, self.notice) = (WebConsole(options), settings, notice)
        if !settings.isDefault { try await bind(on: loops) }
    }

    /// Whether an API is secured can depend on the store, so the default address is taken only now.
    func open(_ server: AdminServer, isSecured: Bool, on loops: any EventLoopGroup) async throws {
        console.open(server)
        if settings.isDefault, !isSecured {
            do { try await bind(on: loops) } catch let error as DoorError {
                notice(error.warning(flag: "--listen-console"))
            }
        }
        if isOnConsulPort || listener.serverIfOpen != nil { console.startSampling(server) }
        try await listener.serverIfOpen?.accept()
    }

    private func bind(on loops: any EventLoopGroup) async throws {
        guard let first: ServerURL = settings.addresses.first else { return }
        let encryption: TLSEncryption? = try settings.encryption.map { try TLSEncryption($0, notice: notice) }
        var options = ClientListener.Options()
        options.acceptsAtOnce = false
        do {
            listener.open(
                try await ClientListener.bind(
                    to: try settings.addresses.map { try $0.address }, group: loops, options: options
                ) { [console, settings] (channel: any Channel) in
                    try console.configure(channel, requiresCertificates: settings.requiresCertificates)
                    try encryption?.encrypt(channel)
                })
        } catch let error as ClientListener.ListenError {
            let url: ServerURL = settings.addresses.first { (try? $0.address) == error.address } ?? first
            throw DoorError(audience: "the web console", url: url, reason: reason(of: error.cause))
        }
    }

    var welcome: Welcome? {
        listener.serverIfOpen?.localAddresses.first.map {
            Welcome(
                clients: "the web console",
                address: "\(settings.encryption == nil ? "http" : "https")://\($0.hostAndPort)/")
        }
    }

    func summaries(isSecured: Bool) -> [ListenerSummary] {
        ListenerSummary.rows(
            "console", listener.serverIfOpen?.localAddresses, settings.encryption == nil ? .off : .on,
            settings.requiresCertificates ? [ListenerSummary.certificate] : isSecured ? ["logins"] : [])
    }

    func close() async {
        console.stopSampling()
        await listener.serverIfOpen?.stop(grace: .zero)
    }
}
