import ConsulDialect
import Glibc
import NIOPosix
import Synchronization
import TextForms

/// `consul lock`: runs a program while a lock is held.
enum LockVerb {
    static let verb = ConsulVerb(
        name: "lock", form: "PREFIX CHILD…",
        abstract:
            "Run CHILD as soon as, and as long as, the lock below PREFIX is held. It finds CONSUL_LOCK_HELD=true.",
        flags: [
            .option("child-exit-code", .bool, "Exit with 2 where the child failed."),
            .option(
                "monitor-retry", .unsigned,
                "How often the server may fail to answer before the lock counts as lost; 3."),
            .option("n", .unsigned, "How many may hold it at once; 1."),
            .option("name", .text, "What the session is called."),
            .option("pass-stdin", .bool, "The child reads the standard input."),
            .option("shell", .bool, "Whether a shell reads CHILD; it does unless this is false."),
            .option("timeout", .duration, "For how long to wait for the lock."),
            .option("try", .duration, "As -timeout."), .option("verbose", .bool, "Say what is done."),
        ], body: run)

    private static let timeToLive = 15
    /// Between the request to end and the end.
    private static let graceSeconds = 5

    private static func run(_ line: VerbLine, _ caller: ConsulCaller) throws {
        guard line.words.count > 1 else {
            throw UsageError(message: "Key prefix and child command must be specified")
        }
        let signals = Signals([SIGINT, SIGTERM, SIGHUP, SIGCHLD])
        let (prefix, words) = (String(line.words[0].trimmingSlashes()), Array(line.words.dropFirst()))
        let limit = max(1, Int(line.text("n") ?? "") ?? 1)
        func say(_ text: String) { if line.has("verbose") { writeAll(text + "\n", to: 1) } }
        let name =
            line.text("name") ?? "Consul lock for '\(words.joined(separator: " "))' at '\(line.words[0])'"
        let request = JSONValue.object([
            "Name": .text(name), "TTL": .text("\(timeToLive)s"),
            "Behavior": .text(limit == 1 ? SoleHolder.behavior : SeveralHolders.behavior),
        ])
        say("Setting up lock at path: \(prefix)/.lock")
        let failure = "Lock acquisition failed"
        let created = try caller.ask(
            "session/create", .PUT, body: request.encoded(), doing: "\(failure): failed to create session")
        let session = try ConsulCaller.json(created.body).string("ID")
        let holders: any LockHolders =
            limit == 1
            ? SoleHolder(key: "\(prefix)/.lock", session: session, caller: caller)
            : SeveralHolders(prefix: prefix, limit: limit, session: session, caller: caller)
        let watch = LockWatch(holders, session, caller, retries: Int(line.text("monitor-retry") ?? "") ?? 3)
        defer {
            watch.end()
            _ = try? caller.ask("session/destroy/\(session)", .PUT)
        }
        say("Attempting lock acquisition")
        do { try acquire(line, holders, session, caller, signals) } catch let error as UsageError {
            throw error.exitCode == 1 && error.message != abandoned
                ? UsageError(message: "\(failure): \(error.message)") : error
        }
        watch.begin()
        say("Starting handler")
        let result: Result<String, UsageError>
        do throws(UsageError) { result = .success(try runChild(words, line, watch, signals)) } catch {
            result = .failure(error)
        }
        say("Child terminated, releasing lock")
        watch.end()
        do {
            say(try holders.release() ? "Cleanup aborted, lock in use" : "Cleanup succeeded")
        } catch { writeAll("Lock release failed: \((error as? UsageError)?.message ?? "\(error)")\n", to: 2) }
        let text =
            switch result {
            case .success(let end): end.isEmpty ? "" : "Error running handler: \(end)"
            case .failure(let error): error.message
            }
        guard !text.isEmpty else { return }
        guard line.has("child-exit-code") else { return writeAll(text + "\n", to: 2) }
        throw UsageError(message: text, exitCode: 2)
    }

    private static let abandoned = "Shutdown triggered or timeout during lock acquisition"

    private static func acquire(
        _ line: VerbLine, _ holders: any LockHolders, _ session: String, _ caller: ConsulCaller,
        _ signals: Signals
    ) throws {
        let limit = (line.text("timeout") ?? line.text("try")).flatMap(GoDuration.nanoseconds) ?? 0
        let start = ContinuousClock.now
        while true {
            let rest: Duration =
                limit > 0 ? .nanoseconds(limit) - (ContinuousClock.now - start) : .seconds(timeToLive)
            let left = min(rest, .seconds(timeToLive / 3))
            guard left > .zero else { throw UsageError(message: abandoned) }
            if try holders.acquire(waiting: max(1, Int(left / .milliseconds(1)))) { return }
            if let signal = signals.wait(milliseconds: 0), signal != SIGCHLD {
                throw UsageError(message: abandoned)
            }
            _ = try caller.ask("session/renew/\(session)", .PUT)
        }
    }

    /// How the child ended. It is asked to end where the lock is lost or somebody ends this program, and made to after a while.
    private static func runChild(
        _ words: [String], _ line: VerbLine, _ watch: LockWatch, _ signals: Signals
    ) throws(UsageError) -> String {
        let nothing = open("/dev/null", O_RDONLY | O_CLOEXEC)
        defer { close(nothing) }
        let child = try ChildProcess(
            words, usesShell: line.usesShell, adding: [("CONSUL_LOCK_HELD", "true")],
            input: line.has("pass-stdin") ? 0 : nothing)
        var askedAt: ContinuousClock.Instant?
        while true {
            if let end = child.end() { return end }
            let signal = signals.wait(milliseconds: 200)
            if askedAt == nil, watch.isLost || (signal != nil && signal != SIGCHLD) {
                if watch.isLost { writeAll("Lock lost, killing child\n", to: 2) }
                kill(child.id, SIGTERM)
                askedAt = .now
            }
            if let askedAt, ContinuousClock.now - askedAt > .seconds(graceSeconds) { kill(child.id, SIGKILL) }
        }
    }
}

/// Keeps the session alive and finds out when the lock is lost, on a thread of its own.
private final class LockWatch: Sendable {
    private let holders: any LockHolders
    private let session: String
    private let caller: ConsulCaller
    private let retries: Int
    private let state = Mutex((isLost: false, isOver: false))

    init(_ holders: any LockHolders, _ session: String, _ caller: ConsulCaller, retries: Int) {
        (self.holders, self.session, self.caller, self.retries) = (holders, session, caller, retries)
    }

    var isLost: Bool { state.withLock { $0.isLost } }

    func end() { state.withLock { $0.isOver = true } }

    func begin() { NIOThreadPool.singleton.submit { _ in self.watch() } }

    private func watch() {
        var failures = 0
        while !state.withLock({ $0.isOver }) {
            do {
                guard try holders.isHeld(waiting: 5000) else { break }
                _ = try caller.ask("session/renew/\(session)", .PUT)
                failures = 0
            } catch {
                failures += 1
                guard failures <= retries else { break }
                ConsulCaller.pause(seconds: 1)
            }
        }
        state.withLock { $0.isLost = !$0.isOver }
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
