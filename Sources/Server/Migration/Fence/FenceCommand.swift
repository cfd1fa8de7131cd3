import AdminAPI
import AdminCLI
import CommandSupport
import Coordination
import Glibc
import NIOCore

/// `synod migrate fence`: runs on a machine of the source until the cutover has stopped its server, and then forwards clients.
package struct FenceCommand {
    private let flags: AdminFlags
    private let targets: [ServerURL]
    private let session: FenceSession
    private let signals = Signals([SIGINT, SIGTERM])

    package init(_ flags: AdminFlags) throws {
        self.flags = flags
        guard flags["json"] == nil, flags["forward-from"] == nil || flags["forward-to"] != nil else {
            throw UsageError(
                message: "--json does not apply to fence, and --forward-from needs --forward-to", exitCode: 2)
        }
        targets = try (flags["forward-to"] ?? "").split(separator: ",").map {
            try ServerURL("http://" + trimmed($0))
        }
        _ = try flags["forward-from"].map(SocketAddress.init(hostAndPort:))
        var shared: AdminFlags = flags
        // Several clients must not ask for the password several times.
        if let user: String = flags["user"], !user.contains(":"), flags["password-file"] == nil {
            shared["user"] =
                user + ":" + (getpass("Password for \(user): ").map { String(cString: $0) } ?? "")
        }
        let endpoints: [String?] = (flags["endpoint"] ?? "").split(separator: ",").map(trimmed)
        session = FenceSession(
            try (endpoints.isEmpty ? [nil] : endpoints).map { (endpoint: String?) in
                shared["endpoint"] = endpoint
                return try AdminClient(shared)
            })
    }

    private static func say(_ text: String) { writeAll(printable(text) + "\n", to: 1) }

    package func run() throws -> Int32 {
        let first: MigrationRecord = try firstRecord()
        // The server belongs to an earlier migration into this cluster.
        if let name: String = flags["server"], first.ensemble[name] == nil, flags["forward-from"] != nil {
            return try forward()
        }
        // After the cutover, forwarding must also resume while Synod's members restart.
        if first.phase != .finished { try ClientForwarder.checkReachable(targets) }
        let id: UInt64 = try attach(to: first)
        var (record, lastProblem): (MigrationRecord?, String) = (nil, "")
        repeat {
            do {
                let current: MigrationRecord = try session.record()
                guard current.id == id else {
                    throw MigrationFailure("the cluster now has another migration")
                }
                record = current
                let isOver: Bool =
                    current.phase == .finished
                    && session.servers.allSatisfy { $0.report.fencedAttempt == current.attempt }
                try session.step(current, isLast: isOver && targets.isEmpty)
                if isOver { return try forward() }
                lastProblem = ""
            } catch {
                let problem: String = MigrationFailure(error).description
                if exchange(&lastProblem, with: problem) != problem { Self.say("will try again: " + problem) }
            }
        } while signals.wait(milliseconds: FenceSession.interval(for: record)) == nil
        if let current: MigrationRecord = try? session.record(), current.id == id {
            try? session.step(current, isLast: true)
        }
        let fenced: [String] = session.servers.filter { $0.mark != nil }.map(\.server.name)
        guard !fenced.isEmpty else { return 0 }
        Self.say(
            "\(fenced.joined(separator: ", ")) stays fenced; run this command again to learn how the cutover has ended"
        )
        return 1
    }

    /// Finds this machine's servers. Returns the migration's ID.
    private func attach(to record: MigrationRecord) throws -> UInt64 {
        let listed: [SourceServer] = record.ensemble.servers
        guard !listed.isEmpty else {
            throw UsageError(
                message: record.source.kind == SourceKind.synod.rawValue
                    ? "a Synod primary fences itself, and needs no command on its machines"
                    : "the source's servers are not known yet; wait until synod migrate status shows \"following\""
            )
        }
        for server in listed where flags["server"] ?? server.name == server.name {
            guard
                let installation = try Installation(
                    of: server, in: record.source, isNamed: flags["server"] != nil)
            else { continue }
            guard targets.isEmpty || flags["forward-from"] != nil || !installation.clientListeners.isEmpty
            else {
                throw UsageError(
                    message: "cannot find the client port of \(server.name); give it with --forward-from")
            }
            guard
                let fenced = try FencedServer(
                    server, installation, waitsForOperator: false, forwards: !targets.isEmpty, say: Self.say)
            else { throw UsageError(message: "another synod migrate command already guards \(server.name)") }
            session.add(fenced)
        }
        guard !session.servers.isEmpty else {
            throw UsageError(
                message:
                    "no server of the source runs on this machine. Start it, or name it with --server if its address is "
                    + "translated. The servers are \(listed.map(\.label).joined(separator: ", "))"
                    + ". To forward for a server of an earlier migration, give its --server and --forward-from"
            )
        }
        try? session.step(record)
        for each in session.servers where each.mark == nil {
            Self.say(
                "ready: the cutover will stop \(each.server.label), with its data in \(each.installation.directories[0].path)"
            )
        }
        return record.id
    }

    private func firstRecord() throws -> MigrationRecord {
        for _ in (flags["endpoint"] ?? "").split(separator: ",").dropFirst() {
            if let record: MigrationRecord = try? session.record() { return record }
        }
        return try session.record()
    }

    private func forward() throws -> Int32 {
        guard !targets.isEmpty else { return 0 }
        let listeners: [String] =
            flags["forward-from"].map { [$0] } ?? session.servers.flatMap(\.installation.clientListeners)
        let forwarder = try ClientForwarder(
            from: listeners.map(SocketAddress.init(hostAndPort:)), to: targets)
        Self.say(
            "forwarding \(listeners.joined(separator: ", ")) to \(flags["forward-to"] ?? "") until this command is stopped"
        )
        _ = signals.wait()
        withExtendedLifetime(forwarder) {}
        return 0
    }
}
