import CommandSupport
import ConsulDialect
import Glibc
import NIOPosix
import Synchronization
import TextForms

/// `consul lock`: runs a program while a lock is held.
enum LockVerb {
    static let verb = ConsulVerb(
        name: "lock", form: "PREFIX CHILD...",
        abstract:
            "Run a command while holding a lock.",
        details: """
            Waits for the lock PREFIX/.lock, runs the command CHILD with CONSUL_LOCK_HELD=true in \
            its environment, and releases the lock when the command exits. If the lock is lost, \
            the command and its descendants get SIGTERM and then SIGKILL, and the exit code is \
            2. See docs/guides/consul-locks.md.
            """,
        flags: [
            .option(
                "child-exit-code", .bool,
                """
                Exit with code 2 if the command fails. By default, its failure does not change the \
                exit code.
                """),
            .option(
                "grace", .duration,
                "Time between SIGTERM and SIGKILL when the command must stop. Default: 5s."),
            .option(
                "monitor-retry", .unsigned,
                """
                Number of retries after a failed check of the lock, before the lock is considered \
                lost. Default: 3.
                """),
            .option(
                "n", .unsigned,
                """
                Maximum number of holders. More than 1 makes the lock a semaphore, and all holders \
                must use the same number. Default: 1.
                """),
            .option("name", .text, "Name of the session. By default, it is derived from CHILD and PREFIX."),
            .option("pass-stdin", .bool, "Pass standard input to the command."),
            .option(
                "shell", .bool,
                "Run CHILD through a shell. Use -shell=false to run it directly. Default: true."),
            .option(
                "timeout", .duration, "Maximum time to wait for the lock, such as 30s. Default: no limit."),
            .option("try", .duration, "Alias of -timeout."),
            .option("verbose", .bool, "Print each step of acquiring and releasing the lock."),
        ], body: run)

    fileprivate static let timeToLive = 15

    private static func run(_ line: VerbLine, _ caller: ConsulCaller) throws {
        guard line.words.count > 1 else {
            throw UsageError(message: "Key prefix and child command must be specified")
        }
        let signals = LockedJob.blockSignals()
        let (prefix, words) = (String(line.words[0].trimmingSlashes()), Array(line.words.dropFirst()))
        let limit: Int = max(1, line.integer("n") ?? 1)
        func say(_ text: String) { if line.isTrue("verbose") { writeAll(text + "\n", to: 1) } }
        let name =
            line.text("name") ?? "Consul lock for '\(words.joined(separator: " "))' at '\(line.words[0])'"
        // A failed node check would end the session early. A lock-delay covers that for a sole holder, but a
        // semaphore has none, so its sessions depend on their TTL alone.
        let checks: [JSONValue.Member] =
            limit == 1
            ? [] : [.init(name: "Checks", value: .list([])), .init(name: "NodeChecks", value: .list([]))]
        let request = JSONValue.members(
            JSONValue.object([
                "Name": .text(name), "TTL": .text("\(timeToLive)s"), "LockDelay": .text("\(timeToLive)s"),
                "Behavior": .text(limit == 1 ? SoleHolder.behavior : SeveralHolders.behavior),
            ]).fields + checks)
        say("Setting up lock at path: \(prefix)/.lock")
        let failure = "Lock acquisition failed"
        let timeout: Duration? = line.positiveDuration(line.text("timeout") == nil ? "try" : "timeout")
        let watchdog = AcquisitionWatchdog(timeout: timeout, message: abandoned)
        let created = try caller.ask(
            "session/create", .PUT, body: request.encoded(), doing: "\(failure): failed to create session")
        let session = try ConsulCaller.json(created.body).string("ID")
        let holders: any LockHolders =
            limit == 1
            ? SoleHolder(key: "\(prefix)/.lock", session: session, caller: caller)
            : SeveralHolders(prefix: prefix, limit: limit, session: session, caller: caller)
        let watch = LockWatch(holders, session, caller, retries: line.integer("monitor-retry") ?? 3)
        // Without a reachable server, each further request would only wait for its timeout.
        var isCutOff = false
        defer {
            watch.end()
            if !isCutOff { _ = try? caller.ask("session/destroy/\(session)", .PUT) }
        }
        say("Attempting lock acquisition")
        do { try acquire(holders, watch, signals, within: timeout) } catch let error as UsageError {
            throw error.exitCode == 1 && error.message != abandoned
                ? UsageError(message: "\(failure): \(error.message)") : error
        }
        watchdog.disarm()
        watch.begin()
        say("Starting handler")
        let result: Result<LockedJob.Outcome, UsageError>
        do throws(UsageError) { result = .success(try runChild(words, line, watch, signals)) } catch {
            result = .failure(error)
        }
        say("Child terminated, releasing lock")
        let interruption: LockedJob.Interruption? = (try? result.get())?.interruption
        isCutOff = interruption == .lockExpiring
        let isLost: Bool = isCutOff || watch.status.snapshot.isLost
        watch.end()
        do {
            if !isCutOff { say(try holders.release() ? "Cleanup aborted, lock in use" : "Cleanup succeeded") }
        } catch { writeAll("Lock release failed: \((error as? UsageError)?.message ?? "\(error)")\n", to: 2) }
        let text =
            switch result {
            case .success(let outcome):
                outcome.status == 0 ? "" : "Error running handler: \(ChildProcess.describe(outcome.status))"
            case .failure(let error): error.message
            }
        guard !isLost else {
            if !text.isEmpty { writeAll(text + "\n", to: 2) }
            throw UsageError(
                message: "The lock \(prefix)/.lock was lost while the command was running", exitCode: 2)
        }
        guard !text.isEmpty else { return }
        if line.isTrue("child-exit-code") { throw UsageError(message: text, exitCode: 2) }
        guard case .success = result else { throw UsageError(message: text) }
        writeAll(text + "\n", to: 2)
    }

    private static let abandoned = "Shutdown triggered or timeout during lock acquisition"

    private static func acquire(
        _ holders: any LockHolders, _ watch: LockWatch, _ signals: Signals, within limit: Duration?
    ) throws {
        let start = ContinuousClock.now
        while true {
            let rest: Duration =
                limit.map { $0 - (ContinuousClock.now - start) } ?? .seconds(timeToLive)
            let left = min(rest, .seconds(timeToLive / 3))
            guard left > .zero else { throw UsageError(message: abandoned) }
            let isHeld = try holders.acquire(waiting: max(1, Int(left / .milliseconds(1))))
            // The job starts with a full TTL, however long the last attempt took.
            try watch.renew()
            if isHeld { return }
            if LockedJob.terminationSignal(from: signals, milliseconds: 0) != nil {
                throw UsageError(message: abandoned)
            }
        }
    }

    private static func runChild(
        _ words: [String], _ line: VerbLine, _ watch: LockWatch, _ signals: Signals
    ) throws(UsageError) -> LockedJob.Outcome {
        let nothing = open("/dev/null", O_RDONLY | O_CLOEXEC)
        defer { close(nothing) }
        let grace: Duration? = line.duration("grace").map { max(.zero, $0) }
        let job = LockedJob(
            words: words, usesShell: line.usesShell, variables: [("CONSUL_LOCK_HELD", "true")],
            input: line.isTrue("pass-stdin") ? 0 : nothing,
            grace: grace ?? .seconds(LockedJob.defaultGraceSeconds))
        return try job.run(under: watch.status, signals: signals) { interruption in
            if interruption == .lockLost {
                writeAll("Lock lost, killing child\n", to: 2)
            } else if interruption == .lockExpiring {
                writeAll("Lock lost, killing child: the session cannot be renewed\n", to: 2)
            }
        }
    }
}

/// Keeps the session alive and finds out when the lock is lost, on threads of its own.
private final class LockWatch: Sendable {
    private let holders: any LockHolders
    private let session: String
    private let caller: ConsulCaller
    private let retries: Int
    private let isOver: Mutex<Bool> = Mutex(false)
    private let threads = NIOThreadPool(numberOfThreads: 2)
    let status = LockStatus()

    init(_ holders: any LockHolders, _ session: String, _ caller: ConsulCaller, retries: Int) {
        (self.holders, self.session, self.caller, self.retries) = (holders, session, caller, retries)
    }

    func end() { isOver.withLock { $0 = true } }

    func renew() throws {
        let now = ContinuousClock.now
        _ = try caller.ask("session/renew/\(session)", .PUT)
        // The session now lasts for its TTL. If it is invalidated earlier, its equally long lock-delay runs.
        // The margin covers clock drift and lets SIGKILL take effect. Renewals are 2 s apart.
        status.extend(to: now + .seconds(LockVerb.timeToLive) - .milliseconds(400), warning: .seconds(5))
    }

    /// A blocking query starts again when its agent changes servers, so the renewals do not wait for it.
    func begin() {
        threads.start()
        threads.submit { _ in self.watch() }
        threads.submit { _ in self.keepRenewing() }
    }

    /// A failure needs no handling here: the job is stopped before the last successful renewal runs out.
    private func keepRenewing() {
        while !isOver.withLock({ $0 }) {
            ConsulCaller.pause(seconds: (try? renew()) == nil ? 1 : 2)
        }
    }

    private func watch() {
        var failures = 0
        while !isOver.withLock({ $0 }) {
            do {
                guard try holders.isHeld(waiting: 5000) else { break }
                failures = 0
            } catch {
                failures += 1
                guard failures <= retries else { break }
                ConsulCaller.pause(seconds: 1)
            }
        }
        status.markLost()
    }
}

extension String {
    fileprivate func trimmingSlashes() -> Substring {
        var text = self[...]
        while text.hasSuffix("/") { text = text.dropLast() }
        while text.hasPrefix("/") { text = text.dropFirst() }
        return text
    }
}
