import CommandSupport
import Glibc
import Runtime

/// The log of a server: each line goes to every output with one write, so that lines of several threads never mix.
struct Log: Sendable {
    var form = LogForm.console
    /// They hear every line as well.
    var frontends: [any Frontend] = []
    private var descriptors: [Int32] = [2]
    private var files: [(path: String, descriptor: Int32)] = []

    init() {}

    /// - Parameter outputs: as `--log-outputs` names them: `default`, `stderr`, `stdout`, or the path of a file,
    ///   which is made when it is not there and only ever appended to, so that it can be cut from outside.
    init(_ outputs: [String], form: LogForm) throws(UsageError) {
        self.form = form
        descriptors = []
        for output in outputs {
            let descriptor: Int32
            switch output {
            case "default", "stderr", "systemd/journal": descriptor = 2
            case "stdout": descriptor = 1
            default:
                descriptor = Self.openFile(output)
                guard descriptor >= 0 else {
                    throw UsageError(
                        message:
                            "--log-outputs: cannot write to \(output): \(String(cString: strerror(errno)))")
                }
                files.append((output, descriptor))
            }
            if !descriptors.contains(descriptor) { descriptors.append(descriptor) }
        }
    }

    private static func openFile(_ path: String) -> Int32 {
        open(path, O_WRONLY | O_APPEND | O_CREAT | O_CLOEXEC, 0o644)
    }

    /// Continues each log file under its path, for tools that rotate logs by renaming them. Returns a message
    /// for each file that could not be opened; its lines still go to the old file.
    func reopenFiles() -> [String] {
        files.compactMap { path, descriptor in
            let reopened = Self.openFile(path)
            guard reopened >= 0 else {
                return "cannot reopen the log file \(path): \(String(cString: strerror(errno)))"
            }
            dup2(reopened, descriptor)
            _ = fcntl(descriptor, F_SETFD, FD_CLOEXEC)
            close(reopened)
            return nil
        }
    }

    static var now: timespec {
        var now = timespec()
        clock_gettime(CLOCK_REALTIME, &now)
        return now
    }

    @Sendable func write(_ record: LogRecord) {
        for frontend in frontends { frontend.onLogged(record) }
        let line = form.line(record, at: Self.now) + "\n"
        for descriptor in descriptors { writeAll(line, to: descriptor) }
    }
}
