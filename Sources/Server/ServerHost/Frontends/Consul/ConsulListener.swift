import CommandSupport
import ConsulAgent
import ConsulDialect
import Coordination
import DNS
import Lifecycle
import Listening
import NIOCore
import Runtime
import TLS

/// Where Consul's clients come in.
struct ConsulListener: FrontDoor {
    private let clients: ClientListener?
    private let secureClients: ClientListener?
    private let names: NameListener?
    private let slot: ServerSlot<ConsulServer>
    private let settings: ConsulFrontend
    private let loops: any EventLoopGroup
    private let notice: @Sendable (String) -> Void
    private let link: OwnServerLink = OwnServerLink()
    private let agent: ServerSlot<LocalAgent> = ServerSlot()

    /// Throws `DoorError`. A standard address that is somebody else's is not listened on, and `notice` is told so.
    static func listen(
        _ settings: ConsulFrontend, on loops: any EventLoopGroup, notice: @escaping @Sendable (String) -> Void
    ) async throws -> ConsulListener {
        let slot = ServerSlot<ConsulServer>()
        var options = ClientListener.Options()
        options.acceptsAtOnce = false
        let listening = options
        @Sendable func configure(_ channel: any Channel) throws {
            guard let server: ConsulServer = slot.serverIfOpen else {
                return try StartingServerRequests.configure(
                    channel, settings.server, restrictions: settings.restrictions)
            }
            try server.configure(channel)
            try server.restrict(channel, to: settings.restrictions)
        }
        let clients = try await take(
            settings.addresses, "Consul HTTP clients", "listen-consul", settings.needsAddresses, notice
        ) { addresses in
            try await ClientListener.bind(
                to: addresses, group: loops, options: listening, addHandlers: configure)
        }
        var secureClients: ClientListener?
        do {
            if let encryption = try settings.encryption.map({ try TLSEncryption($0, notice: notice) }) {
                secureClients = try await take(
                    settings.secureAddresses, "Consul HTTPS clients", "listen-consul-https", true, notice
                ) { addresses in
                    try await ClientListener.bind(to: addresses, group: loops, options: listening) {
                        try configure($0)
                        try encryption.encrypt($0)
                    }
                }
            }
            let names = try await take(
                settings.names, "DNS", "listen-consul-dns", settings.needsNames, notice
            ) { addresses in
                try await NameListener.listen(on: addresses, loops) { question, loop, isWhole in
                    slot.serverIfOpen?.answer(toQuestion: question, on: loop, isWhole: isWhole)
                        ?? loop.makeSucceededFuture(serverFailure(for: question))
                }
            }
            return ConsulListener(
                clients: clients, secureClients: secureClients, names: names, slot: slot, settings: settings,
                loops: loops, notice: notice)
        } catch {
            await clients?.stop(grace: .zero)
            await secureClients?.stop(grace: .zero)
            throw error
        }
    }

    /// The response of a server that does not serve yet, or has stepped aside. It makes a resolver ask the next one at once.
    private static func serverFailure(for packet: [UInt8]) -> [UInt8]? {
        (try? DomainQuestion(packet)).map { DomainAnswer(.failed).encoded(to: $0, limit: 512) }
    }

    /// Nil where there is no address, or only a standard one that is somebody else's.
    private static func take<Listener>(
        _ urls: [ServerURL], _ audience: String, _ flag: String, _ isNeeded: Bool,
        _ notice: (String) -> Void, _ listen: ([SocketAddress]) async throws -> Listener
    ) async throws -> Listener? {
        guard !urls.isEmpty else { return nil }
        do { return try await listen(try urls.map { try $0.address }) } catch let error
            as ClientListener.ListenError
        {
            let failure = DoorError(audience: audience, url: urls[0], reason: reason(of: error.cause))
            guard !isNeeded else { throw failure }
            notice(failure.warning(flag: "--\(flag)"))
            return nil
        }
    }

    var welcome: Welcome? {
        guard let address = (clients ?? secureClients)?.localAddresses.first else { return nil }
        return Welcome(
            clients: "Consul's clients", address: address.hostAndPort,
            example: "consul kv put greeting hello")
    }

    func summaries(of service: any CoordinationService) -> [ListenerSummary] {
        let access = settings.server.access
        let acl = access.isOn ? ["ACL (default \(access.allowsByDefault ? "allow" : "deny"))"] : []
        let certificate =
            settings.encryption?.clientCertificates == .need ? [ListenerSummary.certificate] : []
        let gossip: GossipPool? = settings.server.gossip
        let gossipKey: [String] = gossip?.host?.encryption.isEnforced == true ? ["gossip key"] : []
        return ListenerSummary.rows("consul", clients?.localAddresses, .off, acl)
            + ListenerSummary.rows("consul", secureClients?.localAddresses, .on, certificate + acl)
            + ListenerSummary.rows("consul-dns", names?.localAddresses, .off, acl)
            + ListenerSummary.rows(
                "consul-gossip", gossip?.host?.localAddresses, .off, gossipKey, servesData: false)
    }

    var listeners: [ClientListener] { [clients, secureClients, names?.connections].compactMap(\.self) }

    var waitsForCluster: Bool { true }

    func open(_ service: any CoordinationService, on loop: any EventLoop) async throws {
        func port(_ addresses: [SocketAddress]?) -> Int { addresses?.first?.port ?? -1 }
        var configured: ConsulSettings = settings.server
        configured.ports = (
            port(clients?.localAddresses), port(secureClients?.localAddresses), port(names?.localAddresses)
        )
        configured.formation = { [member = service as? Server] in
            member?.clusterIdentity.map {
                ClusterFormation(
                    nonce: $0.formation, isDeliberate: $0.isDeliberate, predecessors: $0.predecessors)
            }
        }
        let hasListener: Bool = clients != nil || secureClients != nil || names != nil
        configured.localAgent = hasListener ? try await makeAgent() : nil
        let server = ConsulServer(service: service, settings: configured)
        if let local: LocalAgent = configured.localAgent {
            try await link.open(server, on: loops)
            server.informLocalAgent()
            local.start()
            // A cluster that has no Consul clients gets no Consul data.
            if local.hasPendingChanges || server.hasOwnNode { try await local.synchronize().get() }
        }
        slot.open(server)
        // Sessions and TTL checks must expire under any leader, also one without a listener.
        server.tellTime(on: loop)
        try await settings.agentPort?.open(server, on: loops, notice: notice)
        await openGossip(server)
        try await acceptClients()
        try await names?.open()
        settings.reloader?.startWatches(
            against: clients?.localAddresses.first, header: server.ownRequestHeader)
    }

    /// Only HashiCorp's agents need gossip, so the server runs without it if the port is taken.
    private func openGossip(_ server: ConsulServer) async {
        guard let pool: GossipPool = settings.server.gossip else { return }
        do { try await pool.open(server, warn: notice) } catch {
            notice(
                "cannot start gossip on port \(pool.settings.port): \(reason(of: error)); HashiCorp's agents will not "
                    + "find this server. Set ports.serf_lan to a free port, or to -1 to disable gossip.")
        }
    }

    private func makeAgent() async throws -> LocalAgent {
        var own: LocalAgent.Settings = settings.agentSettings
        (own.scripts, own.info, own.warn) = (settings.server.scripts, settings.info, notice)
        let local: LocalAgent
        do throws(LocalAgent.Failure) {
            local = try LocalAgent(
                own, tokens: AgentTokens(settings.server.access.ownTokens), link: link, on: link.loop)
        } catch { throw ServerError(.failed, error.message) }
        await settings.reloader?.configure(local)
        agent.open(local)
        return local
    }

    /// A server that runs from Consul's configuration may be waiting for `consul join` or a client agent.
    func openDuringClusterSearch() async throws {
        guard let membership: ServerMembership = settings.membership else { return }
        try await acceptClients()
        try await settings.agentPort?.openDuringClusterSearch(membership, on: loops, notice: notice)
    }

    private func acceptClients() async throws {
        try await clients?.accept()
        try await secureClients?.accept()
    }

    func drain(limit: Duration) async {
        slot.serverIfOpen?.drain()
        async let isDrained: Void? = secureClients?.drain(limit: limit)
        async let areAgentsDrained: Void? = settings.agentPort?.close(grace: limit)
        await clients?.drain(limit: limit)
        _ = await (isDrained, areAgentsDrained)
    }

    func close() async {
        await settings.server.gossip?.close()
        await names?.close()
        await slot.serverIfOpen?.stop()
        await agent.serverIfOpen?.stop()
        await link.close()
        await settings.agentPort?.close(grace: .zero)
        await secureClients?.stop(grace: .zero)
        await clients?.stop(grace: .zero)
    }
}
