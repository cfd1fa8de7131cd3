import ConsulWire
import Coordination
import NIOCore
import Serf

/// Keeps a server in the gossip pool exactly while agents may use it: its catalog accepts writes, and the pool has no
/// running server of another cluster.
actor PoolPresence {
    /// Agents notice a stopped server within this time. Afterward a fenced server counts like any other, because an
    /// operator may have started it again.
    private static let fenceTrust: TimeAmount = .seconds(60)
    private static let joinsPerRound: Int = 4

    private let pool: GossipPool
    private let host: SerfHost
    private let server: any GossipServer
    private let address: SerfAddress
    private let warn: @Sendable (String) -> Void

    private var remembered: GossipSeeds
    /// The agents of the cluster that this one has replaced. Nil until the catalog has been searched for them.
    private var inherited: GossipSeeds?
    /// The entries of `retry_join` that have not answered yet.
    private var unjoined: Set<SerfHost.Target> = []
    /// Members of the pool that this server has left because of another cluster, with that cluster's server first.
    private var contested: [SerfHost.Target] = []
    /// A member of another cluster's pool that takes this server for the process that had its address before.
    private var mistakenBy: SerfHost.Target?
    private var trustsFencesUntil: NIODeadline = .distantPast
    private var reviewedVersion: Int?
    private var backoff: (targets: Set<SerfHost.Target>, rounds: Int64, next: NIODeadline) = (
        [], 0, .distantPast
    )
    private var lastRefusal: String?

    init(
        _ pool: GossipPool, _ host: SerfHost, _ server: any GossipServer, address: SerfAddress,
        warn: @escaping @Sendable (String) -> Void
    ) {
        (self.pool, self.host, self.server, self.address, self.warn) = (pool, host, server, address, warn)
        remembered = pool.files.readSeeds()
    }

    // MARK: Entering and leaving

    func review() {
        let status: ServiceStatus = server.status
        guard !status.isReadOnly(.catalog) else {
            trustsFencesUntil = .now() + Self.fenceTrust
            return host.leave()
        }
        guard status.appliedSlot > 0, contested.isEmpty, mistakenBy == nil,
            let own: ServiceMember = status.members.first(where: { $0.id == status.memberID })
        else { return }
        var admission: PoolAdmission = pool.admission.withLock { $0 }
        let (fenced, names): ([String], [String]) = (fencedIDs(), status.members.map(\.name))
        guard
            exchange(&reviewedVersion, with: host.version) != host.version || !host.isMember
                || fenced != admission.fencedIDs || names != admission.memberNames
        else { return }
        let members: [SerfMember] = host.members
        (admission.datacenter, admission.fencedIDs) = (server.datacenter, fenced)
        admission.cluster = String(status.clusterID, radix: 16)
        admission.memberNames = names
        if let formation: ClusterFormation = server.formation {
            admission.formation = String(formation.nonce, radix: 16)
            admission.predecessors = formation.predecessors.map { String($0, radix: 16) }
        }
        for member in members where admission.isOwnServer(member) {
            admission.ownAddresses[member.name] = member.isRunning ? member.address : nil
        }
        // The survivor of a recovery keeps its address.
        for member in members where admission.isSuccessor(member) {
            admission.ownAddresses[member.name] = nil
        }
        admission.ownAddresses[server.nodeName] = address
        pool.admission.withLock { $0 = admission }
        guard host.isMember else { return enter(as: own, admission) }
        let agents: [SerfMember] = members.filter { $0.isClientAgent && $0.isRunning }
        // A server that leaves now needs them to find the pool again.
        remember(GossipSeeds(agents.map { ($0.name, "\($0.address)") }))
        if let foreign: SerfMember = admission.foreignServer(among: members) {
            warn("leaving the gossip pool while \(PoolAdmission.objection(toServer: foreign))")
            contested = ([foreign] + agents).map(\.address.target)
            return host.leave()
        }
        for member in members where member.status != .left && admission.isReplaced(member) {
            host.declareStopped(member.name)
        }
    }

    private func enter(as own: ServiceMember, _ admission: PoolAdmission) {
        let settings: PoolSettings = pool.settings
        // HashiCorp's servers bootstrap no cluster beside a member with the tag `bootstrap`, and their leader adds none
        // of several such members to Raft.
        var tags: [String: String] = [
            "role": "consul", "segment": "", "vsn": "2", "vsn_min": "2", "vsn_max": "3", "raft_vsn": "3",
            "bootstrap": "1",
        ]
        tags.merge(admission.tags) { (_: String, new: String) in new }
        tags["dc"] = admission.datacenter
        tags["id"] = MemberNodes.registration(of: own, isThere: true).node.id
        (tags["port"], tags["build"]) = ("\(settings.serverPort)", MemberNodes.version + ":")
        tags["acls"] = server.usesACLs ? "1" : "0"
        tags["use_tls"] = settings.usesTLS ? "1" : nil
        var node = SerfSettings(SerfMember(name: server.nodeName, address: address, tags: tags))
        node.timing = settings.timing
        node.admits = { admission.objection(to: $0) == nil }
        node.matches = { [server] in server.matches($0, $1) }
        host.enter(node)
        (unjoined, backoff.targets) = (Set(settings.joinAddresses.map(settings.target)), [])
    }

    private func fencedIDs() -> [String] {
        guard .now() < trustsFencesUntil,
            let record: MigrationRecord = server.readUnlessStopped(MigrationRecord.read) ?? nil,
            record.phase == .finished
        else { return [] }
        return record.ensemble.servers.filter {
            !$0.id.isEmpty && record.attempt > 0 && $0.agent.fencedAttempt == record.attempt
        }.map(\.id)
    }

    private func remember(_ seeds: GossipSeeds) {
        guard !seeds.addresses.isEmpty, exchange(&remembered, with: seeds) != seeds else { return }
        do { try pool.files.write(seeds) } catch { warn("cannot remember the gossip members: \(error)") }
    }

    // MARK: Finding the other members

    func connect() async {
        guard contested.isEmpty else { return await reviewContestedPool() }
        if let target: SerfHost.Target = mistakenBy, await !isListedBesideForeignServer(by: target) {
            mistakenBy = nil
        }
        guard host.isMember else { return }
        if inherited == nil { inherited = await inheritedAgents() }
        let targets: Set<SerfHost.Target> = missingTargets()
        if targets != backoff.targets { backoff = (targets, 0, .distantPast) }
        guard backoff.next <= .now() else { return }
        backoff.rounds += 1
        backoff.next = .now() + .seconds(min(30, backoff.rounds / 8))
        let attempts: [Task<Void, Never>] = targets.shuffled().prefix(Self.joinsPerRound).map { target in
            Task { await join(target) }
        }
        for attempt in attempts { await attempt.value }
    }

    private func join(_ target: SerfHost.Target) async {
        do {
            try await host.join(target)
            unjoined.remove(target)
        } catch let refusal as SerfError {
            if exchange(&lastRefusal, with: refusal.description) != refusal.description {
                warn("cannot join the gossip pool of \(target.host): \(refusal)")
            }
            // That pool's agents use this server for as long as it answers their probes.
            guard await isListedBesideForeignServer(by: target) else { return }
            mistakenBy = target
            host.leave()
        } catch {
            // The address may be that of a Synod client agent, or of a server that does not gossip yet.
        }
    }

    private func isListedBesideForeignServer(by target: SerfHost.Target) async -> Bool {
        let view: [SerfMember] = await host.views(of: [target]).first ?? []
        let admission: PoolAdmission = pool.admission.withLock { $0 }
        return admission.foreignServer(among: view) != nil
            && view.contains { $0.isRunning && $0.address == address && $0.name == server.nodeName }
    }

    /// HashiCorp's agents use their `retry_join` only when they start, so a promoted standby or a recovered cluster has to
    /// contact them. The catalog does not have their gossip ports, so this assumes that of the server.
    private func inheritedAgents() async -> GossipSeeds? {
        let isRecovered: Bool = server.formation?.predecessors.isEmpty == false
        let links: StandbyLinks? = server.readUnlessStopped { try StandbyLinks(from: $0) }
        guard isRecovered || links?.isPromoted == true else { return links.map { _ in GossipSeeds([]) } }
        guard let index: Int64 = server.readUnlessStopped({ try CatalogReader($0).checksIndex() }) else {
            return nil
        }
        return await server.scanAgentNodes(hasChecks: index > 0, on: host.loop) {
            (agents: [GossipServer.AgentNode], _: CatalogReader) -> GossipSeeds in
            let all: [GossipServer.AgentNode] = agents.filter { $0.check.isFromGossip }
            let passing: [GossipServer.AgentNode] = all.filter { $0.check.status == CatalogCheck.passing }
            return GossipSeeds((passing.isEmpty ? all : passing).map { ($0.node.name, $0.node.address) })
        }
    }

    private func missingTargets() -> Set<SerfHost.Target> {
        let members: [SerfMember] = host.members
        let running = Set(members.filter(\.isRunning).map(\.name))
        let servers: [String] = server.status.members.filter { !running.contains($0.name) }
            .map { MemberNodes.address(of: $0).host }
        let agents: [String]? = server.readUnlessStopped { (view: any OrderedReader) in
            let (catalog, known): (CatalogReader, Set<String>) = (
                CatalogReader(view), Set(members.map(\.name))
            )
            let migrated: GossipSeeds? = try MigrationRecord.read(from: view).map {
                try GossipSeeds(of: $0, in: catalog)
            }
            let samples: [GossipSeeds?] = [remembered, migrated, inherited]
            return try samples.flatMap { (seeds: GossipSeeds?) -> [String] in
                try seeds?.missing(from: known, in: catalog) ?? []
            }
        }
        return unjoined.union((servers + (agents ?? [])).map(pool.settings.target)).subtracting([
            address.target
        ])
    }

    private func reviewContestedPool() async {
        // Two Synod clusters that have both left must not return at the same moment.
        try? await Task.sleep(for: .milliseconds(.random(in: 0...3000)))
        let views: [[SerfMember]] = await host.views(of: [contested[0]] + contested.shuffled().prefix(2))
        // A running server always lists itself, also after it has moved to a pool without any of these agents.
        let agents = Set(contested.dropFirst())
        let shared: [[SerfMember]] = views.filter { (view: [SerfMember]) in
            agents.isEmpty || view.contains { $0.status != .left && agents.contains($0.address.target) }
        }
        guard pool.admission.withLock({ $0 }).foreignServer(among: shared.flatMap(\.self)) == nil else {
            return
        }
        server.log("returning to the gossip pool, which no longer has a server of another cluster")
        contested = []
    }
}
