import ArgumentParser
import CommandSupport
import Glibc
import NIOPosix
import Synchronization
import SynodClient

/// Holds a file's lock in a background task while the main thread runs a `LockedJob`.
final class ChubbyJobLock: Sendable {
    private struct State {
        var sequencer: Sequencer?
        var cell: Cell?
        /// Whether the background task has returned.
        var isDone: Bool = false
    }

    private static let pollInterval: Duration = .milliseconds(50)

    private let state: Mutex<State> = Mutex(State())
    private let status = LockStatus()
    /// Finishes when no job runs any more, so that the lock may be released.
    private let jobEnd: (stream: AsyncStream<Never>, continuation: AsyncStream<Never>.Continuation) =
        AsyncStream.makeStream()

    /// Runs the command under the lock. Throws `ExitCode` unless the command succeeded without interruption.
    func run(_ command: ChubbyCommand.Lock) throws {
        let signals = LockedJob.blockSignals()
        signal(SIGPIPE, SIG_IGN)
        let task = Task {
            defer { publish { $0.isDone = true } }
            try await hold(command)
        }
        var code: Int32?
        while code == nil, state.withLock({ $0.sequencer == nil && !$0.isDone }) {
            code = LockedJob.terminationSignal(from: signals, milliseconds: 1000).map { 128 + $0 }
        }
        if code != nil {
            task.cancel()
        } else if let sequencer = state.withLock({ $0.sequencer }) {
            code = runJob(command, sequencer, signals)
        }
        jobEnd.continuation.finish()
        // Releasing needs the master. Closing the session gives up after a few seconds if there is none.
        let closer = Task {
            try await Task.sleep(for: .seconds(1))
            await state.withLock { $0.cell }?.close()
        }
        defer { closer.cancel() }
        while !state.withLock({ $0.isDone }) {
            if let signal = LockedJob.terminationSignal(from: signals, milliseconds: 1000) {
                throw ExitCode(code ?? 128 + signal)
            }
        }
        do {
            try MultiThreadedEventLoopGroup.singleton.any().makeFutureWithTask { try await task.value }.wait()
        } catch {
            if code == nil {
                Self.report((error as? ClientError)?.message ?? (error as? UsageError)?.message ?? "\(error)")
            }
            code = code ?? (error is LockNotAcquired ? LockNotAcquired.exitCode : 1)
        }
        if let code, code != 0 { throw ExitCode(code) }
    }

    private static func report(_ message: String) { writeAll("synod chubby lock: \(message)\n", to: 2) }

    private func runJob(_ command: ChubbyCommand.Lock, _ sequencer: Sequencer, _ signals: Signals) -> Int32 {
        let job = LockedJob(
            words: command.command, usesShell: false,
            variables: [("SYNOD_SEQUENCER", "\(sequencer)"), ("SYNOD_FENCE", "\(sequencer.generation)")],
            input: 0,
            grace: .seconds(command.grace))
        do throws(UsageError) {
            let outcome = try job.run(under: status, signals: signals) { interruption in
                if interruption == .lockLost {
                    Self.report("the lock on \(command.path) was lost; stopping the command")
                } else if interruption == .lockExpiring {
                    Self.report("cannot renew the session that locks \(command.path); stopping the command")
                }
            }
            if outcome.interruption == nil {
                guard status.snapshot.isLost else { return outcome.exitCode }
                Self.report("the lock on \(command.path) was lost while the command was running")
                return 1
            }
            guard case .signal(let signal)? = outcome.interruption else { return 1 }
            return outcome.exitCode == 0 ? 128 + signal : outcome.exitCode
        } catch {
            Self.report(error.message)
            return 1
        }
    }

    // MARK: The background task

    /// Changes the state and wakes the main thread, which waits for signals.
    private func publish(_ change: (inout State) -> Void) {
        state.withLock { change(&$0) }
        kill(getpid(), SIGCHLD)
    }

    private func hold(_ command: ChubbyCommand.Lock) async throws {
        let cell = try await command.options.connect(for: command.path)
        state.withLock { $0.cell = cell }
        let delay = Duration.seconds(command.delay)
        let tracker = Task { try await trackLease(of: cell, lockDelay: delay) }
        defer { tracker.cancel() }
        do {
            // `trackLease` stops the job in time, with SIGTERM first.
            try await command.withLock(in: cell, inJeopardy: .keepRunning) { [self] sequencer in
                // The lock may have been granted during a fail-over, before the new master has renewed the
                // lease.
                while case let lock = status.snapshot, ContinuousClock.now >= lock.expiry - lock.warning {
                    try await Task.sleep(for: Self.pollInterval)
                }
                publish { $0.sequencer = sequencer }
                // The inner task is not cancelled, so the lock is never released while the job runs.
                await withTaskCancellationHandler {
                    await Task { for await _ in self.jobEnd.stream {} }.value
                } onCancel: {
                    self.status.markLost()
                }
            }
        } catch {
            await cell.close()
            throw error
        }
        await cell.close()
    }

    /// Keeps `status` up to date. Another client gets the lock no earlier than the lock-delay after the
    /// lease.
    private func trackLease(of cell: Cell, lockDelay: Duration) async throws {
        // The master's clock may run 1 % faster than this one.
        let delay = lockDelay * 0.99
        var lease: Duration = .zero
        while true {
            let now = ContinuousClock.now
            let remaining = Duration.nanoseconds(await cell.remainingLease.nanoseconds)
            if remaining > .zero {
                lease = max(lease, remaining)
                // A session is renewed long before the last eighth of its lease. The margin lets SIGKILL take
                // effect.
                let margin = min(.milliseconds(250), lease / 16)
                status.extend(to: now + remaining + delay - margin, warning: delay + lease / 8 - margin)
            }
            try await Task.sleep(for: Self.pollInterval)
        }
    }
}
