import Glibc
import Synchronization

// The queues of a process: how they are opened, where they report, and their flush at exit.
extension OutputQueue {
    /// How long blocked outputs can delay the exit of the process, all together.
    package static let exitWaitSeconds: Int = 2

    package static let standardOutput = OutputQueue(LineWriter(descriptor: STDOUT_FILENO, name: "stdout"))
    package static let standardError = OutputQueue(LineWriter(descriptor: STDERR_FILENO, name: "stderr"))

    private static let registered: Mutex<[OutputQueue]> = Mutex([])
    private static let reporter: Mutex<(@Sendable (String) -> Void)?> = Mutex(nil)

    /// Returns the queue for `stdout`, `stderr` or a path. A file is created if necessary, and appended to.
    ///
    /// - Parameters:
    ///   - mode: the permissions of a new file, before the umask.
    ///   - removesPartialWrites: truncates a file after a failed write, so that a full disk leaves no half line. The
    ///     file must have no other writer.
    package static func open(_ name: String, mode: mode_t, removesPartialWrites: Bool = false)
        throws(FileFailure) -> OutputQueue
    {
        if name == "stdout" { return standardOutput }
        if name == "stderr" { return standardError }
        switch try FileTarget(name) {
        case .descriptor(STDOUT_FILENO): return standardOutput
        case .descriptor(STDERR_FILENO): return standardError
        case .descriptor(let inherited):
            let descriptor: Int32 = fcntl(inherited, F_DUPFD_CLOEXEC, 3)
            guard descriptor >= 0 else { throw FileFailure("open", name) }
            return OutputQueue(LineWriter(descriptor: descriptor, name: name))
        case .regular, .special:
            return OutputQueue(
                try LineWriter(path: name, mode: mode, removesPartialWrites: removesPartialWrites))
        }
    }

    package static var all: [OutputQueue] { registered.withLock { $0 } }

    /// Sets what receives the warnings about failed writes and dropped lines. By default they go to standard error.
    package static func sendWarnings(to log: @escaping @Sendable (String) -> Void) {
        reporter.withLock { $0 = log }
    }

    /// Writes what is queued, unless an output is blocked. It runs at exit; call it before `exec`.
    package static func flushAll() {
        let deadline: ContinuousClock.Instant = .now + .seconds(exitWaitSeconds)
        // The first round can add a report of dropped lines to any queue.
        for queue: OutputQueue in all + all { queue.flush(until: deadline) }
    }

    static func register(_ queue: OutputQueue) {
        registered.withLock { (queues: inout [OutputQueue]) in
            if queues.isEmpty { atexit { OutputQueue.flushAll() } }
            queues.append(queue)
        }
    }

    static func report(_ warning: String) {
        if let log = reporter.withLock({ $0 }) { return log(warning) }
        standardError.add(Array("synod: \(warning)\n".utf8))
    }
}
