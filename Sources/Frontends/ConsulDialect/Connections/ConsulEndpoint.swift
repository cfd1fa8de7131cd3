import Automata
import Coordination
import Endpoints
import NIOCore

/// One event loop's part of the server for Consul's clients: the requests that wait for a change. Used on its event loop
/// only.
final class ConsulEndpoint: Endpoint, @unchecked Sendable {
    let server: ConsulServer
    private let shell: EndpointShell
    private var waiting: [WatcherID: ConsulCall] = [:]
    private var lastWatcher: UInt64 = 0
    private var clock = CatalogClock()
    private var members = MemberNodes()
    private var removedMembers = RemovedMemberNodes()
    private var nextLookAtMembers = Instant.zero
    private var hasMembers = false
    private var hasData: Bool = false
    private var nextNodeSync: Instant = Instant.zero
    /// Of the members, as they were at an index of the catalog's.
    private var memberNodes: (index: Int64, nodes: [(node: CatalogNode, status: String?)])?
    private var nextIndexUpdate: Instant = Instant.zero
    private var isIndexJobRunning: Bool = false
    private var hasAccessLists = false
    /// Nil once the initial management token is listed as used.
    private var nextInitialTokenCheck: Instant? = .zero
    private var nextAgentTick: Instant = Instant.zero
    private var hadLeader: Bool = false
    private var isFlushDue = false
    private var wasQuorumLost: Bool = false
    /// The reads that wait although contact with the quorum is lost, by deadline.
    private var readsAfterLoss: [(call: ConsulCall, deadline: Instant)] = []
    /// Shared by the reads of one view.
    private var statusOfView: ServiceStatus?

    init(server: ConsulServer, on eventLoop: any EventLoop) {
        self.server = server
        shell = EndpointShell(server.service, on: eventLoop)
        shell.open(for: self)
    }

    var service: any CoordinationService { shell.service }
    var eventLoop: any EventLoop { shell.eventLoop }

    func submit(_ request: ServiceRequest, for call: any ServiceCaller, tag: Int = 0) {
        shell.submit(request, for: call, tag: tag)
    }
    func awaitView(_ call: ConsulCall) { shell.awaitView(call) }
    /// Does nothing for a handler that runs on the `RequestPool`; its call flushes when it is back on the
    /// event loop.
    func flush() { if eventLoop.inEventLoop { shell.flush() } }
    func beginReads(in view: any OrderedReader) { statusOfView = service.status }
    func endReads() { statusOfView = nil }

    var status: ServiceStatus { statusOfView ?? service.status }

    /// While this holds, a stale read is served like a consistent one.
    var isAwaitingData: Bool {
        hasData = hasData || service.status.appliedSlot > 0
        return !hasData && service.status.isAwaitingData
    }

    /// Once the other sockets that are ready have been read. A connection over HTTP/1.1 brings one request at a time, so only
    /// several connections make a batch.
    func flushWithOthers() {
        guard !isFlushDue else { return }
        isFlushDue = true
        eventLoop.execute {
            self.isFlushDue = false
            self.flush()
        }
    }

    func drain() {
        for call in Array(waiting.values) { QueryRunner(call: call).endWait() }
        flush()
    }

    func close() { shell.close() }

    // MARK: Without a quorum

    private static var now: Instant { Instant(nanoseconds: NIODeadline.now().uptimeNanoseconds) }

    func noteLinearizableRead(of call: ConsulCall) {
        server.quorum.noteUse()
        if server.quorum.isLost { readsAfterLoss.append((call, Self.now + QuorumContact.waitAfterLoss)) }
    }

    /// Fails the queries that depend on a quorum, while this member has no contact with one.
    func checkQuorum() {
        guard !shell.isClosed else { return }
        server.quorum.tick(isNeeded: !waiting.isEmpty, probingThrough: shell)
        let isLost: Bool = server.quorum.isLost
        if isLost, !wasQuorumLost { limitPendingReads() }
        wasQuorumLost = isLost
        if isLost {
            let now: Instant = Self.now
            let overdue: [ConsulCall] = readsAfterLoss.prefix { $0.deadline <= now }.map(\.call)
            readsAfterLoss.removeFirst(overdue.count)
            for call in overdue + Array(waiting.values) { QueryRunner(call: call).onQuorumLost() }
        } else {
            readsAfterLoss = []
        }
        flush()
    }

    /// A blocking query is not in `waiting` while it reads: when it begins, after a change, and when its wait ends.
    private func limitPendingReads() {
        for case let call as ConsulCall in shell.pendingCallers {
            if call.blockingQuery.isBlocking {
                QueryRunner(call: call).onQuorumLost()
            } else {
                noteLinearizableRead(of: call)
            }
        }
    }

    // MARK: Waiting for a change

    /// The call hears once of a change in the range after the revision.
    func watch(_ range: KeyRange, after revision: Int64, for call: ConsulCall) -> WatcherID {
        lastWatcher += 1
        let watcher = WatcherID(lastWatcher)
        waiting[watcher] = call
        var specification = WatchSpecification(range: range, startRevision: revision + 1)
        specification.space = .catalog
        specification.isOneShot = true
        shell.watch(specification, as: watcher)
        return watcher
    }

    func cancelWatch(_ watcher: WatcherID) {
        if waiting.removeValue(forKey: watcher) != nil { shell.cancelWatch(watcher) }
    }

    private func wake(_ watcher: WatcherID) {
        if let call: ConsulCall = waiting.removeValue(forKey: watcher) { QueryRunner(call: call).onChange() }
    }

    func onDeliveries(_ deliveries: [ServiceDelivery]) {
        for delivery in deliveries {
            switch delivery {
            case .answer(let token, let answer): shell.answer(token, answer)
            case .events(let watcher, let batch):
                shell.consumed(bytes: batch.bytes, watcher)
                if !batch.events.isEmpty { wake(watcher) }
            case .watchCompacted(let watcher, _): wake(watcher)
            case .progress, .leaderLost: break
            }
        }
        flush()
    }

    // MARK: The cluster

    /// Where members reach the leader; empty while none is known.
    var leaderAddress: String {
        let status = service.status
        return status.members.first { $0.id == status.leaderID }.map(Self.address) ?? ""
    }

    var memberAddresses: [String] {
        service.status.members.filter { !$0.isLearner }.map(Self.address).sorted()
    }

    static func address(of member: ServiceMember) -> String {
        let (host, port) = MemberNodes.address(of: member)
        return host.contains(":") ? "[\(host)]:\(port)" : "\(host):\(port)"
    }

    /// Called several times within the shortest delay that is kept.
    func tellTime() {
        let status = service.status
        server.mayBeMigrating.store(
            status.isReadOnly(.catalog) || status.appliedSlot == 0, ordering: .relaxed)
        var look: CatalogClock.Look?
        if status.leaderID != 0, status.leaderID == status.memberID {
            look = try? service.read { try CatalogReader($0).clock() }
        }
        let now = Instant(nanoseconds: eventLoop.now.uptimeNanoseconds)
        if let command = clock.onLook(look, at: now) { shell.submit(.command(command.command)) }
        if look != nil, now >= nextLookAtMembers { lookAfterMembers(at: now) }
        if look != nil, !shell.isClosed,
            let removal = server.access.reaper.onTick(server, at: now, on: eventLoop)
        {
            shell.submit(.command(removal.command))
        }
        if now >= nextIndexUpdate { updateIndex(at: now) }
        server.sharedAnswers.sweep(at: eventLoop.now)
        if now >= nextNodeSync, status.leaderID != 0 { syncOwnNode(status, at: now) }
        if let due: Instant = nextInitialTokenCheck, now >= due, status.leaderID != 0 {
            listInitialToken(at: now)
        }
        if now >= nextAgentTick || hadLeader != (status.leaderID != 0) { lookAfterAgents(status, at: now) }
        for command in server.settings.gossip?.takeCommands() ?? [] {
            shell.submit(.command(command.command))
        }
        shell.flushAfterTurn()
    }

    /// No request waits for this write, so that a full store still serves reads and deletions.
    private func listInitialToken(at now: Instant) {
        nextInitialTokenCheck = now + .seconds(1)
        guard !shell.isClosed, !server.isMigrating,
            let (status, change): (InitialToken.Status, DocumentChange?) = try? service.read({
                let token: InitialToken = try server.access.initialToken(in: CatalogReader($0))
                return (token.status, try token.lateListing())
            }), status != .pending
        else { return }
        if let change { return shell.submit(.command(CatalogCommand.changeDocuments([change]).command)) }
        nextInitialTokenCheck = nil
        guard status == .spent else { return }
        server.settings.log(
            "the initial management token in this server's settings is not created, because it was deleted, or the ACLs "
                + "were imported or upgraded without it; remove the setting, or give it a new secret")
    }

    /// Whether the first request will create a management token with this secret.
    func isPendingInitialToken(_ secret: String) -> Bool {
        AccessToken.isCredential(secret) && secret == server.access.settings.managementToken
            && (try? service.read { try server.access.initialToken(in: CatalogReader($0)).status })
                == .pending
    }

    /// Restores the configured address and metadata, which the leader overwrites when this member's health changes.
    private func syncOwnNode(_ status: ServiceStatus, at now: Instant) {
        nextNodeSync = now + .seconds(1)
        guard let own: NodeSettings = server.settings.node,
            let member: ServiceMember = status.members.first(where: { $0.id == status.memberID })
        else { return }
        // The only member may have moved, and servers that join it later need its current address.
        if status.members.count == 1, let url: String = own.peerURL, member.peerURLs != [url],
            !member.name.isEmpty
        {
            let command: LedgerCommand = .publishMember(
                id: member.id, name: member.name, peerURLs: [url], clientURLs: member.clientURLs)
            shell.submit(.command(command.command))
        }
        guard let known: CatalogNode = try? service.read({ try CatalogReader($0).node(member.name) })
        else { return }
        let wanted: CatalogNode = registration(of: member).node
        guard known.id == wanted.id, !known.says(theSameAs: wanted) else { return }
        shell.submit(.command(CatalogCommand.register(CatalogRegistration(wanted)).command))
    }

    private func registration(of member: ServiceMember) -> CatalogRegistration {
        var registration: CatalogRegistration = MemberNodes.registration(of: member, isThere: true)
        if member.name == server.settings.nodeName, let own: NodeSettings = server.settings.node {
            registration.node = own.applied(to: registration.node)
        }
        return registration
    }

    private func lookAfterAgents(_ status: ServiceStatus, at now: Instant) {
        guard !shell.isClosed else { return }
        (nextAgentTick, hadLeader) = (now + .milliseconds(500), status.leaderID != 0)
        if server.settings.localAgent != nil { server.informLocalAgent() }
        for command in server.agents.onTick(server, status, at: now, on: eventLoop) {
            shell.submit(.command(command.command))
        }
    }

    /// What has to be done before anybody is answered, as a client may be the first of this family that the cluster sees;
    /// empty from then on.
    func beginnings() -> [CatalogCommand] {
        missingAccessLists() + missingMembers().map { .register($0) }
    }

    private func missingAccessLists() -> [CatalogCommand] {
        guard !hasAccessLists else { return [] }
        // The first request may come before the first tick, and delete a token that is not listed yet.
        if nextInitialTokenCheck == .zero {
            listInitialToken(at: Instant(nanoseconds: eventLoop.now.uptimeNanoseconds))
        }
        guard let missing = try? service.read({ try server.access.beginnings(in: CatalogReader($0)) }) else {
            return []
        }
        hasAccessLists = missing.isEmpty
        return missing.isEmpty ? [] : [.changeDocuments(missing)]
    }

    /// What makes the members nodes.
    private func missingMembers() -> [CatalogRegistration] {
        guard !hasMembers else { return [] }
        let members = membersWithConfirmedNames(service.status).filter { !$0.name.isEmpty }
        let missing = try? service.read { view in
            let reader = CatalogReader(view)
            return try members.filter { try reader.node($0.name) == nil }
        }
        hasMembers = missing?.isEmpty == true && !members.isEmpty
        return (missing ?? []).map(registration(of:))
    }

    /// A server that runs from Consul's files names the others after their entries in `retry_join` until they have
    /// published their names. Those members get an empty name here, so that no node is registered under a guess.
    private func membersWithConfirmedNames(_ status: ServiceStatus) -> [ServiceMember] {
        guard server.settings.node != nil else { return status.members }
        let published: [ServiceMember] = (try? service.read { try LedgerReader($0).members() }) ?? []
        var members: [ServiceMember] = status.members
        for index in members.indices where members[index].id != status.memberID {
            members[index].name = published.first { $0.id == members[index].id }?.name ?? ""
        }
        return members
    }

    /// Keeps an index that is in use close to the store, so that a request has few changes left to apply.
    private func updateIndex(at now: Instant) {
        guard !isIndexJobRunning, !shell.isClosed else { return }
        nextIndexUpdate = now + .milliseconds(500)
        guard (try? service.read(server.index.isBehind)) == true else { return }
        isIndexJobRunning = true
        server.runIndexJob(on: eventLoop) { index, view in
            try index.update(from: view, within: .unlimited)
        } completion: { [self] _ in
            isIndexJobRunning = false
        }
    }

    private static func versionOfMemberNodes(in view: any OrderedReader) throws -> Int64 {
        try max(CatalogReader(view).nodesIndex(), CatalogReader(view).checksIndex())
    }

    private func lookAfterMembers(at now: Instant) {
        guard !isIndexJobRunning, !shell.isClosed else { return }
        nextLookAtMembers = now + .milliseconds(500)
        // Nobody of this family has come to the cluster: it is to have no revision of theirs.
        guard let version = try? service.read(Self.versionOfMemberNodes), version > 0 else { return }
        if let memberNodes, memberNodes.index == version { return updateMembers(memberNodes.nodes) }
        isIndexJobRunning = true
        server.runIndexJob(on: eventLoop) { index, view in
            (index: try Self.versionOfMemberNodes(in: view), nodes: try index.memberNodes(in: view))
        } completion: { [self] found in
            isIndexJobRunning = false
            guard let found, !shell.isClosed else { return }
            memberNodes = found
            updateMembers(found.nodes)
            shell.flushAfterTurn()
        }
    }

    private func updateMembers(_ nodes: [(node: CatalogNode, status: String?)]) {
        let status: ServiceStatus = service.status
        guard status.leaderID == status.memberID else { return }
        let now: Instant = Instant(nanoseconds: eventLoop.now.uptimeNanoseconds)
        let reached = status.reachedMembers + [status.memberID]
        let named: [ServiceMember] = membersWithConfirmedNames(status)
        var commands: [CatalogCommand] = members.onLook(named, reached: reached, nodes: nodes, at: now)
        // With Consul's files, services belong to the agent that registered them and leave with it, as in Consul.
        if server.settings.node == nil, !commands.isEmpty {
            commands =
                (try? service.read {
                    try removedMembers.revise(commands, members: named, in: CatalogReader($0), at: now)
                }) ?? []
        }
        for command in commands {
            shell.submit(.command(command.command))
        }
    }
}
