import Glibc

/// Runs a command under a lock, for `synod chubby lock` and `synod consul lock`.
///
/// The command leads a process group of its own, and `run` returns only when no process of that group is
/// left. The group gets SIGTERM, and SIGKILL after the grace period, when
/// - this process receives SIGTERM, SIGINT, SIGHUP or SIGQUIT,
/// - the lock is lost, or would expire because it cannot be renewed, or
/// - the command exits and leaves other processes of the group behind.
///
/// SIGKILL never comes later than the lock's expiry, whatever the grace period is.
struct LockedJob {
    /// Why the job was told to stop before its command exited.
    enum Interruption: Equatable {
        case signal(Int32)
        case lockLost
        /// No server has confirmed a renewal in time.
        case lockExpiring
    }

    struct Outcome {
        /// The command's status from waitpid(2).
        let status: Int32
        let interruption: Interruption?

        /// The exit code as a shell reports it.
        var exitCode: Int32 { status & 0x7F == 0 ? (status >> 8) & 0xFF : 128 + (status & 0x7F) }
    }

    static let defaultGraceSeconds: UInt16 = 5

    /// Bounds how late a deadline, or the exit of a process that is not a child, is noticed.
    private static let pollMilliseconds: Int = 25

    let words: [String]
    let usesShell: Bool
    let variables: [(String, String)]
    /// The descriptor that becomes the job's standard input.
    let input: Int32
    /// The time between SIGTERM and SIGKILL.
    let grace: Duration

    /// Blocks the signals that `run` handles. Call it before the first thread starts.
    static func blockSignals() -> Signals {
        // An inherited SIG_IGN would discard the command's exit status.
        signal(SIGCHLD, SIG_DFL)
        var hangup = sigaction()
        sigaction(SIGHUP, nil, &hangup)
        let isUnderNohup =
            unsafeBitCast(hangup.__sigaction_handler.sa_handler, to: Int.self)
            == unsafeBitCast(SIG_IGN, to: Int.self)
        return Signals(
            [SIGTERM, SIGINT, SIGQUIT, SIGCHLD, SIGTSTP, SIGTTOU] + (isUnderNohup ? [] : [SIGHUP]))
    }

    /// Waits while no job runs, and returns the signal if one asks this process to exit. SIGCHLD ends the
    /// wait early.
    static func terminationSignal(from signals: Signals, milliseconds: Int) -> Int32? {
        guard let signal = signals.wait(milliseconds: milliseconds) else { return nil }
        if signal == SIGTSTP { raise(SIGSTOP) }
        return isTermination(signal) ? signal : nil
    }

    private static func isTermination(_ signal: Int32) -> Bool {
        [SIGTERM, SIGINT, SIGHUP, SIGQUIT].contains(signal)
    }

    /// - Parameter report: is told once if the job is interrupted, after the job has been signalled.
    func run(under lock: LockStatus, signals: Signals, report: (Interruption) -> Void) throws(UsageError)
        -> Outcome
    {
        let leader = try ChildProcess(
            words, usesShell: usesShell, adding: variables, input: input, leadsGroup: true)
        let group = ProcessGroup(id: leader.id)
        let watchdog = JobWatchdog(for: group)
        if watchdog == nil {
            writeAll(
                "warning: cannot start /bin/sh, so the job will keep running if this process is killed\n",
                to: 2)
        }
        let terminal = JobTerminal(for: group)
        defer {
            // A process that was forked during the last look at the group must not survive either.
            group.send(SIGKILL)
            watchdog?.cancel()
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
            if status == nil, waitpid(leader.id, &change, WNOHANG | WUNTRACED) == leader.id {
                if change & 0xFF == 0x7F { stopSignal = (change >> 8) & 0xFF } else { status = change }
            }
            if let status, !group.hasLiveMembers {
                return Outcome(status: status, interruption: interruption)
            }

            let (now, state) = (ContinuousClock.now, lock.snapshot)
            let reason = reasonToStop(signal, state, at: now)
            // A second Ctrl-C skips the rest of the grace period.
            if now >= min(killTime ?? state.expiry, state.expiry) || killTime != nil && signal == SIGINT {
                group.send(SIGKILL)
            }
            if killTime == nil, reason != nil || status != nil {
                killTime = now + grace
                group.send(SIGTERM)
                group.send(SIGCONT)
                if status == nil, let reason {
                    interruption = reason
                    report(reason)
                }
            }

            if isSuspended { group.send(SIGCONT) }
            if stopSignal == SIGTTIN || stopSignal == SIGTTOU { wantsTerminal = true }
            if wantsTerminal, terminal.lend() {
                wantsTerminal = false
                group.send(SIGCONT)
            }
            isSuspended = signal == SIGTSTP || stopSignal == SIGTSTP
            if isSuspended {
                // Ctrl-Z also stops the renewals, so the job continues only after the lock has been checked
                // again.
                group.send(SIGSTOP)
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
