import CommandSupport
import ConsulDialect
import Coordination
import Endpoints
import NIOPosix
import Runtime
import ServerConfiguration
import Synchronization

/// Keeps a member's `ChangeableSettings` current. The replicated settings and Consul's Autopilot configuration
/// override the flags. It polls the store, which also covers a store that a checkpoint or a repair has replaced.
final class SettingsMonitor: Sendable {
    private struct State {
        var stored: ClusterSettings?
        var current: ChangeableSettings
        var isSizeFileBroken: Bool = false
    }

    private let base: ChangeableSettings
    private let server: Server
    private let traffic: ClientTraffic
    private let log: Reporter
    private let state: Mutex<State>

    /// The stored settings have been handed to the server when this returns.
    init(_ base: ChangeableSettings, server: Server, traffic: ClientTraffic) {
        (self.base, self.server, self.traffic) = (base, server, traffic)
        log = Reporter(from: server.options.logThreshold, log: server.options.log)
        state = Mutex(State(current: base))
        refresh()
    }

    /// Returns when the task is cancelled.
    func run() async {
        while (try? await Task.sleep(for: .milliseconds(500))) != nil {
            try? await NIOThreadPool.singleton.runIfActive { self.refresh() }
        }
    }

    /// A store that is being rebuilt cannot be read, and the previous settings stay in force.
    private func refresh() {
        state.withLock { (state: inout State) in
            guard let stored: ClusterSettings = try? server.read({ try ClusterSettings(from: $0) }) else {
                return
            }
            if stored != state.stored { adopt(stored, &state) }
            var autopilot: AutopilotSettings = state.current.autopilot
            do { try server.read { try AutopilotConfiguration.apply(storedIn: $0, to: &autopilot) } } catch {
                return
            }
            do throws(UsageError) {
                if stored[.clusterSize] == nil { autopilot.clusterSize = try base.configuredSize() }
                state.isSizeFileBroken = false
            } catch {
                if !state.isSizeFileBroken {
                    log(.warning, LogLine("no dead voter is removed: \(error.message)" as String))
                }
                (state.isSizeFileBroken, autopilot.wantsRemoval) = (true, false)
            }
            server.options.control.autopilot = autopilot
        }
    }

    private func adopt(_ stored: ClusterSettings, _ state: inout State) {
        var next: ChangeableSettings = base
        for key in ClusterSettings.Key.allCases {
            guard let name: String = key.name else { continue }
            do throws(UsageError) {
                if let text: String = stored[key] { try next.set(key, to: text) }
                guard stored[key] != state.stored?[key] else { continue }
                let source: String =
                    stored[key] == nil ? "this member's flag or default" : "synod admin settings"
                log(.info, "taking \(name, as: "setting") from \(source, as: "source")")
            } catch {
                log(
                    .error, "cannot apply the cluster's \(name, as: "setting"): \(error.message, as: "error")"
                )
            }
        }
        if next.rateLimits != state.current.rateLimits { traffic.replaceLimits(by: next.rateLimits) }
        server.options.control.setQuotas(apis: next.apiQuotas, prefixes: next.prefixQuotas)
        (state.stored, state.current) = (stored, next)
    }
}
