import CLinux
import CommandSupport
import Glibc
import Lifecycle
import NIOCore
import NIOPosix
import Runtime
import ServerConfiguration

/// One server in this process, from its start to its exit. `Lifecycle` decides, and this type carries that out.
struct ServerProcess: Sendable {
    /// What ends a wait.
    enum Interruption: Error, Equatable {
        case signal(Int32)
        case exit(ExitReason)
    }

    /// The server sends it to wake the main thread when it has an `ExitReason`. SIGUSR1 is the backtracer's.
    static let exitSignal: Int32 = SIGUSR2

    let settings: ServeSettings
    let personality: Personality
    let log: Reporter
    /// What `log` writes to.
    let output: Log

    /// The exit code: 0 after SIGTERM or SIGINT, 1 when the server could not start or not go on.
    func run() -> Int32 {
        let start: ContinuousClock.Instant = .now
        let parts: ProcessParts
        var options: ServerOptions
        let listeners: ProcessListeners
        do {
            parts = try makeParts()
            options = try makeOptions(parts)
            listeners = try listen(parts)
        } catch {
            log(.fatal, LogLine((error as? UsageError)?.message ?? "\(error)"))
            return 1
        }
        let server: Server
        do {
            try findCluster(&options, parts, listeners.doors)
            server = try startServer(options, parts)
        } catch {
            try? parts.wait { await listeners.doors.close() }
            guard case Interruption.signal(let signal) = error else {
                log(.fatal, "cannot start: \(error, as: "error")")
                return 1
            }
            log(.info, "stopping on signal \(signal, as: "signal")")
            return 0
        }
        var running = RunningServer(server, of: self, parts, listeners)
        let interruption: Interruption = running.serve()
        switch running.stop(after: interruption) {
        case .exit(let code): return code
        case .restart: return restart(startedAt: start, parts.signals)
        case .rejoin: return rejoin(startedAt: start, parts.signals)
        }
    }
}
