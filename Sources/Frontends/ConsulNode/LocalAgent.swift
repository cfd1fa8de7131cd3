import ConsulWire
import Coordination
import NIOCore
import Synchronization
import TextForms

/// The part of a server or client agent that owns its node's services and checks. It stores them, runs the checks, and
/// keeps the catalog in line with them. It works without the servers, and is thread-safe.
///
///     /v1/agent/… ─► AgentRequest ─► changes ─► AgentStore (memory, state file) ─► CatalogSync ─► ServerLink
///     files ───────► AgentDefinition ─┘   ▲
///                         CheckRunner, TTLs
package final class LocalAgent: Sendable {
    package struct Settings: Sendable {
        package var node: String
        /// Of a client agent; nil on a server, whose node the leader registers.
        package var identity: NodeIdentity?
        /// Where the state file is; nil keeps the state in memory only.
        package var directory: String?
        package var scripts: ScriptPolicy = .none
        /// Whether the tokens that are set through the API are stored.
        package var persistsTokens: Bool = false
        /// Otherwise a new output of a TTL check reaches the catalog within a minute.
        package var syncsOutputAtOnce: Bool = true
        package var info: @Sendable (String) -> Void = { _ in }
        package var warn: @Sendable (String) -> Void = { _ in }

        package init(node: String) { self.node = node }
    }

    package struct Failure: Error { package let message: String }

    /// How long a request waits for its change to reach the catalog.
    private static let syncWait: TimeAmount = .seconds(5)

    package let tokens: AgentTokens
    package let settings: Settings
    package let store: AgentStore
    let sync: CatalogSync
    let loop: any EventLoop
    package let serviceWatchers = ServiceWatchers()
    /// What HashiCorp's agent last knew of its TTL checks. Each entry is used once, when its check is first registered.
    private let inheritedUpdates: Mutex<[ItemKey: NodeChange]> = Mutex([:])
    /// Whether a request has waited in vain for a pass that is still running.
    private let isSyncLate = Atomic<Bool>(false)
    private let checks: LocalChecks

    /// Loads the state.
    ///
    /// - Parameter loop: runs the checks. It must last as long as the process.
    package init(_ settings: Settings, tokens: AgentTokens, link: any ServerLink, on loop: any EventLoop)
        throws(Failure)
    {
        let store: AgentStore
        do { store = try AgentStore(directory: settings.directory, warn: settings.warn) } catch {
            throw Failure(message: error.message)
        }
        (self.settings, self.tokens, self.store, self.loop) = (settings, tokens, store, loop)
        sync = CatalogSync(store, link: link, tokens: tokens, settings)
        checks = LocalChecks(settings, store, link: link, tokens: tokens, on: loop)
        store.withLocal { $0.syncsOutputAtOnce = settings.syncsOutputAtOnce }
        restoreTokens()
        if store.isNew, let directory: String = settings.directory { importConsulState(from: directory) }
    }

    private func importConsulState(from directory: String) {
        let found: [(NodeChange, LocalState.Origin)] = ConsulDataDirectory.registrations(
            in: directory, warn: settings.warn)
        inheritedUpdates.withLock { $0 = ConsulDataDirectory.ttlUpdates(in: directory, now: store.now) }
        guard !found.isEmpty else { return }
        let updates: [NodeChange] = takeInheritedUpdates(for: found.map(\.0))
        try? store.commit { _ in found + updates.map { ($0, LocalState.Origin(source: .api)) } }
        settings.info(
            "took over \(found.count) services and checks from the files of Consul's agent in \(directory)")
    }

    /// The updates that give the TTL checks among `changes` the status that they had in HashiCorp's agent.
    func takeInheritedUpdates(for changes: [NodeChange]) -> [NodeChange] {
        inheritedUpdates.withLock { (updates: inout [ItemKey: NodeChange]) in
            var taken: [NodeChange] = []
            for case .register(_, let checks) in changes {
                taken += checks.filter { $0.span > 0 }.compactMap {
                    updates.removeValue(forKey: ItemKey($0.id))
                }
            }
            return taken
        }
    }

    package func start() {
        checks.start { [self] (changes: [NodeChange]) in
            onChanged(changes)
            if sync.canWrite, store.withLocal(\.hasPending) { sync.startPass() }
        }
    }

    /// Stops the checks and the writes to the catalog, and saves the state.
    package func stop() async {
        checks.stop()
        sync.observe(canWrite: false, index: nil)
        if store.hasUnwritten { try? await store.save(on: loop).get() }
    }

    // MARK: The servers

    /// Reports the state of the servers. Call it every few seconds.
    ///
    /// - Parameters:
    ///   - canWrite: false if no server is available, or the node is not registered.
    ///   - index: of the node in the catalog; nil if the catalog does not have the node.
    package func observe(canWrite: Bool, index: Int64?) { sync.observe(canWrite: canWrite, index: index) }

    /// Decides, at the first contact of a client agent without state, whether it takes over the node's services.
    /// The catalog is their only copy if the agent has no state file, or if it ran release 0.3, whose nodes have no ID.
    package func decideAdoption(nodeHasID: Bool) {
        if store[.adopts] == nil { store.set(.adopts, to: .flag(settings.directory == nil || !nodeHasID)) }
    }

    /// The addresses of the servers, for the next start.
    package var knownServers: [String] {
        get { (try? RequestFields(.object(["List": store[.servers] ?? .null])).texts("List")) ?? [] }
        set { store.set(.servers, to: .texts(newValue)) }
    }

    /// The nonce of the `ClusterFormation` that the agent keeps to, for the next start.
    package var knownCluster: UInt64? {
        get { if case .text(let text)? = store[.cluster] { UInt64(text, radix: 16) } else { nil } }
        set { if let newValue { store.set(.cluster, to: .text(String(newValue, radix: 16))) } }
    }

    /// Whether the servers had ACLs enabled when the agent last heard from them.
    package var serversUseACLs: Bool? {
        get { store[.usesACLs].map { $0 == .flag(true) } }
        set { if let newValue { store.set(.usesACLs, to: .flag(newValue)) } }
    }

    /// Completes when the changes so far have reached the catalog, have failed to, or have taken too long.
    package func synchronize() -> EventLoopFuture<Void> { synchronize(within: Self.syncWait) }

    private func synchronize(within limit: TimeAmount) -> EventLoopFuture<Void> {
        guard sync.canWrite else { return loop.makeSucceededVoidFuture() }
        let done: EventLoopPromise<Void> = loop.makePromise()
        let timeout: Scheduled<Void> = loop.scheduleTask(in: limit) { [self] in
            isSyncLate.store(true, ordering: .relaxed)
            done.succeed()
        }
        let pass: Task<Void, Never> = sync.startPass()
        Task {
            await pass.value
            timeout.cancel()
            isSyncLate.store(false, ordering: .relaxed)
            done.succeed()
        }
        return done.futureResult
    }

    package var hasPendingChanges: Bool { store.withLocal(\.hasPending) }

    // MARK: Changes

    /// Applies the changes of an authorized request. The result fails with a `ConsulFault`.
    ///
    /// A registration that fails is undone. A removal is not, because that would keep a stopped service in discovery.
    package func apply(_ changes: [NodeChange], token: String) -> EventLoopFuture<Void> {
        let earlierRefusals: UInt64 = sync.refusalCount
        let request: UInt64
        do {
            request = try store.begin(changes, from: LocalState.Origin(source: .api, token: token)) {
                (local: LocalState) throws(ConsulFault) in try admit(changes, to: local)
            }
        } catch { return loop.makeFailedFuture(error) }
        onChanged(changes)
        let registers: Bool = changes.contains { if case .register = $0 { true } else { false } }
        if !registers { store.confirm(request) }
        // A lost status is soon replaced, so it does not wait for an fsync.
        let isStatus: Bool = changes.allSatisfy { if case .update = $0 { true } else { false } }
        guard !isStatus else { return synchronize(updates: changes) }
        let wait: TimeAmount = longestWait(after: changes)
        return store.save(on: loop).flatMapErrorThrowing { throw registers ? $0 : Self.unsaved($0) }
            .and(synchronize(within: wait)).flatMapThrowing { [self] _ in
                guard let refusal: String = sync.refusals(of: changes, after: earlierRefusals).first else {
                    return store.confirm(request)
                }
                throw ConsulFault(
                    registers
                        ? refusal : "\(refusal); the agent keeps the change and tries again every minute")
            }.flatMapError { [self] (error: any Error) in
                guard registers else { return loop.makeFailedFuture(error) }
                return undo(request, changes, within: wait).flatMapThrowing { throw error }
            }
    }

    /// The catalog may have accepted a part of the request, so the response also waits for the reversal to reach it.
    private func undo(_ request: UInt64, _ changes: [NodeChange], within wait: TimeAmount) -> EventLoopFuture<
        Void
    > {
        sync.compareSoon()
        store.undo(request)
        onChanged(changes)
        return store.save(on: loop).recover { _ in }.and(synchronize(within: wait)).map { _ in }
    }

    private static func unsaved(_ error: any Error) -> any Error {
        ConsulFault("\(ServerFailure(error).reason); the change is in effect, but may not survive a restart")
    }

    private func synchronize(updates: [NodeChange]) -> EventLoopFuture<Void> {
        guard hasPendingChanges else { return loop.makeSucceededVoidFuture() }
        return synchronize(within: isSyncLate.load(ordering: .relaxed) ? .zero : longestWait(after: updates))
    }

    /// A client sends its next update only after the response, so a slow catalog must not use up a check's TTL.
    private func longestWait(after changes: [NodeChange]) -> TimeAmount {
        let ids: [String] = changes.flatMap { (change: NodeChange) -> [String] in
            switch change {
            case .register(_, let checks): checks.map(\.id)
            case .update(let id, _, _): [id]
            case .removeService, .removeCheck: []
            }
        }
        let shortestTTL: UInt64? = store.withLocal { local in
            ids.compactMap { local.checks[ItemKey($0)]?.value.span }.filter { $0 > 0 }.min()
        }
        guard let shortestTTL else { return Self.syncWait }
        return min(Self.syncWait, .milliseconds(Int64(min(shortestTTL / 4, 1 << 32))))
    }

    func admit(_ changes: [NodeChange], to local: LocalState) throws(ConsulFault) {
        for change in changes {
            let (service, checks): (String?, [String]) =
                switch change {
                case .register(let service, let checks): (service?.id, checks.map(\.id))
                case .removeService(let id): (id, [])
                case .removeCheck(let id), .update(let id, _, _): (nil, [id])
                }
            if settings.identity == nil, CatalogNames.areSame(service ?? "", MemberNodes.service) {
                throw ConsulFault(
                    .badRequest, "The service ID \"\(MemberNodes.service)\" is reserved on a server")
            }
            if checks.contains(where: { CatalogNames.areSame($0, RemoteAgent.check) }) {
                throw ConsulFault(.badRequest, "The check ID \"\(RemoteAgent.check)\" is reserved")
            }
        }
        try local.demandRoom(for: changes)
    }

    func onChanged(_ changes: [NodeChange]) {
        for change in changes {
            switch change {
            case .register(let service?, _): serviceWatchers.wake(ItemKey(service.id))
            case .removeService(let id): serviceWatchers.wake(ItemKey(id))
            default: break
            }
        }
    }

    /// Applies the tokens of a reloaded configuration. Stored tokens take precedence, as at the start.
    package func use(configuredTokens: [String: String]) {
        for (key, secret) in configuredTokens { tokens.set(key, to: secret) }
        restoreTokens()
        sync.compareSoon()
    }

    private func restoreTokens() {
        guard settings.persistsTokens, case .members(let stored)? = store[.tokens] else { return }
        for token in stored { if case .text(let secret) = token.value { tokens.set(token.name, to: secret) } }
    }

    /// Sets a token for `PUT /v1/agent/token/`. The result fails with a `ConsulFault`.
    package func setToken(_ key: String, to secret: String) -> EventLoopFuture<Void> {
        tokens.set(key, to: secret)
        sync.compareSoon()
        guard settings.persistsTokens else { return loop.makeSucceededVoidFuture() }
        return loop.flatSubmit { [self] in
            var stored: [JSONValue.Member] = []
            if case .members(let members)? = store[.tokens] { stored = members.filter { $0.name != key } }
            store.set(.tokens, to: .members(stored + [.init(name: key, value: .text(secret))]))
            return store.save(on: loop).flatMapErrorThrowing { throw Self.unsaved($0) }
        }
    }
}
