import CommandSupport
import ConsulDialect
import FileAccess
import Glibc

/// `consul watch`: prints what there is, or runs a program with it now and after each change.
enum WatchVerb {
    static let verb = ConsulVerb(
        name: "watch", form: "[CHILD...]",
        abstract:
            "Watch data and run a command when it changes.",
        details: """
            Runs the command CHILD once at the start and again after each change. It gets the data \
            as JSON on standard input, and the index in CONSUL_INDEX. Without CHILD, the current \
            data is printed once.
            """,
        flags: [
            .option(
                "type", .text,
                """
                Type of data to watch: key, keyprefix, services, nodes, service, checks or event. \
                Required.
                """),
            .option("key", .text, "Key to watch. Required for the type key."),
            .option("prefix", .text, "Key prefix to watch. Required for the type keyprefix."),
            .option(
                "service", .text,
                """
                Name of the service to watch. Required for the type service, and optional for the type \
                checks.
                """),
            .option(
                "tag", .text, "For the type service, watch only instances with this tag. Can be repeated."),
            .option(
                "passingonly", .bool, "For the type service, watch only instances whose checks all pass."),
            .option(
                "state", .text,
                """
                For the type checks, watch only checks in this state: passing, warning, critical or \
                any. Default: any.
                """), .option("name", .text, "For the type event, watch only events with this name."),
            .option(
                "shell", .bool,
                "Run CHILD through a shell. Use -shell=false to run it directly. Default: true."),
        ]
    ) { line, caller in
        let (path, query) = try question(line)
        let first = try look(line, path, query, caller)
        guard !line.words.isEmpty else {
            return writeAll(first.value.encoded(isPretty: true) + [UInt8(ascii: "\n")], to: 1)
        }
        for end in [SIGINT, SIGTERM] { signal(end) { _ in _exit(0) } }
        try follow(line, from: first, caller, warn: { writeAll("\($0)\n", to: 2) }) { result in
            if let failure: String = try run(line, result) {
                writeAll("Error executing handler: \(failure)\n", to: 2)
                // The handler shares this output, so it would fail again after each change.
                if StandardStreams.isOutputClosed { throw UsageError(message: "", exitCode: 128 + SIGPIPE) }
            }
        }
    }

    typealias Result = (value: JSONValue, index: String)

    /// Calls `handle` with the first result and with each changed one. It returns only by throwing.
    static func follow(
        _ line: VerbLine, from first: Result?, _ caller: ConsulCaller, warn: (String) -> Void,
        handle: (Result) throws -> Void
    ) throws {
        let (path, query) = try question(line)
        var known: Result? = first
        var seenEvents: [String] = []
        if let first { try handle(first) }
        while true {
            let next: Result
            do {
                next = try look(
                    line, path, query + [("index", known?.index ?? "0"), ("wait", "300s")], caller)
            } catch let error as UsageError {
                // A server that is away comes back, or another is there under the same address.
                warn(error.message)
                ConsulCaller.pause(seconds: secondsBetweenTries)
                continue
            }
            if line.text("type") == "event", known == nil {
                // An agent's own watch begins without events, as in Consul, or each start would repeat earlier ones.
                try handle((.list([]), next.index))
            } else if line.text("type") == "event", let known {
                // The server lists all recent events, and the handler must not act on one twice.
                // An event can be missing from one response and return in the next, which another server may send.
                let listed: [String] = known.value.elements.map { $0.string("ID") }
                let earlier = Set(seenEvents)
                seenEvents = (seenEvents + listed.filter { !earlier.contains($0) }).suffix(maxSeenEvents)
                let seen = Set(seenEvents)
                let fresh: [JSONValue] = next.value.elements.filter { !seen.contains($0.string("ID")) }
                if !fresh.isEmpty { try handle((.list(fresh), next.index)) }
            } else if next.value != known?.value {
                try handle(next)
            }
            known = next
        }
    }

    private static let secondsBetweenTries: Int64 = 5
    /// A server lists at most 256.
    private static let maxSeenEvents: Int = 1024

    static func question(_ line: VerbLine) throws(UsageError) -> (
        path: String, query: [(String, String)]
    ) {
        func part(_ flag: String, _ failure: String) throws(UsageError) -> String {
            guard let text = line.text(flag), !text.isEmpty else { throw UsageError(message: failure) }
            let isKey = flag != "service"
            return ConsulCaller.escaped(
                isKey && text.hasPrefix("/") ? String(text.dropFirst()) : text, keeping: isKey ? "/" : "")
        }
        switch line.text("type") ?? "" {
        case "": throw UsageError(message: "Watch type must be specified")
        case "key": return ("kv/\(try part("key", "Must specify a single key to watch"))", [])
        case "keyprefix":
            return ("kv/\(try part("prefix", "Must specify a single prefix to watch"))", [("recurse", "")])
        case "services": return ("catalog/services", [])
        case "nodes": return ("catalog/nodes", [])
        case "service":
            let service = try part("service", "Must specify a single service to watch")
            return (
                "health/service/\(service)",
                line.texts("tag").map { ("tag", $0) } + (line.isTrue("passingonly") ? [("passing", "1")] : [])
            )
        case "checks":
            if let service = line.text("service"), !service.isEmpty {
                guard line.text("state") == nil else {
                    throw UsageError(message: "Cannot specify service and state")
                }
                return ("health/checks/\(try part("service", ""))", [])
            }
            return ("health/state/\(line.text("state") ?? "any")", [])
        case "event": return ("event/list", line.text("name").map { [("name", $0)] } ?? [])
        case let other: throw UsageError(message: "Unsupported watch type: \(other)")
        }
    }

    private static func look(
        _ line: VerbLine, _ path: String, _ query: [(String, String)], _ caller: ConsulCaller
    ) throws -> (value: JSONValue, index: String) {
        guard path.hasPrefix("kv/") else {
            let reply = try caller.ask(path, .GET, query)
            return (try ConsulCaller.json(reply.body), reply.index)
        }
        let reply = try caller.find(path, query)
        let pairs = try ConsulCaller.json(reply.body).elements.map(Self.pair)
        return (
            line.text("type") == "key" || pairs.isEmpty ? pairs.first ?? .null : .list(pairs), reply.index
        )
    }

    /// With all fields, in the order in which programs have seen them.
    private static func pair(_ pair: JSONValue) -> JSONValue {
        .object([
            "Key": .text(pair.string("Key")), "CreateIndex": .number(pair.string("CreateIndex")),
            "ModifyIndex": .number(pair.string("ModifyIndex")),
            "LockIndex": .number(pair.string("LockIndex")),
            "Flags": .number(pair.string("Flags")), "Value": pair["Value"] ?? .null,
            "Session": .text(pair.string("Session")),
        ])
    }

    /// Returns how the handler failed, or nil if it succeeded.
    static func run(_ line: VerbLine, _ seen: Result, closesDescriptors: Bool = false) throws(UsageError)
        -> String?
    {
        var ends: [Int32] = [0, 0]
        guard pipe(&ends) == 0 else {
            throw UsageError(message: BackupFile.failure("create", "a pipe"))
        }
        for end in ends { _ = fcntl(end, F_SETFD, FD_CLOEXEC) }
        let child: ChildProcess
        do {
            child = try ChildProcess(
                line.words, usesShell: line.usesShell, adding: [("CONSUL_INDEX", seen.index)], input: ends[0],
                closesDescriptors: closesDescriptors)
        } catch {
            for end in ends { close(end) }
            throw error
        }
        close(ends[0])
        writeAll(seen.value.encoded() + [UInt8(ascii: "\n")], to: ends[1])
        close(ends[1])
        return child.end(isAwaited: true).flatMap { $0.isEmpty ? nil : $0 }
    }
}
