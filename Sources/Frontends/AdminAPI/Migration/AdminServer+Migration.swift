import Coordination
import Endpoints
import TextForms

// The operator's side of a migration. The follower on the leader finds each request in the replicated record.
extension AdminServer {
    func migrationStatus() throws -> MigrationStatus {
        let unixSeconds: Int = host.configuration.unixSeconds
        return try service.read { try MigrationStatus($0, unixSeconds: unixSeconds) }
    }

    @discardableResult
    func propose(_ command: MigrationCommand) async throws -> UInt64 {
        switch try await call(.command(command.command)) {
        case .outcome(MigrationOutcome.done(let number), _): return number
        case .outcome(MigrationOutcome.refused(let reason), _): throw AdminFailure.conflict(reason)
        case let other: throw AdminFailure(status: 500, "unexpected result of a migration command: \(other)")
        }
    }

    /// Waits until this member's store is current. A fenced cluster refuses that, and changes no data any more.
    func catchUp() async throws {
        do { try await call(.linearizableRead) } catch ServiceError.readOnly {}
    }

    /// The source that the caller names. Using it makes the server read files and send them to an address of the caller's choice.
    func namedSource(_ arguments: AdminArguments) throws -> MigrationSource {
        guard arguments.isFromLocalSocket else {
            throw AdminFailure(status: 403, "give --source on a member's machine, without --endpoint")
        }
        return try MigrationSource { arguments[$0] }
    }

    func startMigration(_ arguments: AdminArguments) async throws -> JSONValue {
        var command = MigrationCommand(.start)
        command.record.id = .random(in: 1 << 16 ... .max)
        command.record.source = try namedSource(arguments)
        try await catchUp()
        let isNew: Bool = try service.read { try MigrationRecord.read(from: $0) == nil }
        switch SourceKind(rawValue: command.record.source.kind) {
        case .zookeeper?: command.record.importedSpace = .tree
        case .consul?: command.record.importedSpace = .catalog
        case .etcd? where isNew:
            guard try service.read({ try UserReader($0).userNames().isEmpty }) else {
                throw AdminFailure.conflict(
                    "this cluster already holds data; migrate into a new, empty cluster")
            }
        case .synod? where isNew:
            throw AdminFailure.invalid("a standby begins with a new data directory; name it with --data-dir")
        default: break
        }
        try await propose(command)
        return try migrationStatus().message.json
    }

    /// The names in `--dead`, which must be servers of a source that an operator fences.
    func deadServers(_ arguments: AdminArguments, of record: MigrationRecord?) throws -> [String] {
        let names: [String] = (arguments["dead"] ?? "").split { $0 == "," || $0.isWhitespace }.map(
            String.init)
        guard
            names.isEmpty
                || [.zookeeper, .consul].contains(record.flatMap { SourceKind(rawValue: $0.source.kind) })
        else {
            throw AdminFailure.invalid("--dead applies only to a running migration from ZooKeeper or Consul")
        }
        let known: [String] = record?.ensemble.servers.map(\.name) ?? []
        if let name: String = names.first(where: { !known.contains($0) }) {
            throw AdminFailure.invalid(
                "--dead: the source has no server \(AuditEvent.quoted(name)); its servers are \(known.joined(separator: ", "))"
            )
        }
        return Set(names).sorted()
    }

    func requestOfMigration(_ arguments: AdminArguments, isCutover: Bool) async throws -> JSONValue {
        var command = MigrationCommand(.request)
        let record: MigrationRecord? = try service.read { try MigrationRecord.read(from: $0) }
        let kind: SourceKind? = record.flatMap { SourceKind(rawValue: $0.source.kind) }
        // An operator may have to stop the servers of these two.
        let seconds: Int = isCutover && (kind == .zookeeper || kind == .consul) ? 300 : 30
        command.record.request.dead = try deadServers(arguments, of: record).joined(separator: ",")
        command.record.request.timeoutSeconds = UInt64(
            try arguments.integer("timeout", in: 1...86_400) ?? seconds)
        command.record.request.isCutover = isCutover
        command.record.request.isForced = try arguments.flag("force")
        command.record.request.keepsRevisions = try arguments.flag("keep-revisions")
        guard command.record.request.isForced || !command.record.request.keepsRevisions else {
            throw AdminFailure.invalid("--keep-revisions has no effect without --force")
        }
        return AcceptedMigrationRequest(request: Int(try await propose(command))).json
    }

    func retireSource() async throws -> JSONValue {
        try await propose(MigrationCommand(.retire))
        return try migrationStatus().message.json
    }

    /// On a primary, it detaches the standby.
    func abortMigration() async throws -> JSONValue {
        try await catchUp()
        var command = MigrationCommand(.abort)
        if let slot: StandbySlot = try service.read({ try StandbySlot.read(from: $0) }) {
            (command.action, command.slot) = (.detach, slot)
        }
        try await propose(command)
        return try migrationStatus().message.json
    }
}

extension MigrationSource {
    /// The parameters of the route, which are also the flags of the command.
    package static let parameters: [String] = [
        "from", "source", "source-cacert", "source-cert", "source-key", "source-user", "source-password-file",
        "source-token-file",
    ]

    package init(parameters value: (String) -> String?) throws(AdminFailure) {
        self.init()
        guard let kind: SourceKind = value("from").flatMap(SourceKind.init) else {
            throw .invalid(
                "--from must be one of \(SourceKind.allCases.map(\.rawValue).joined(separator: ", "))")
        }
        let unused: [String] =
            switch kind {
            case .etcd, .synod: ["source-token-file"]
            case .consul: ["source-user", "source-password-file"]
            case .zookeeper: ["source-user", "source-password-file", "source-token-file"]
            }
        if let name: String = unused.first(where: { value($0) != nil }) {
            throw .invalid("--\(name) does not apply to --from=\(kind.rawValue)")
        }
        guard (value("source-user") == nil) == (value("source-password-file") == nil),
            value("source-user")?.contains(":") != true
        else { throw .invalid("give the name in --source-user, and the password in --source-password-file") }
        (self.kind, endpoints) = (kind.rawValue, (value("source") ?? "").filter { !$0.isWhitespace })
        guard (1...64).contains(endpoints.split(separator: ",").count) else {
            throw .invalid("--source must list 1 to 64 addresses, separated by commas")
        }
        (caFile, certificateFile) = (value("source-cacert") ?? "", value("source-cert") ?? "")
        (keyFile, user) = (value("source-key") ?? "", value("source-user") ?? "")
        passwordFile = value("source-password-file") ?? value("source-token-file") ?? ""
    }
}
