import FileAccess
import Glibc

/// Runs a command under a lock, for `synod chubby lock` and `synod consul lock`.
///
/// The command leads a process group of its own, and `run` returns only when none of its descendants is
/// left, in that group or outside it. They all get SIGTERM, and SIGKILL after the grace period, when
/// - this process receives SIGTERM, SIGINT, SIGHUP or SIGQUIT,
/// - the lock is lost, or would expire because it cannot be renewed, or
/// - the command exits and leaves other processes behind.
///
/// SIGKILL never comes later than the lock's expiry, whatever the grace period is.
package struct LockedJob {
    /// Why the job was told to stop before its command exited.
    package enum Interruption: Equatable {
        case signal(Int32)
        case lockLost
        /// No server has confirmed a renewal in time.
        case lockExpiring
    }

    package struct Outcome {
        /// The command's status from waitpid(2).
        package let status: Int32
        package let interruption: Interruption?

        /// The exit code as a shell reports it.
        package var exitCode: Int32 { status & 0x7F == 0 ? (status >> 8) & 0xFF : 128 + (status & 0x7F) }
    }

    package static let defaultGraceSeconds: UInt16 = 5

    /// Bounds how late a deadline, or the exit of a process that is not a child, is noticed.
    private static let pollMilliseconds: Int = 25

    package let words: [String]
    package let usesShell: Bool
    package let variables: [(String, String)]
    /// The descriptor that becomes the job's standard input.
    package let input: Int32
    /// The time between SIGTERM and SIGKILL.
    package let grace: Duration

    package init(
        words: [String], usesShell: Bool, variables: [(String, String)], input: Int32, grace: Duration
    ) {
        self.words = words
        self.usesShell = usesShell
        self.variables = variables
        self.input = input
        self.grace = grace
    }

    /// Blocks the signals that `run` handles. Call it before the first thread starts.
    package static func blockSignals() -> Signals {
        // An inherited SIG_IGN would discard the command's exit status.
        signal(SIGCHLD, SIG_DFL)
        return Signals(
            [SIGTERM, SIGINT, SIGQUIT, SIGCHLD, SIGTSTP, SIGTTOU] + (Signals.ignoresHangup ? [] : [SIGHUP]))
    }

    /// Waits while no job runs, and returns the signal if one asks this process to exit. SIGCHLD ends the
    /// wait early.
    package static func terminationSignal(from signals: Signals, milliseconds: Int) -> Int32? {
        guard let signal = signals.wait(milliseconds: milliseconds) else { return nil }
        if signal == SIGTSTP { raise(SIGSTOP) }
        return isTermination(signal) ? signal : nil
    }

    private static func isTermination(_ signal: Int32) -> Bool {
        [SIGTERM, SIGINT, SIGHUP, SIGQUIT].contains(signal)
    }

    private static func isStop(_ status: Int32) -> Bool { status & 0xFF == 0x7F }

    /// - Parameter report: is told once if the job is interrupted, after the job has been signalled.
    package func run(under lock: LockStatus, signals: Signals, report: (Interruption) -> Void)
        throws(UsageError)
        -> Outcome
    {
        // The job shares this process's output and may fill it. A message must not delay the job's end.
        StandardStreams.useQueues()
        if !JobProcesses.adoptOrphans() {
            writeAll(
                "warning: cannot become a subreaper, so daemons that the job starts will keep running\n",
                to: 2)
        }
        let unrelated = JobProcesses.currentDescendants()
        var deadline = lock.snapshot.expiry
        var watchdog = try JobWatchdog(for: self)
        defer { watchdog.close() }
        let group: ProcessGroup
        do throws(UsageError) { group = try watchdog.start(words, until: deadline) } catch {
            // The watchdog may have been killed just after it started the job.
            JobProcesses(group: ProcessGroup(id: watchdog.process.id), holder: getpid(), unrelated: unrelated)
                .killAll()
            throw error
        }
        var job = JobProcesses(
            group: group, holder: getpid(), unrelated: unrelated, watchdog: watchdog.process.id)
        let terminal = JobTerminal(for: group)
        defer {
            // A process that was forked during the last look at the group must not survive either.
            group.send(SIGKILL)
            terminal.reclaim()
        }
        var wantsTerminal = terminal.isInteractive
        var status: Int32?
        var interruption: Interruption?
        var killTime: ContinuousClock.Instant?
        var (signal, isSuspended): (Int32?, Bool) = (nil, false)
        while true {
            var stopSignal: Int32?
            var change: Int32 = 0
            var changes: [Int32] = []
            // If the watchdog is killed, this process adopts the job.
            while case let child = waitpid(-1, &change, WNOHANG | WUNTRACED), child > 0 {
                if child == group.id { changes.append(change) }
                guard child == job.watchdog else { continue }
                if Self.isStop(change) { kill(child, SIGCONT) } else { job.watchdog = nil }
            }
            for change in watchdog.takeStatuses() + changes where status == nil {
                if Self.isStop(change) { stopSignal = (change >> 8) & 0xFF } else { status = change }
            }

            let (now, state) = (ContinuousClock.now, lock.snapshot)
            // Once the watchdog's deadline has passed, a renewal comes too late to save the job.
            let isExpired = now >= deadline
            if !isExpired, state.expiry > deadline {
                deadline = state.expiry
                watchdog.setDeadline(deadline)
            }
            let reason = isExpired ? Interruption.lockExpiring : reasonToStop(signal, state, at: now)
            // A second Ctrl-C skips the rest of the grace period.
            if isExpired || now >= killTime ?? deadline || killTime != nil && signal == SIGINT {
                job.killAll()
            }
            if killTime == nil, reason != nil || status != nil {
                killTime = now + grace
                job.send(SIGTERM)
                job.send(SIGCONT)
                if status == nil || isExpired && status == SIGKILL, let reason {
                    interruption = reason
                    report(reason)
                }
            }
            // The status is missing if the watchdog was killed before it passed that on.
            if !job.isRunning { return Outcome(status: status ?? SIGKILL, interruption: interruption) }

            if isSuspended { job.send(SIGCONT) }
            if stopSignal == SIGTTIN || stopSignal == SIGTTOU { wantsTerminal = true }
            if wantsTerminal, terminal.lend() {
                wantsTerminal = false
                group.send(SIGCONT)
            }
            isSuspended = signal == SIGTSTP || stopSignal == SIGTSTP
            if isSuspended {
                // Ctrl-Z also stops the renewals, so the job continues only after the lock has been checked
                // again.
                job.send(SIGSTOP)
                let hadTerminal = terminal.reclaim()
                wantsTerminal = wantsTerminal || hadTerminal
                // The terminal's signal reached only the job, and the shell waits for this process group to
                // stop.
                if hadTerminal { kill(0, SIGSTOP) } else { raise(SIGSTOP) }
            }
            signal = signals.wait(milliseconds: Self.pollMilliseconds)
        }
    }

    private func reasonToStop(
        _ signal: Int32?, _ lock: LockStatus.Snapshot, at now: ContinuousClock.Instant
    ) -> Interruption? {
        if now >= lock.expiry - min(grace, lock.warning) { return .lockExpiring }
        if lock.isLost { return .lockLost }
        return signal.flatMap { Self.isTermination($0) ? .signal($0) : nil }
    }
}
