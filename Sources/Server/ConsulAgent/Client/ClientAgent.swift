import CommandSupport
import ConsulDialect
import FileAccess
import Glibc
import Listening
import NIOCore
import NIOHTTP1
import NIOPosix
import Runtime
import TLS

/// A running client agent. All its connections share one event loop.
final class ClientAgent: Sendable {
    /// The signal with which `consul leave` ends the process.
    private static let leaveSignal: Int32 = SIGUSR2
    /// Marks the requests that the agent's watches send to its own listener, which `http_config` does not restrict.
    private static let ownRequestHeader: (name: String, value: String) = (
        "X-Synod-Own-Request", String(UInt64.random(in: 0 ... .max), radix: 36)
    )

    let plan: AgentPlan
    let local: LocalAgent
    let directory: ServerDirectory
    let api: ClientAgentAPI
    let actions: AgentActions
    private let resolver: TokenResolver
    private let registration: NodeRegistration
    private let certificate: AutoEncryptCertificate?
    let cache: ResponseCache?
    let log: AgentLog

    /// Returns when the agent has been asked to stop.
    ///
    /// - Parameter reloader: nil for an agent that has no configuration files.
    static func run(_ plan: AgentPlan, reloader: ConfigurationReloader?) throws {
        // Before the first thread, which would not have the mask.
        let signals = Signals([SIGTERM, SIGINT, SIGHUP, leaveSignal])
        signal(SIGPIPE, SIG_IGN)
        let log = try AgentLog(plan.log)
        StandardStreams.useQueues()
        OutputQueue.sendWarnings(to: log.warn)
        for line: String in plan.notices { log.warn(line) }
        let loop: any EventLoop = MultiThreadedEventLoopGroup.singleton.next()
        let agent = try ClientAgent(plan, reloader: reloader, log: log, on: loop)
        let listeners: Listeners = try loop.makeFutureWithTask { try await agent.start(reloader) }.wait()
        var received: Int32 = signals.wait()
        while received == SIGHUP {
            log.info("received SIGHUP")
            agent.actions.reload { _ in }
            received = signals.wait()
        }
        signal(SIGHUP, SIG_IGN)
        signal(leaveSignal, SIG_IGN)
        signals.release()
        Supervisor.tell(.stopping)
        try loop.makeFutureWithTask { [received] in try await agent.stop(listeners, after: received) }.wait()
    }

    private init(_ plan: AgentPlan, reloader: ConfigurationReloader?, log: AgentLog, on loop: any EventLoop)
        throws
    {
        let node = NodeIdentity(
            name: plan.node, id: try NodeIDFile.claim(in: plan.dataDirectory, configured: plan.nodeID),
            address: plan.address.isEmpty ? Self.ownAddress(toward: plan.servers.first?.first) : plan.address,
            datacenter: plan.datacenter, meta: plan.nodeMeta)
        let tokens = AgentTokens(plan.tokens)
        let directory = ServerDirectory(
            node, tokens: tokens, routing: plan.routing, log: log, on: loop)
        var settings: LocalAgent.Settings = plan.localSettings
        (settings.identity, settings.directory) = (node, plan.dataDirectory)
        (settings.info, settings.warn) = (log.info, log.warn)
        do throws(LocalAgent.Failure) {
            local = try LocalAgent(settings, tokens: tokens, link: directory, on: loop)
        } catch {
            throw UsageError(message: error.message)
        }
        var actions = AgentActions()
        actions.reload = { (completion: @escaping @Sendable (String?) -> Void) in
            if let reloader { return reloader.reload(completion: completion) }
            log.info("reloaded nothing, because the agent has no configuration files")
            completion(nil)
        }
        actions.leave = { (completion: @escaping @Sendable (String?) -> Void) in
            completion(nil)
            kill(getpid(), Self.leaveSignal)
        }
        actions.join = { (address: String) in
            { (completion: @escaping @Sendable (String?) -> Void) in
                loop.flatSubmit { directory.join(address) }.whenComplete {
                    (result: Result<Void, any Error>) in
                    guard case .failure(let error) = result else { return completion(nil) }
                    completion((error as? UsageError)?.message ?? ServerFailure(error).reason)
                }
            }
        }
        (self.plan, self.directory, self.actions, self.log) = (plan, directory, actions, log)
        resolver = TokenResolver(plan.acl, agent: local, link: directory)
        api = ClientAgentAPI(local, identity: node, resolver: resolver, actions: actions, ports: plan.ports)
        registration = NodeRegistration(node, directory, local, log: log)
        certificate = plan.autoEncrypt.map { AutoEncryptCertificate($0, directory: directory, log: log) }
        cache = plan.httpCacheAge.map(ResponseCache.init)
    }

    private struct Listeners: Sendable {
        var http: [ClientListener] = []
        var dns: NameListener?
    }

    private func start(_ reloader: ConfigurationReloader?) async throws -> Listeners {
        // Each client has a connection to a server too.
        try await RelayLimits.install(plan.limits, descriptorsPerConnection: 2, log: log.warn)
        let listeners: Listeners
        do { listeners = try await listen() } catch let error as ClientListener.ListenError {
            throw UsageError(
                message:
                    "cannot listen on \(error.address.pathname ?? error.address.hostAndPort): \(reason(of: error.cause))"
            )
        }
        reloader?.log(info: log.info, warning: log.warn)
        await reloader?.configure(local)
        local.start()
        if plan.servers.isEmpty, local.knownServers.isEmpty {
            log.warn("no server is known; set retry_join, or run consul join ADDRESS")
        }
        // An agent without state has its services only after it has asked the servers.
        try await directory.loop.flatSubmit { [self] in
            directory.onReport = { [self] (report: HeartbeatReport, server: RemoteServer) in
                resolver.observe(report)
                registration.onReport(report, from: server)
            }
            directory.onRound = { [self] in
                registration.onRound()
                certificate?.renewIfDue()
            }
            directory.start(seeds: plan.servers, remembered: local.knownServers, cluster: local.knownCluster)
            return registration.started
        }.get()
        for listener in listeners.http { try await listener.accept() }
        try await listeners.dns?.open()
        reloader?.startWatches(
            against: plan.clients.isEmpty ? nil : listeners.http[0].localAddresses.first,
            header: Self.ownRequestHeader)
        let addresses: String = listeners.http.flatMap(\.localAddresses).map {
            $0.pathname.map { "unix://\($0)" } ?? $0.hostAndPort
        }.joined(separator: ", ")
        let servers: String = plan.servers.map { $0[0].text }.joined(separator: ", ")
        let announcement: String =
            "Serving the Consul API on \(addresses.isEmpty ? "no address" : addresses)"
            + (servers.isEmpty ? "" : ", forwarding to \(servers)")
        if plan.log.isJSON { log.info(announcement) } else { writeAll(announcement + "\n", to: 1) }
        return listeners
    }

    private func listen() async throws -> Listeners {
        var options = ClientListener.Options()
        options.acceptsAtOnce = false
        let encryption: TLSEncryption? = try plan.https.map { try TLSEncryption($0, notice: log.warn) }
        var listeners = Listeners()
        for (urls, isSecure) in [(plan.clients, false), (plan.secureClients, true)] where !urls.isEmpty {
            let listener: ClientListener = try await ClientListener.bind(
                to: try urls.map { try $0.address }, group: directory.loop, options: options
            ) {
                [self] (channel: any Channel) in
                let pipeline: ChannelPipeline.SynchronousOperations = channel.pipeline.syncOperations
                try pipeline.configureHTTPServerPipeline(withErrorHandling: true)
                try ConsulServer.acceptPlainClients(on: channel)
                let handler = LocalRequestHandler(self)
                try pipeline.addHandlers(handler, RequestRelay(self))
                try plan.restrictions.apply(to: channel, before: handler, exemption: Self.ownRequestHeader)
                guard isSecure else { return }
                try encryption?.encrypt(channel)
                try certificate?.encrypt(channel)
            }
            listeners.http.append(listener)
        }
        guard !plan.names.isEmpty else { return listeners }
        let recursors: [SocketAddress] = try plan.recursors.map { try $0.resolve() }
        let resolver = AgentResolver(
            directory: directory, tokens: local.tokens, recursors: recursors, settings: plan.dns,
            cache: plan.dnsCacheAge.map(ResponseCache.init))
        listeners.dns = try await NameListener.listen(
            on: try plan.names.map { try $0.address }, directory.loop
        ) {
            resolver.answer($0, isOverTCP: $2)
        }
        return listeners
    }

    private func stop(_ listeners: Listeners, after signal: Int32) async throws {
        // Without a data directory, the catalog has the only copy of the node's services.
        let leaves: Bool =
            plan.dataDirectory != nil && (signal == Self.leaveSignal || plan.leaveSignals.contains(signal))
        if leaves || plan.dataDirectory == nil {
            try await directory.loop.flatSubmit { [self] in registration.leave(keepsNode: !leaves) }.get()
        }
        await listeners.dns?.close()
        for listener in listeners.http { await listener.stop(grace: .seconds(1)) }
        await local.stop()
    }

    /// The address from which a server is reached; no packet is sent for it.
    private static func ownAddress(toward server: ServerRoute?) -> String {
        let channel: (any Channel)? = server.flatMap {
            try? DatagramBootstrap(group: MultiThreadedEventLoopGroup.singleton).connect(
                host: $0.host, port: $0.port
            ).wait()
        }
        defer { channel?.close(promise: nil) }
        return channel?.localAddress?.ipAddress ?? AgentSettings.Surroundings.system.privateAddress()
            ?? "127.0.0.1"
    }
}
