import Coordination
import Glibc
import Lifecycle
import Synchronization

/// What a running server and its process share. The replica thread takes changes over at its next beat. Any thread.
package final class MemberControl: Sendable {
    struct Quotas: Sendable {
        let apis: [SpaceID: Int]
        let prefixes: [PrefixQuota]
    }

    struct State {
        var autopilot = AutopilotSettings()
        var newQuotas: Quotas?
        var hasQuotas: Bool = false
        var areQuotasPending: Bool = false
        var isRecovering: Bool = false
        var logPosition: LogPosition?
        var exitReason: ExitReason?
        var exitSignal: Int32?
    }

    let state = Mutex(State())

    package var autopilot: AutopilotSettings {
        get { state.withLock { $0.autopilot } }
        set { state.withLock { $0.autopilot = newValue } }
    }

    /// Nil while the member knows a leader.
    package var logPosition: LogPosition? { state.withLock { $0.logPosition } }

    /// The first reason for which the server must stop. `Server.stop` has yet to be called.
    package var exitReason: ExitReason? { state.withLock { $0.exitReason } }

    /// The process gets this signal when `exitReason` is set.
    package func signalExit(with signal: Int32) { state.withLock { $0.exitSignal = signal } }

    func requestExit(_ reason: ExitReason) {
        state.withLock { (state: inout State) in
            guard state.exitReason == nil else { return }
            state.exitReason = reason
            if let signal: Int32 = state.exitSignal { kill(getpid(), signal) }
        }
    }

    package func setQuotas(apis: [SpaceID: Int], prefixes: [PrefixQuota]) {
        state.withLock {
            $0.newQuotas = Quotas(apis: apis, prefixes: prefixes)
            $0.hasQuotas = !prefixes.isEmpty || apis.values.contains { $0 > 0 }
            $0.areQuotasPending = true
        }
    }

    /// Whether there is a quota that does not count all stored data yet.
    package var awaitsUsage: Bool { state.withLock { $0.hasQuotas && $0.areQuotasPending } }
}
