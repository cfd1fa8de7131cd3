import CLinux
import Glibc

/// Kills a job if this process dies, for example by SIGKILL, or is frozen until the lock expires. The job
/// would otherwise run beside that of the next holder.
///
/// The watchdog is a second instance of this program in a process group of its own. It reads deadlines from a
/// pipe, as nanoseconds of CLOCK_BOOTTIME, and acts when the latest one passes or the pipe is closed.
package struct JobWatchdog {
    /// The start of the watchdog's command line.
    package static let command: [String] = ["/proc/self/exe", "lock-watchdog"]

    package let process: ChildProcess
    /// The read end stays open here too, so that writing never raises SIGPIPE.
    private let pipe: [Int32]

    /// Returns nil if the watchdog cannot be started.
    init?(for job: JobProcesses) {
        var ends: [Int32] = [-1, -1]
        guard linux_pipe(&ends) == 0 else { return nil }
        _ = fcntl(ends[1], F_SETFL, O_NONBLOCK)
        let words = Self.command + ["\(getpid())", "\(job.group.id)"] + job.unrelated.sorted()
        guard
            let process = try? ChildProcess(
                words, usesShell: false, adding: [], input: ends[0], leadsGroup: true)
        else {
            for end in ends { close(end) }
            return nil
        }
        self.process = process
        pipe = ends
    }

    func setDeadline(_ deadline: ContinuousClock.Instant) {
        // The clocks are read in this order so that a pause between them cannot postpone the deadline.
        let now = Self.now
        var time = now + Int64((deadline - ContinuousClock.now) / Duration.nanoseconds(1))
        _ = write(pipe[1], &time, MemoryLayout<Int64>.size)
    }

    /// - Parameter isReaped: whether the watchdog has exited and its ID may belong to another process.
    package func cancel(isReaped: Bool) {
        if !isReaped {
            kill(process.id, SIGKILL)
            _ = process.end(isAwaited: true)
        }
        for end in pipe { close(end) }
    }

    /// The main function of the watchdog process. Takes the arguments after `command`; returns the exit code.
    package static func run(_ arguments: [String]) -> Int32 {
        guard arguments.count >= 2, let holder = pid_t(arguments[0]), let group = pid_t(arguments[1]),
            group > 1
        else { return 2 }
        for number in [SIGHUP, SIGINT, SIGTERM] { signal(number, SIG_IGN) }
        var deadline = Int64.max
        while true {
            var input = pollfd(fd: 0, events: Int16(POLLIN), revents: 0)
            // The timeout of poll(2) does not advance while the machine is suspended, so it is kept short.
            let milliseconds = max(0, min(250, (deadline - now) / 1_000_000 + 1))
            if poll(&input, 1, Int32(milliseconds)) > 0 {
                if read(0, &deadline, MemoryLayout<Int64>.size) <= 0 { break }
            } else if now >= deadline {
                break
            }
        }
        JobProcesses(
            group: ProcessGroup(id: group), holder: getppid() == holder ? holder : nil,
            unrelated: Set(arguments.dropFirst(2)), watchdog: getpid()
        ).killAll()
        return 0
    }

    private static var now: Int64 {
        var time = timespec()
        clock_gettime(CLOCK_BOOTTIME, &time)
        return Int64(time.tv_sec) * 1_000_000_000 + Int64(time.tv_nsec)
    }
}
