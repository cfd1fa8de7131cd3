import CommandSupport
import ConsulDialect
import NIOCore
import NIOPosix
import Synchronization

/// Gives a server or client agent the services, checks and watches in its configuration, and reloads them on request.
///
/// All work runs in order on one thread of its own, because it waits for files and for the servers. That thread starts
/// with the first job, so that it inherits the signal mask of the process.
package final class ConfigurationReloader: Sendable {
    package typealias Log = @Sendable (String) -> Void

    private struct State {
        var services: ConfiguredServices
        var agent: LocalAgent?
    }

    private let running: AgentConfiguration
    private let allowsScripts: Bool
    private let read: @Sendable () throws(UsageError) -> AgentConfiguration
    private let thread = NIOThreadPool(numberOfThreads: 1)
    /// Locked only by `thread`.
    private let state: Mutex<State>
    private let logs: Mutex<(info: Log, warning: Log)> = Mutex(({ _ in }, { _ in }))
    /// The requests that the next reload serves together.
    private let waiting: Mutex<[@Sendable (String?) -> Void]> = Mutex([])

    /// - Parameters:
    ///   - running: the configuration with which the process has started.
    ///   - read: reads the same files and flags again.
    package init(
        running: AgentConfiguration, allowsScripts: Bool,
        read: @escaping @Sendable () throws(UsageError) -> AgentConfiguration
    ) {
        self.running = running
        self.allowsScripts = allowsScripts
        self.read = read
        state = Mutex(State(services: ConfiguredServices(running, allowsScripts: allowsScripts)))
    }

    package func log(info: @escaping Log, warning: @escaping Log) { logs.withLock { $0 = (info, warning) } }

    /// Registers the configured services and checks with the agent, and removes those that are no longer configured.
    package func configure(_ agent: LocalAgent) async {
        await withCheckedContinuation { (done: CheckedContinuation<Void, Never>) in
            run { [self] state in
                state.agent = agent
                for error in state.services.errors + agent.configure(state.services.definitions).errors {
                    warn(error)
                }
                done.resume()
            }
        }
    }

    /// - Parameters:
    ///   - listener: a plain HTTP listener of this process; nil if it has none.
    ///   - header: marks a request as one of this process.
    package func startWatches(against listener: SocketAddress?, header: (name: String, value: String)) {
        // The start has validated them.
        for watch in (try? running.watches()) ?? [] {
            guard let listener else {
                return warn("cannot run the watches, because the Consul HTTP port is disabled")
            }
            let host: String =
                listener.ipAddress.flatMap { ["0.0.0.0", "::"].contains($0) ? nil : $0 } ?? "127.0.0.1"
            let address: String =
                listener.pathname.map { "unix://\($0)" }
                ?? "\(host.contains(":") ? "[\(host)]" : host):\(listener.port ?? 0)"
            watch.start(against: address, header: header, warn: warn)
        }
    }

    /// Reads the configuration again and applies it. `completion` receives the reason for a failure, or nil.
    package func reload(completion: @escaping @Sendable (String?) -> Void) {
        let isFirst: Bool = waiting.withLock { waiting in
            waiting.append(completion)
            return waiting.count == 1
        }
        guard isFirst else { return }
        run { [self] state in
            let completions: [@Sendable (String?) -> Void] = waiting.withLock { waiting in
                defer { waiting = [] }
                return waiting
            }
            let failure: String? = reload(&state)
            if let failure { warn(failure) }
            for completion in completions { completion(failure) }
        }
    }

    private func reload(_ state: inout State) -> String? {
        let configuration: AgentConfiguration
        do throws(UsageError) {
            configuration = try read()
            try configuration.validate()
            state.services = try validServices(in: configuration, agent: state.agent)
        } catch { return "cannot reload the configuration, so nothing has changed: \(error.message)" }
        let keys: [String] = configuration.keysNeedingRestart(since: running)
        if !keys.isEmpty {
            warn(
                "a reload does not apply these changed settings, which need a restart: \(keys.joined(separator: ", "))"
            )
        }
        guard let agent: LocalAgent = state.agent else {
            return "the agent is still starting, and will apply the configuration when it is ready"
        }
        agent.use(configuredTokens: configuration.tokens)
        let result: LocalAgent.Reconfiguration = agent.configure(state.services.definitions)
        try? agent.synchronize().wait()
        let problems: [String] = result.errors + agent.refusals(of: result)
        guard problems.isEmpty else {
            return "the configuration was applied only in part: \(problems.joined(separator: "; "))"
        }
        inform(
            "reloaded the configuration: \(state.services.items.count) services and checks are configured, \(result.removed) were removed"
        )
        return nil
    }

    private func validServices(in configuration: AgentConfiguration, agent: LocalAgent?) throws(UsageError)
        -> ConfiguredServices
    {
        let services = ConfiguredServices(configuration, allowsScripts: allowsScripts)
        guard services.errors.isEmpty else {
            throw UsageError(message: services.errors.joined(separator: "; "))
        }
        let items: Set<AgentDefinition.Item> = services.items
        for definition in services.definitions {
            // A service that no file has defined may have been registered through the API.
            guard let service = definition.service, !items.contains(service),
                agent?.isFromFile(service: service.id) == true
            else { continue }
            throw UsageError(
                message: "\(definition.item.label) belongs to \(service.label), which is no longer configured"
            )
        }
        return services
    }

    private func run(_ job: @escaping @Sendable (inout State) -> Void) {
        // Starting a pool that runs already has no effect.
        thread.start()
        thread.submit { [self] _ in state.withLock { job(&$0) } }
    }

    private func inform(_ message: String) { logs.withLock { $0.info }(message) }
    private func warn(_ message: String) { logs.withLock { $0.warning }(message) }
}
