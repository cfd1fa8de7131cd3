import CommandSupport
import ConsulDialect
import NIOCore
import NIOPosix
import Synchronization

/// Registers the services and checks in the configuration of a server or client agent, and reloads them on request.
///
/// All work runs in order on one thread of its own, because it waits for files and for HTTP responses. That thread
/// starts with the first job, so that it inherits the signal mask of the process.
package final class ConfigurationReloader: Sendable {
    package typealias Log = @Sendable (String) -> Void

    private struct State {
        var services: ConfiguredServices
        var sync: RegistrationSync
        var hasStarted: Bool = false
        /// Nil if the process has no plain HTTP listener.
        var api: LocalAgentAPI?
        var isRetryScheduled: Bool = false
        /// Why the last attempt was incomplete; nil if it was complete.
        var interruption: String?
    }

    private static let retryDelay: TimeAmount = .seconds(1)

    private let running: AgentConfiguration
    private let allowsScripts: Bool
    private let read: @Sendable () throws(UsageError) -> AgentConfiguration
    private let thread: NIOThreadPool = NIOThreadPool(numberOfThreads: 1)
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
        state = Mutex(
            State(
                services: ConfiguredServices(running, allowsScripts: allowsScripts),
                sync: RegistrationSync(RegistrationRecord(directory: running.nonEmptyText("data_dir")))))
    }

    package func log(info: @escaping Log, warning: @escaping Log) { logs.withLock { $0 = (info, warning) } }

    /// Registers the configured services and checks, and removes those that are no longer configured. Call it when
    /// the API is ready, and again whenever the node may have been removed from the catalog.
    ///
    /// - Parameter completion: is called after the first attempt. If the cluster is unavailable, more follow.
    package func register(through api: LocalAgentAPI?, completion: @escaping @Sendable () -> Void) {
        run { [self] state in
            if !state.hasStarted {
                do throws(UsageError) { try state.sync.record.load() } catch {
                    warn(
                        "\(error.message); services and checks that are no longer configured stay registered")
                }
                // The start has validated them.
                for watch in (try? running.watches()) ?? [] {
                    api?.start(watch, warn: warn)
                        ?? warn("cannot run a watch, because the Consul HTTP port is disabled")
                }
                for error in state.services.errors {
                    warn("cannot register from the configuration: \(error)")
                }
            }
            (state.hasStarted, state.api) = (true, api)
            _ = synchronize(&state)
            completion()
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
            for completion in completions { completion(failure) }
        }
    }

    private func reload(_ state: inout State) -> String? {
        let configuration: AgentConfiguration
        do throws(UsageError) {
            configuration = try read()
            try configuration.validate()
            state.services = try validServices(in: configuration, record: state.sync.record)
        } catch {
            let failure: String = "cannot reload the configuration, so nothing has changed: \(error.message)"
            warn(failure)
            return failure
        }
        let keys: [String] = configuration.keysNeedingRestart(since: running)
        if !keys.isEmpty {
            warn(
                "a reload does not apply these changed settings, which need a restart: \(keys.joined(separator: ", "))"
            )
        }
        guard state.hasStarted else {
            let failure: String =
                "the agent is still starting, and will apply the configuration when it is ready"
            warn(failure)
            return failure
        }
        let outcome: RegistrationSync.Outcome = synchronize(&state)
        if let reason = outcome.interruption {
            return "the configuration is valid, and will be applied when the cluster is available: \(reason)"
        }
        guard outcome.refusals.isEmpty else {
            return "the configuration was applied only in part: \(outcome.refusals.joined(separator: "; "))"
        }
        inform(
            "reloaded the configuration: \(state.services.items.count) services and checks are configured, "
                + "\(outcome.removed) were removed")
        return nil
    }

    private func validServices(in configuration: AgentConfiguration, record: RegistrationRecord)
        throws(UsageError) -> ConfiguredServices
    {
        let services: ConfiguredServices = ConfiguredServices(configuration, allowsScripts: allowsScripts)
        guard services.errors.isEmpty else {
            throw UsageError(message: services.errors.joined(separator: "; "))
        }
        let items: Set<AgentDefinition.Item> = services.items
        for definition in services.definitions {
            // A service that no file has ever defined may have been registered through the API.
            guard let service = definition.service, !items.contains(service), record.items[service] != nil
            else {
                continue
            }
            throw UsageError(
                message: "\(definition.item.label) belongs to \(service.label), which is no longer configured"
            )
        }
        return services
    }

    /// Logs what fails, and schedules another attempt if the cluster is unavailable.
    private func synchronize(_ state: inout State) -> RegistrationSync.Outcome {
        var outcome: RegistrationSync.Outcome = RegistrationSync.Outcome()
        if let api = state.api {
            outcome = state.sync.apply(state.services, through: api, warn: warn)
        } else if !state.services.definitions.isEmpty || !state.sync.record.items.isEmpty {
            outcome.refusals = [
                "cannot register the services and checks from the configuration, because the Consul HTTP port "
                    + "is disabled"
            ]
        }
        if let reason = outcome.interruption {
            if reason != state.interruption {
                warn("cannot register the services and checks from the configuration; retrying: \(reason)")
            }
            scheduleRetry(&state)
        } else {
            for refusal in outcome.refusals { warn(refusal) }
            if state.interruption != nil {
                inform("the cluster is available, and the configuration is applied")
            }
        }
        state.interruption = outcome.interruption
        return outcome
    }

    private func scheduleRetry(_ state: inout State) {
        guard !state.isRetryScheduled else { return }
        state.isRetryScheduled = true
        MultiThreadedEventLoopGroup.singleton.next().scheduleTask(in: Self.retryDelay) { [self] in
            run { [self] state in
                state.isRetryScheduled = false
                if state.interruption != nil { _ = synchronize(&state) }
            }
        }
    }

    private func run(_ job: @escaping @Sendable (inout State) -> Void) {
        // Starting a pool that runs already has no effect.
        thread.start()
        thread.submit { [self] _ in state.withLock { job(&$0) } }
    }

    private func inform(_ message: String) { logs.withLock { $0.info }(message) }
    private func warn(_ message: String) { logs.withLock { $0.warning }(message) }
}
