import Automata
import Coordination
import Endpoints
import HTTP
import Listening
import NIOCore
import NIOPosix
import Synchronization

package struct ConsulSettings: Sendable {
    /// What this process is called among the nodes.
    package var nodeName = "default"
    package var datacenter = "dc1"
    package var access = AccessSettings()
    /// Whether every HTTP listener demands a client certificate, which secures the API without ACLs.
    package var requiresCertificates: Bool = false
    /// The settings in force, which the Autopilot configuration shows until a client stores one.
    package var autopilot: @Sendable () -> AutopilotSettings = { AutopilotSettings() }
    /// Nil where the service does not tell it.
    package var formation: @Sendable () -> ClusterFormation? = { nil }
    package var authorizer: ClusterAuthorizer = ClusterAuthorizer()
    /// What is served below `/ui/`.
    package var console: (any WebApplication)?
    package var scripts: ScriptPolicy = .none
    /// Whom to ask for names of other domains, in their order.
    package var nameServers: [SocketAddress] = []
    /// For `agent/self`. A listener that is off has -1.
    package var ports: (http: Int, https: Int, dns: Int) = (-1, -1, -1)
    /// If set, this member keeps its own node in line with it.
    package var node: NodeSettings?
    package var dns: DNSSettings = DNSSettings()
    /// Whoever writes the log tells them.
    package let logReaders = LogReaders()
    package var log: @Sendable (String) -> Void = { _ in }
    /// Ends the process, as an operator would.
    package var stop: @Sendable () -> Void = {}
    package var actions: AgentActions = AgentActions()
    /// Owns the services and checks of this server's node. Without it, they are only in the catalog and do not run.
    package var localAgent: LocalAgent?
    /// Nil unless this server gossips with HashiCorp's agents.
    package var gossip: GossipPool?
    /// Whether the server port admits only client agents that have the key or a certificate.
    package var protectsServerPort: Bool = false
    /// Of a key, and of the operations of a transaction together.
    package var maxBodyBytes = 512 << 10
    package var requestLimits: RequestLimits = RequestLimits()

    package init() {}
}

/// Serves Consul's clients over a coordination service.
///
/// A process makes one of it and adds its handlers to each connection. Connections of the same event loop share an endpoint.
package final class ConsulServer: Sendable {
    /// The version of Consul whose behaviour is offered.
    package static let version = MemberNodes.version

    let service: any CoordinationService
    let agents: AgentMonitor = AgentMonitor()
    let quorum: QuorumMonitor
    let settings: ConsulSettings
    let access: AccessDesk
    /// The index of the last user event that the store had when this server started.
    let eventIndexAtStart: Int64
    /// For what would keep an event loop too long.
    let reads: ReadPool
    /// A pool of its own, so that finished responses do not wait in memory behind all queued reads.
    private let compression: ReadPool
    let pool: RequestPool
    let writeLatencies: WriteLatencies = WriteLatencies()
    let index: CatalogIndex = CatalogIndex()
    let sharedAnswers: SharedAnswers = SharedAnswers()
    /// The bytes that all snapshot uploads in progress have reserved.
    let snapshotUploadBytes: Mutex<Int> = Mutex(0)
    /// Saves a look at the status for each request. The timer sets it again.
    let mayBeMigrating: Atomic<Bool> = Atomic(true)

    /// Whether the catalog follows another cluster, or has been handed over to a standby.
    var isMigrating: Bool { mayBeMigrating.load(ordering: .relaxed) && service.status.isReadOnly(.catalog) }
    private static var concurrentReads: Int { 4 }
    /// By which registrations of this process itself are known.
    let ownMark = String(UInt64.random(in: 0 ... .max), radix: 36)
    private let endpoints = EndpointTable<ConsulEndpoint>()
    private let isStopped: Mutex<Bool> = Mutex(false)
    private let timekeeper = Mutex<RepeatedTask?>(nil)
    private let quorumTimer: Mutex<RepeatedTask?> = Mutex(nil)

    /// - Parameter background: runs large reads; the process's own pool unless given.
    package init(
        service: any CoordinationService, settings: ConsulSettings = ConsulSettings(),
        background: NIOThreadPool = .singleton
    ) {
        self.service = service
        self.settings = settings
        eventIndexAtStart = (try? service.read { try CatalogReader($0).events().last?.index }) ?? 0
        quorum = QuorumMonitor(service.limits)
        access = AccessDesk(
            settings.access, datacenter: settings.datacenter, tokens: settings.localAgent?.tokens)
        reads = ReadPool(background, limit: Self.concurrentReads)
        compression = ReadPool(background, limit: Self.concurrentReads)
        pool = RequestPool(
            service: service, limits: settings.requestLimits, reads: reads, threads: background)
    }

    /// Adds what serves a client; called on the channel's event loop.
    package func configure(_ channel: any Channel) throws {
        let endpoint = endpoint(on: channel.eventLoop)
        try channel.pipeline.syncOperations.addHandler(ReadAhead())
        // What a header repeats of a request comes from its path, where nothing is let in that could end a line: looking
        // through each answer as well would take a tenth of the time.
        try channel.pipeline.syncOperations.configureHTTPServerPipeline(
            withErrorHandling: true, withOutboundHeaderValidation: false)
        try Self.acceptPlainClients(on: channel)
        try channel.pipeline.syncOperations.addHandler(
            HTTPConnection(.init(background: compression)) { ConsulRequests(on: $0, endpoint) })
    }

    /// Tells the time by which sessions end, while this process leads, and fails blocking queries while it has no quorum.
    package func tellTime(on eventLoop: any EventLoop) {
        let endpoint = endpoint(on: eventLoop)
        let task = eventLoop.scheduleRepeatedTask(initialDelay: .milliseconds(50), delay: .milliseconds(50)) {
            _ in endpoint.tellTime()
        }
        timekeeper.withLock { $0 = task }
        let interval: TimeAmount = QuorumMonitor.tickInterval
        let timer: RepeatedTask = eventLoop.scheduleRepeatedTask(initialDelay: interval, delay: interval) {
            [endpoints] _ in endpoints.each { $0.checkQuorum() }
        }
        quorumTimer.withLock { $0 = timer }
    }

    /// Whoever waits for a change is answered with what there is.
    package func drain() { endpoints.each { $0.drain() } }

    /// Ends the requests that are open and closes the doors to the service; returns when it is done.
    package func stop() async {
        timekeeper.withLock { $0?.cancel() }
        quorumTimer.withLock { $0?.cancel() }
        isStopped.withLock { $0 = true }
        await endpoints.eachInTurn { $0.close() }
        await awaitIndexJobs()
    }

    /// For work on other threads, whose result may arrive after the event loops have shut down.
    func unlessStopped(_ body: () -> Void) { isStopped.withLock { if !$0 { body() } } }

    /// Tells the server's own agent whether it can write to the catalog, and what the catalog has for its node.
    package func informLocalAgent() {
        settings.localAgent?.observe(canWrite: service.status.leaderID != 0, index: ownNodeIndex)
    }

    package var hasOwnNode: Bool { ownNodeIndex != nil }

    private var ownNodeIndex: Int64? {
        try? service.read { (view: any OrderedReader) -> Int64? in
            let reader: CatalogReader = CatalogReader(view)
            return try reader.node(settings.nodeName).map { try reader.index(of: .node, $0.name) }
        }
    }

    func endpoint(on eventLoop: any EventLoop) -> ConsulEndpoint {
        endpoints.endpoint(on: eventLoop) { ConsulEndpoint(server: self, on: eventLoop) }
    }
}
