import ConsulWire
import Coordination
import NIOCore
import Synchronization
import TextForms

/// Runs the checks in an agent's state, ends their TTLs, and records the results. Thread-safe.
final class LocalChecks: Sendable {
    private struct State {
        var timer: RepeatedTask?
        var onChange: @Sendable ([NodeChange]) -> Void = { _ in }
        /// Of the checks that the runner has; nil if they are not those of the state.
        var version: UInt64?
    }

    private static let tick: TimeAmount = .milliseconds(200)

    private let settings: LocalAgent.Settings
    private let store: AgentStore
    private let link: any ServerLink
    private let tokens: AgentTokens
    private let loop: any EventLoop
    private let state: Mutex<State> = Mutex(State())

    init(
        _ settings: LocalAgent.Settings, _ store: AgentStore, link: any ServerLink, tokens: AgentTokens,
        on loop: any EventLoop
    ) {
        (self.settings, self.store, self.link, self.tokens) = (settings, store, link, tokens)
        self.loop = loop
    }

    /// - Parameter onChange: is called after results have changed the state.
    func start(onChange: @escaping @Sendable ([NodeChange]) -> Void) {
        let runner = CheckRunner(
            on: loop, mayRun: { [self] in mayRun($0) },
            resolve: { [self] in resolve($0, for: $1) },
            report: { [self] in record($0) })
        state.withLock { (state: inout State) in
            state.onChange = onChange
            state.timer = loop.scheduleRepeatedTask(initialDelay: .zero, delay: Self.tick) { [self] _ in
                onTick(runner)
            }
        }
    }

    func stop() { state.withLock { $0.timer.take() }?.cancel() }

    private func onTick(_ runner: CheckRunner) {
        commit { $0.expirations(at: store.now) }
        let known: UInt64? = state.withLock { $0.version }
        let current: (version: UInt64, checks: [CatalogCheck])? = store.withLocal {
            (local: inout LocalState) in
            guard local.checksVersion != known else { return nil }
            return (
                local.checksVersion, local.checks.values.lazy.map(\.value).filter(CheckSchedule.concerns)
            )
        }
        if let current {
            runner.update(current.checks)
            state.withLock { $0.version = current.version }
        }
        runner.runDue()
    }

    private func record(_ change: NodeChange) {
        guard state.withLock({ $0.timer != nil }) else { return }
        if case .removeService(let id) = change {
            settings.info(
                "deregistered service \"\(id)\", which was critical for longer than its check allows")
        }
        commit { _ in [change] }
    }

    private func commit(_ body: (inout LocalState) -> [NodeChange]) {
        var changes: [NodeChange] = []
        try? store.commit { (local: inout LocalState) in
            changes = body(&local)
            return changes.map { ($0, LocalState.Origin(source: .api)) }
        }
        if !changes.isEmpty { state.withLock { $0.onChange }(changes) }
    }

    /// The settings may have changed since a script was stored. Whoever can write to the catalog must not choose what
    /// runs on a client agent.
    private func mayRun(_ check: CatalogCheck) -> Bool {
        let source: LocalState.Origin.Source? = store.withLocal { (local: inout LocalState) in
            local.checks[ItemKey(check.id)].flatMap { $0.value.probe == check.probe ? $0.origin.source : nil }
        }
        return switch source {
        case .file: settings.scripts != .none
        case .api: settings.scripts == .all
        case .catalog: settings.scripts == .all && settings.identity == nil
        case nil: false
        }
    }

    // MARK: Alias checks

    private func resolve(_ alias: AliasProbe, for check: CatalogCheck) -> EventLoopFuture<Probe.Result> {
        let node: String = alias.node.isEmpty ? settings.node : alias.node
        guard !CatalogNames.areSame(node, settings.node) else {
            let local: LocalState = store.local
            guard alias.service.isEmpty || local.services[ItemKey(alias.service)] != nil else {
                return loop.makeSucceededFuture(alias.missing(on: node))
            }
            let own: [CatalogCheck] = local.checks.values.lazy.map(\.value).filter(\.serviceID.isEmpty)
            return loop.makeSucceededFuture(
                alias.result(of: own.sorted { $0.id < $1.id } + local.checks(ofService: alias.service)))
        }
        let token: String = tokens.registrationToken(
            for: store.withLocal { $0.checks[ItemKey(check.id)]?.origin })
        func read(_ path: String) -> EventLoopFuture<JSONValue> {
            link.send(ServerRequest(.GET, "\(path)/\(ServerRequest.escaped(node))?stale", token: token))
                .flatMapThrowing { try JSONReader.value(in: $0) }
        }
        // Without a server there is no result, and the check keeps its status.
        return read("catalog/node-services").and(read("health/node")).flatMapThrowing {
            (listing: JSONValue, health: JSONValue) in
            let ids: [String] = try RequestFields(listing).all("Services").map {
                try RequestFields($0).text("ID") ?? ""
            }
            guard alias.service.isEmpty || ids.contains(where: { CatalogNames.areSame($0, alias.service) })
            else {
                return alias.missing(on: node)
            }
            guard case .list(let checks) = health else { return alias.missing(on: node) }
            return alias.result(of: try checks.map { try RequestFields($0).check() })
        }
    }
}
