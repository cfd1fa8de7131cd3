import CommandSupport
import FileAccess
import Glibc
import Runtime

/// The log of a server: each line goes to the queue of every output, so that a blocked output stalls nobody.
struct Log: Sendable {
    let form: LogForm
    /// They hear every line as well.
    var frontends: [any Frontend] = []
    private var queues: [OutputQueue] = []

    /// - Parameter outputs: as `--log-outputs` names them: `default`, `stderr`, `stdout`, or the path of a file,
    ///   which is made when it is not there and only ever appended to, so that it can be cut from outside.
    init(_ outputs: [String], form: LogForm) throws(UsageError) {
        self.form = form
        for output in outputs {
            let name: String = ["default", "systemd/journal"].contains(output) ? "stderr" : output
            do {
                let queue: OutputQueue = try .open(name, mode: 0o644)
                if !queues.contains(where: { $0 === queue }) { queues.append(queue) }
            } catch {
                throw UsageError(message: "--log-outputs: cannot write to \(output): \(error.reason)")
            }
        }
    }

    /// Continues each log file under its path, for tools that rotate logs by renaming them.
    func reopenFiles() { for queue in queues { queue.reopen() } }

    /// Waits until the earlier lines are written, but not long for an output that is blocked.
    func flush() {
        let deadline: ContinuousClock.Instant = .now + .seconds(2)
        for queue: OutputQueue in queues { queue.flush(until: deadline) }
    }

    static var now: timespec {
        var now = timespec()
        clock_gettime(CLOCK_REALTIME, &now)
        return now
    }

    @Sendable func write(_ record: LogRecord) {
        for frontend in frontends { frontend.onLogged(record) }
        let line = Array((form.line(record, at: Self.now) + "\n").utf8)
        let isUrgent: Bool = record.level == .fatal || record.level == .error
        OutputQueue.add(line, to: queues, isUrgent: isUrgent)
    }
}
