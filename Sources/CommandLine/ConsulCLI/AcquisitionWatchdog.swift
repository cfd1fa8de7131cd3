import CommandSupport
import Glibc
import NIOCore
import NIOPosix
import Synchronization

/// Ends `consul lock` if a frozen server keeps it from noticing its timeout or a signal while it waits for the lock.
/// The session that it leaves behind expires by itself.
final class AcquisitionWatchdog: Sendable {
    /// Longer than one blocking query, so that a command whose server responds ends in order.
    private static let grace: Duration = .seconds(7)

    private let state: Mutex<(isArmed: Bool, deadline: ContinuousClock.Instant?)>

    /// - Parameter timeout: nil to wait until a signal arrives.
    init(timeout: Duration?, message: String) {
        state = Mutex((true, timeout.map { .now + $0 + Self.grace }))
        let interval: TimeAmount = .milliseconds(250)
        MultiThreadedEventLoopGroup.singleton.next().scheduleRepeatedTask(
            initialDelay: interval, delay: interval
        ) {
            (task: RepeatedTask) in
            self.state.withLock { state in
                guard state.isArmed else { return task.cancel() }
                if Self.isTerminationPending {
                    state.deadline = min(state.deadline ?? .now + Self.grace, .now + Self.grace)
                }
                guard let deadline: ContinuousClock.Instant = state.deadline, deadline < .now else { return }
                writeAll("\(message): the server does not respond\n", to: 2)
                _exit(1)
            }
        }
    }

    /// Call this before the job starts.
    func disarm() { state.withLock { $0.isArmed = false } }

    /// The command blocks these signals, and takes them only between its requests.
    private static var isTerminationPending: Bool {
        var pending: sigset_t = sigset_t()
        sigpending(&pending)
        return [SIGTERM, SIGINT, SIGHUP, SIGQUIT].contains { sigismember(&pending, $0) == 1 }
    }
}
