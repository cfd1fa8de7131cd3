import Automata
import ConsulWire
import Coordination
import NIOCore
import Serf

/// Writes the state of HashiCorp's client agents from gossip to the catalog, on one server at a time.
actor GossipMonitor {
    private static let maxWritesPerRound: Int = 256
    private static let maxConfirmations: Int = 32
    private static let timeout: TimeAmount = .seconds(2)
    /// A follower takes over from a leader that has been outside the pool for this long.
    private static let takeoverDelay: TimeSpan = .seconds(10)

    private let pool: GossipPool
    private let host: SerfHost
    private let server: any GossipServer

    private var leaderLastInPool: Instant = now
    /// The versions of the members and of the checks at the last scan, if that scan found nothing to do.
    private var settled: (members: Int, checks: Int64)?
    private var lastScan: Instant = .zero
    private var unknownSince: [String: Instant] = [:]
    /// The nodes whose failure is being confirmed.
    private var confirming: Set<String> = []
    /// The names of the running client agents at the last scan, by node ID.
    private var namesByID: [String: String] = [:]

    init(_ pool: GossipPool, _ host: SerfHost, _ server: any GossipServer) {
        (self.pool, self.host, self.server) = (pool, host, server)
    }

    private static var now: Instant { Instant(nanoseconds: NIODeadline.now().uptimeNanoseconds) }

    /// True on the leader. If the leader does not gossip, because its port is taken or it runs an older release, it is
    /// true on the first server that does.
    private func isResponsible() -> Bool {
        let status: ServiceStatus = server.status
        let inPool: [UInt64] = status.members.filter { host.member($0.name)?.isRunning == true }.map(\.id)
        guard host.isMember, status.leaderID != 0, !inPool.contains(status.leaderID) else {
            leaderLastInPool = Self.now
            return host.isMember && status.leaderID == status.memberID && status.reachesMajority
        }
        return inPool.min() == status.memberID && Self.now.since(leaderLastInPool) >= Self.takeoverDelay
    }

    func reconcile() async {
        let events: [CatalogEvent] = pool.takeEvents()
        guard isResponsible() else {
            (settled, unknownSince) = (nil, [:])
            return
        }
        store(events)
        let (version, elapsed): (Int, TimeSpan) = (host.version, Self.now.since(lastScan))
        guard elapsed >= (settled?.members == version ? .seconds(5) : .milliseconds(500)) else { return }
        lastScan = Self.now
        guard let index: Int64 = server.readUnlessStopped({ try CatalogReader($0).checksIndex() }),
            settled?.members != version || settled?.checks != index || !unknownSince.isEmpty
        else { return }
        let (members, admission): ([SerfMember], PoolAdmission) = (
            host.members, pool.admission.withLock { $0 }
        )
        guard admission.foreignServer(among: members) == nil,
            let nodes: [NodeReconciliation] = await scan(members, hasChecks: index > 0)
        else { return }
        namesByID = [:]
        for member in members where member.isClientAgent && member.isRunning && !member.nodeID.isEmpty {
            namesByID[member.nodeID] = member.name
        }
        for name in server.readUnlessStopped({ try unusedSourceServers(in: $0) }) ?? [] {
            server.log("removing the node of \(name), a server of the migration's source")
            pool.submit([.deregister(node: name, service: nil, check: nil)])
        }
        let unknown: [(String, Instant)] = nodes.filter { $0.member == nil }.map {
            ($0.name, unknownSince[$0.name] ?? Self.now)
        }
        unknownSince = Dictionary(unknown, uniquingKeysWith: min)
        let registrations: [CatalogCommand] = nodes.compactMap(\.registration)
        pool.submit(Array(registrations.prefix(Self.maxWritesPerRound)))
        let doubted: [NodeReconciliation] = nodes.filter { invalidation(of: $0) != nil }
        settled = registrations.isEmpty && doubted.isEmpty ? (version, index) : nil

        let names: [String] = server.status.members.map(\.name)
        for member in members where member.status == .failed && admission.hasClusterID(member) {
            if !names.contains(member.name) { host.forceLeave(member.name, prunes: false) }
        }
        let batch = Array(
            doubted.filter { !confirming.contains($0.name) }.shuffled().prefix(Self.maxConfirmations))
        guard !batch.isEmpty, confirming.count < Self.maxWritesPerRound else { return }
        confirming.formUnion(batch.map(\.name))
        let peers: [SerfMember] = members.filter {
            names.contains($0.name) && $0.name != server.nodeName
        }
        Task {
            await confirm(batch, peers: peers, agents: members.filter { $0.isClientAgent && $0.isRunning })
        }
    }

    /// A server that catches up with the pool receives events that it, or an earlier leader, has stored already.
    private func store(_ events: [CatalogEvent]) {
        guard !events.isEmpty,
            let stored: [CatalogEvent] = server.readUnlessStopped({ try CatalogReader($0).events() })
        else { return }
        pool.submit(events.filter { !stored.contains(where: $0.isSame) }.map { .fire($0) })
    }

    private func invalidation(of node: NodeReconciliation) -> CatalogCommand? {
        let currentName: String = namesByID[node.node?.id ?? ""] ?? node.name
        return node.invalidation(
            unknownFor: unknownSince[node.name].map(Self.now.since) ?? .zero,
            retention: pool.settings.timing.reconnectTimeout,
            isRenamed: !CatalogNames.areSame(currentName, node.name))
    }

    /// The imported nodes of the servers that a cutover has replaced. One with sessions or services stays, so that an
    /// agent can take it over.
    private func unusedSourceServers(in view: any OrderedReader) throws -> [String] {
        guard let record: MigrationRecord = try MigrationRecord.read(from: view), record.phase == .finished
        else { return [] }
        let catalog = CatalogReader(view)
        return try record.ensemble.servers.filter { (old: SourceServer) in
            guard !old.id.isEmpty, host.member(old.name)?.isRunning != true,
                try catalog.node(old.name)?.id == old.id,
                let check: CatalogCheck = try catalog.registeredCheck(RemoteAgent.check, on: old.name),
                check.followsGossip, !check.isFromGossip, try catalog.services(of: old.name).isEmpty
            else { return false }
            return try !catalog.sessions().contains { CatalogNames.areSame($0.session.node, old.name) }
        }.map(\.name)
    }

    /// The client agents of the pool, and the nodes that gossip has registered earlier.
    private func scan(_ members: [SerfMember], hasChecks: Bool) async -> [NodeReconciliation]? {
        let servers: [ServiceMember] = server.status.members
        return await server.scanAgentNodes(hasChecks: hasChecks, on: host.loop) {
            (agents: [GossipServer.AgentNode], catalog: CatalogReader) -> [NodeReconciliation] in
            var nodes: [ItemKey: NodeReconciliation] = [:]
            for (node, check) in agents where check.isFromGossip {
                nodes[ItemKey(node.name)] = NodeReconciliation(name: node.name, node: node, check: check)
            }
            // Names that differ in case are one node in the catalog. Its owner keeps it while it runs.
            for member in members where member.isClientAgent {
                if let other: NodeReconciliation = nodes[ItemKey(member.name)],
                    other.member?.isRunning == true
                {
                    guard member.isRunning, member.nodeID == other.node?.id else { continue }
                }
                nodes[ItemKey(member.name)] = try NodeReconciliation(member.name, member, in: catalog)
            }
            for own in servers { nodes[ItemKey(own.name)] = nil }
            return Array(nodes.values)
        }
    }

    /// A server whose gossip is cut off takes all members for failed, and may spread that when it is back. So a node
    /// fails only if it does not answer a direct connection, and other members answer and do not list it as running.
    private func confirm(_ nodes: [NodeReconciliation], peers: [SerfMember], agents: [SerfMember]) async {
        defer { confirming.subtract(nodes.map(\.name)) }
        let candidates: [SerfMember] =
            peers.filter(\.isRunning).shuffled() + agents.shuffled() + peers.shuffled()
        let witnesses: [SerfHost.Target] = candidates.prefix(2).map(\.address.target)
        // The witnesses must answer both before and after the direct connections, which may otherwise have failed just
        // before a partition ended or just after it began.
        let hasWitness: Bool = await !host.views(of: witnesses, within: Self.timeout).isEmpty
        guard hasWitness || witnesses.isEmpty else { return }
        let failed: [SerfMember] = nodes.compactMap(\.member).filter { $0.status == .failed }
        let attempts: [Task<[SerfMember]?, Never>] = failed.map { (member: SerfMember) in
            Task { try? await host.join(member.address.target, within: Self.timeout) }
        }
        var views: [[SerfMember]] = []
        for attempt in attempts { views.append(await attempt.value ?? []) }
        let opinions: [[SerfMember]] = await host.views(of: witnesses, within: Self.timeout)
        guard !opinions.isEmpty || witnesses.isEmpty, isResponsible() else { return }
        views += opinions
        let running = Set(views.joined().filter { $0.isRunning && $0.isClientAgent }.map(\.name))
        for name in nodes.map(\.name) where !running.contains(name) {
            let member: SerfMember? = host.member(name).flatMap { $0.isClientAgent ? $0 : nil }
            // A server that has never reached the other servers' pool knows nothing about its members.
            guard hasWitness || member != nil || server.status.members.count == 1,
                let current: NodeReconciliation = server.readUnlessStopped({
                    try NodeReconciliation(name, member, in: CatalogReader($0))
                }),
                let command: CatalogCommand = invalidation(of: current)
            else { continue }
            let action: String =
                if case .deregister = command { "removing its node" } else { "marking its node as failed" }
            server.log("client agent \(name) is no longer in the gossip pool; \(action)")
            pool.submit([command])
        }
    }
}

extension NodeReconciliation {
    fileprivate init(_ name: String, _ member: SerfMember?, in catalog: CatalogReader) throws {
        self.init(
            name: name, member: member, node: try catalog.node(name),
            check: try catalog.registeredCheck(RemoteAgent.check, on: name))
    }
}
