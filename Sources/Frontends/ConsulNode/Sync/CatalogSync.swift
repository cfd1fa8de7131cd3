import ConsulWire
import Coordination
import NIOCore
import Synchronization

/// Brings the catalog in line with an agent's state (anti-entropy). Thread-safe.
///
/// A change is sent at once. The agent compares its whole node with the catalog at its start, after a failure, when
/// something else has changed the node, and about once a minute.
final class CatalogSync: Sendable {
    private enum Item: Hashable {
        case service(ItemKey)
        case check(ItemKey)
    }

    private struct State {
        var canWrite: Bool = false
        /// The node's index in the catalog after the last comparison or write of this agent.
        var index: Int64?
        var observedIndex: Int64?
        var nextComparison: NIODeadline = .distantPast
        var refusals: [Item: (text: String, number: UInt64)] = [:]
        var refusalCount: UInt64 = 0
        var interruption: String?
        var latest: Task<Void, Never>?
        /// Whether `latest` has yet to look at the state.
        var isQueued: Bool = false
    }

    private static let concurrentSteps: Int = 16
    private static let comparisonSeconds: ClosedRange<Int64> = 45...60

    private let store: AgentStore
    private let link: any ServerLink
    private let tokens: AgentTokens
    private let settings: LocalAgent.Settings
    private let state: Mutex<State> = Mutex(State())

    init(_ store: AgentStore, link: any ServerLink, tokens: AgentTokens, _ settings: LocalAgent.Settings) {
        (self.store, self.link, self.tokens, self.settings) = (store, link, tokens, settings)
    }

    var canWrite: Bool { state.withLock { $0.canWrite } }

    /// Starts a pass if one is due. The calls of this method also retry what has failed.
    ///
    /// - Parameter index: of the node in the catalog; nil if the catalog does not have the node yet.
    func observe(canWrite: Bool, index: Int64?) {
        let isDue: Bool = state.withLock { (state: inout State) in
            // An index that is still moving may come from this agent's own writes.
            let isForeign: Bool = index != state.index && index == state.observedIndex
            if canWrite != state.canWrite || isForeign { state.nextComparison = .distantPast }
            (state.canWrite, state.observedIndex) = (canWrite, index)
            return index != nil && state.nextComparison <= .now()
        }
        if canWrite, isDue || store.withLocal(\.hasPending) { startPass() }
    }

    func compareSoon() { state.withLock { $0.nextComparison = .distantPast } }

    /// Returns a pass that sees all changes up to now. Passes run one at a time.
    @discardableResult func startPass() -> Task<Void, Never> {
        state.withLock { (state: inout State) in
            if state.isQueued, let queued = state.latest { return queued }
            let task: Task<Void, Never> = Task { [previous = state.latest] in
                await previous?.value
                await pass()
            }
            (state.latest, state.isQueued) = (task, true)
            return task
        }
    }

    var refusalCount: UInt64 { state.withLock { $0.refusalCount } }

    /// Why the servers have refused the latest attempts to write these items.
    ///
    /// - Parameter count: an earlier `refusalCount`. The refusals up to then are left out.
    func refusals(of changes: [NodeChange], after count: UInt64 = 0) -> [String] {
        let items: [Item] = changes.flatMap(Self.items)
        return state.withLock { (state: inout State) in
            Set(items.compactMap { state.refusals[$0] }.filter { $0.number > count }.map(\.text)).sorted()
        }
    }

    private static func items(of change: NodeChange) -> [Item] {
        switch change {
        case .register(let service, let checks):
            (service.map { [.service(ItemKey($0.id))] } ?? []) + checks.map { .check(ItemKey($0.id)) }
        case .removeService(let id): [.service(ItemKey(id))]
        case .removeCheck(let id), .update(let id, _, _): [.check(ItemKey(id))]
        }
    }

    // MARK: A pass

    private func pass() async {
        let (canWrite, compares): (Bool, Bool) = state.withLock { (state: inout State) in
            state.isQueued = false
            return (state.canWrite, state.nextComparison <= .now())
        }
        guard canWrite else { return }
        var failure: String?
        do {
            if compares { try await compare() }
            try await sendPending()
        } catch { failure = ServerFailure(error).reason }
        let previous: String? = state.withLock { [failure] (state: inout State) in
            // A request without a response may still take effect.
            if failure != nil { state.nextComparison = .distantPast }
            defer { state.interruption = failure }
            return state.interruption
        }
        guard failure != previous, self.canWrite else { return }
        if let failure {
            settings.warn("cannot write this node's services and checks to the catalog; retrying: \(failure)")
        } else {
            settings.info("the catalog has this node's services and checks again")
        }
    }

    private func compare() async throws {
        let body: [UInt8] = try await link.send(ServerRequest(.GET, AgentProtocolRoute.contents.path)).get()
        let catalog = try CatalogNodeState(RequestFields(body: body))
        if store[.adopts] != .flag(false) {
            try store.commit { $0.adoption(of: catalog) }
            store.set(.adopts, to: .flag(false))
        }
        try store.commit { $0.compare(with: catalog) }
        let local: LocalState = store.local
        state.withLock { (state: inout State) in
            // A refusal no longer concerns an item that agrees with the catalog, such as one that was undone.
            state.refusals = state.refusals.filter {
                switch $0.key {
                case .service(let key): local.pendingServices[key] != nil
                case .check(let key): local.pendingChecks[key] != nil
                }
            }
            state.index = catalog.index
            state.nextComparison = .now() + .seconds(.random(in: Self.comparisonSeconds))
        }
    }

    private func send(_ step: SyncStep, token: String) async throws {
        var change: NodeChange = step.change
        if case .register(let service, let checks) = change {
            change = .register(service, checks.map(\.catalogForm))
        }
        let request = ServerRequest(
            .PUT, AgentProtocolRoute.change.path, token: token, body: change.json)
        let index: Int64? = try RequestFields(body: try await link.send(request).get()).number("Index")
        state.withLock { $0.index = max($0.index ?? 0, index ?? 0) }
    }

    /// Throws if the servers are unavailable. What has not been sent is then pending again.
    private func sendPending() async throws {
        var failure: ServerFailure?
        for phase: [SyncStep] in store.withLocal({ $0.takeSteps() }) {
            var rest: ArraySlice<SyncStep> = phase[...]
            await withTaskGroup(of: ServerFailure?.self) { group in
                var running: Int = 0
                while failure == nil, let step: SyncStep = rest.popFirst() {
                    group.addTask { await self.attempt(step) }
                    running += 1
                    if running >= Self.concurrentSteps { failure = await group.next() ?? nil }
                }
                for await other: ServerFailure? in group { failure = failure ?? other }
            }
            store.withLocal { (local: inout LocalState) in for step in rest { local.putBack(step) } }
        }
        if let failure { throw failure }
    }

    /// Returns a failure that may pass. A refusal is logged, and the next comparison tries again.
    private func attempt(_ step: SyncStep) async -> ServerFailure? {
        let service: Item = .service(ItemKey(step.serviceID))
        // The catalog still has the former definition of a refused service, which keeps its checks.
        if case .removeCheck = step.change, state.withLock({ $0.refusals[service] }) != nil { return nil }
        var failure: ServerFailure?
        do { try await send(step, token: tokens.registrationToken(for: step.origin)) } catch {
            failure = ServerFailure(error)
        }
        let refusal: String? = failure.flatMap { $0.isTransient ? nil : "cannot \(step.label): \($0.reason)" }
        let items: [Item] = Self.items(of: step.change)
        let isNew: Bool = state.withLock { (state: inout State) in
            let previous: String? = items.first.flatMap { state.refusals[$0]?.text }
            if previous != nil, refusal == nil { state.nextComparison = .distantPast }
            if refusal != nil { state.refusalCount += 1 }
            let number: UInt64 = state.refusalCount
            for item in items { state.refusals[item] = refusal.map { ($0, number) } }
            return previous != refusal
        }
        if let refusal, isNew {
            settings.warn(
                "\(refusal); unless a client is told that its registration has failed, the agent tries again every minute"
            )
        }
        guard let failure, failure.isTransient else { return nil }
        store.withLocal { $0.putBack(step) }
        return failure
    }
}
