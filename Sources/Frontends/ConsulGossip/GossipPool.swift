import Coordination
import NIOCore
import NIOPosix
import Serf
import Synchronization

/// A server's place in the LAN gossip pool of HashiCorp's agents. Thread-safe.
///
/// Gossip changes only the catalog's nodes and the user events. It never changes the cluster's members or their votes.
package final class GossipPool: Sendable {
    private static let maxPendingEvents: Int = 256

    package let settings: PoolSettings
    let files: GossipFiles
    let admission = Mutex(PoolAdmission())
    private let boundHost = Mutex<SerfHost?>(nil)
    private let tasks = Mutex<[Task<Void, Never>]>([])
    private let commands = Mutex<[CatalogCommand]>([])
    private let events = Mutex<[CatalogEvent]>([])

    package init(_ settings: PoolSettings) {
        (self.settings, files) = (settings, GossipFiles(beside: settings.directory))
    }

    /// Nil unless the gossip port is bound.
    package var host: SerfHost? { boundHost.withLock { $0 } }

    /// Binds the gossip port, and keeps the server in the pool from then on.
    package func open(_ server: any GossipServer, warn: @escaping @Sendable (String) -> Void) async throws {
        var encryption: GossipEncryption = settings.encryption
        if settings.persistsKeyring { encryption.keyring = try loadKeyring(warn: warn) }
        let advertised: SocketAddress = try .makeAddressResolvingHost(
            settings.advertisedHost, port: settings.port)
        let host = SerfHost(
            encryption: encryption, delegate: delegate(hasKey: !encryption.keyring.keys.isEmpty, warn: warn))
        try await host.bind(to: .makeAddressResolvingHost(settings.bindHost, port: settings.port))
        boundHost.withLock { $0 = host }
        let presence = PoolPresence(self, host, server, address: SerfAddress(advertised), warn: warn)
        let monitor = GossipMonitor(self, host, server)
        await presence.review()
        every(.milliseconds(500)) { await presence.review() }
        every(.seconds(1)) { await presence.connect() }
        every(.milliseconds(200)) { await monitor.reconcile() }
    }

    private func loadKeyring(warn: (String) -> Void) throws -> Keyring {
        let configured: Keyring = settings.encryption.keyring
        guard configured.keys.isEmpty else {
            do { try files.remember(configured: settings.encryption) } catch {
                warn("cannot remember the gossip keys: \(error)")
            }
            return configured
        }
        guard let stored: Keyring = try files.readKeyring() else { return configured }
        warn(
            "encrypt is not set, so gossip uses the keys in \(files.keyringPath), which do not protect the server port; "
                + "set encrypt, or delete that file to stop using them")
        return stored
    }

    /// The server does not announce that it leaves, so that the agents look for it when it is back.
    package func close() async {
        for task in tasks.withLock({ exchange(&$0, with: []) }) { task.cancel() }
        await boundHost.withLock { $0.take() }?.close()
    }

    private func every(_ interval: Duration, _ work: @escaping @Sendable () async -> Void) {
        let task = Task {
            while !Task.isCancelled {
                await work()
                try? await Task.sleep(for: interval)
            }
        }
        tasks.withLock { $0.append(task) }
    }

    private func delegate(hasKey: Bool, warn: @escaping @Sendable (String) -> Void) -> SerfHost.Delegate {
        SerfHost.Delegate(
            objection: { [self] (remote: [SerfMember], local: [SerfMember]) in
                admission.withLock { $0 }.objection(toMerging: remote, with: local)
            },
            onEvent: { [self] (received: UserEvent) in
                guard let event = CatalogEvent(gossiped: received) else { return }
                events.withLock { if $0.count < Self.maxPendingEvents { $0.append(event) } }
            },
            saveKeyring: { [self] (keyring: Keyring) in
                guard settings.encryption.keyring.keys.isEmpty else {
                    throw SerfError(PoolSettings.fixedKeys)
                }
                if settings.persistsKeyring { try files.write(keyring) }
            },
            warn: { (text: String) in
                // Without a key, an encrypted packet cannot be told from a malformed one.
                let mayBeEncrypted: Bool = !hasKey && text.contains("ignored a packet")
                warn(mayBeEncrypted ? text + "; it may be encrypted, and this server has no encrypt" : text)
            })
    }

    func takeEvents() -> [CatalogEvent] { events.withLock { exchange(&$0, with: []) } }

    func submit(_ new: [CatalogCommand]) { commands.withLock { $0 += new } }

    /// The server's timer passes these on to the cluster.
    package func takeCommands() -> [CatalogCommand] { commands.withLock { exchange(&$0, with: []) } }

    /// Why these agents could not use this server after a cutover, or nil. It blocks, and does not join their pool.
    package func obstacle(toServing seeds: GossipSeeds) -> String? {
        guard let host else { return "this server could not open its gossip port" }
        guard settings.acceptsRPC else { return "this server lacks encrypt_verify_rpc = false" }
        let targets: [SerfHost.Target] = seeds.addresses.values.prefix(3).map(settings.target)
        let views: [[SerfMember]]? = try? host.loop.makeFutureWithTask { await host.views(of: targets) }
            .wait()
        return views?.isEmpty == false ? nil : "they do not answer this server's gossip"
    }
}
