import Glibc

/// Starts a job, and kills it if this process dies, for example by SIGKILL, or is frozen until the lock expires. The job
/// would otherwise run beside that of the next holder.
///
/// The watchdog is a second instance of this program in a process group of its own. It is the job's parent and a child
/// subreaper, so every process of the job stays its descendant, and it exits when none is left.
///
/// It receives the words of the command, and then deadlines as nanoseconds of CLOCK_BOOTTIME. It sends the command's
/// process ID or an error message, and then each status that waitpid(2) reports for the command.
package struct JobWatchdog {
    /// The start of the watchdog's command line.
    package static let command: [String] = ["/proc/self/exe", "lock-watchdog"]

    private static let pollMilliseconds: Int = 25

    let process: ChildProcess
    private var channel: WatchdogChannel

    // MARK: In the lock command

    /// The job inherits the watchdog's environment and standard input.
    init(for job: LockedJob) throws(UsageError) {
        let failure: String = "Error starting handler: cannot start the watchdog"
        var ends: [Int32] = [-1, -1]
        guard socketpair(AF_UNIX, Int32(SOCK_SEQPACKET.rawValue), 0, &ends) == 0 else {
            throw UsageError(message: "\(failure): \(String(cString: strerror(errno)))")
        }
        channel = WatchdogChannel(descriptor: ends[0])
        defer { Glibc.close(ends[1]) }
        let arguments: [String] = ["\(getpid())", "\(ends[1])", "\(job.words.count)", "\(job.usesShell)"]
        do throws(UsageError) {
            process = try ChildProcess(
                Self.command + arguments, usesShell: false, adding: job.variables, input: job.input,
                leadsGroup: true)
        } catch {
            Glibc.close(ends[0])
            throw UsageError(message: "\(failure) from \(Self.command[0]); check that /proc is mounted")
        }
    }

    /// Returns the job's process group. The words are not arguments of the watchdog, so that `pkill -f COMMAND` spares it.
    mutating func start(_ words: [String], until deadline: ContinuousClock.Instant) throws(UsageError)
        -> ProcessGroup
    {
        let isSent: Bool = (words + [Self.text(of: deadline)]).allSatisfy { channel.send($0, waits: true) }
        let response: String? = isSent ? channel.receive(waits: true) : nil
        guard let leader: pid_t = response.flatMap({ pid_t($0) }) else {
            throw UsageError(message: response ?? "Error starting handler: the watchdog has failed")
        }
        return ProcessGroup(id: leader)
    }

    func setDeadline(_ deadline: ContinuousClock.Instant) { channel.send(Self.text(of: deadline)) }

    /// The statuses of the command since the last call.
    mutating func takeStatuses() -> [Int32] {
        var statuses: [Int32] = []
        while let status: Int32 = channel.receive().flatMap({ Int32($0) }) { statuses.append(status) }
        return statuses
    }

    /// The watchdog then kills what is left of the job.
    func close() { Glibc.close(channel.descriptor) }

    private static func text(of deadline: ContinuousClock.Instant) -> String {
        // The clocks are read in this order so that a pause between them cannot postpone the deadline.
        let now = Self.now
        return "\(now + Int64((deadline - ContinuousClock.now) / Duration.nanoseconds(1)))"
    }

    // MARK: In the watchdog

    /// The main function of the watchdog process. Takes the arguments after `command`; returns the exit code.
    package static func run(_ arguments: [String]) -> Int32 {
        guard arguments.count == 4, let holder = pid_t(arguments[0]), let descriptor = Int32(arguments[1]),
            let wordCount = UInt32(arguments[2]), wordCount > 0, let usesShell = Bool(arguments[3])
        else { return 2 }
        // The job would inherit signals that are ignored instead of blocked.
        let signals = Signals([SIGHUP, SIGINT, SIGQUIT, SIGTERM, SIGCHLD])
        var channel = WatchdogChannel(descriptor: descriptor)
        let words: [String] = (0..<wordCount).compactMap { _ in channel.receive(waits: true) }
        guard var deadline: Int64 = channel.receive(waits: true).flatMap({ Int64($0) }) else { return 2 }
        // The lock command has already warned if this fails.
        _ = JobProcesses.adoptOrphans()
        let leader: ChildProcess
        do throws(UsageError) {
            leader = try ChildProcess(words, usesShell: usesShell, adding: [], input: 0, leadsGroup: true)
        } catch {
            channel.send(error.message)
            return 1
        }
        channel.send("\(leader.id)")
        let job = JobProcesses(group: ProcessGroup(id: leader.id), holder: getpid(), unrelated: [])
        func tellHolder(_ signal: Int32) { if getppid() == holder { kill(holder, signal) } }
        var hasKilled: Bool = false
        while true {
            var status: Int32 = 0
            let child: pid_t = waitpid(-1, &status, WNOHANG | WUNTRACED)
            guard child >= 0 else { return 0 }
            if child == leader.id {
                channel.send("\(status)")
                tellHolder(SIGCHLD)
            }
            while let next: Int64 = channel.receive().flatMap({ Int64($0) }) { deadline = next }
            if !hasKilled, channel.isClosed || now >= deadline {
                job.killAll()
                hasKilled = true
            }
            guard child == 0 else { continue }
            // A job that signals its parent means the lock command.
            if signals.wait(milliseconds: pollMilliseconds) == SIGTERM { tellHolder(SIGTERM) }
        }
    }

    private static var now: Int64 {
        var time = timespec()
        clock_gettime(CLOCK_BOOTTIME, &time)
        return Int64(time.tv_sec) * 1_000_000_000 + Int64(time.tv_nsec)
    }
}
