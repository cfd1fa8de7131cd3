import Coordination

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

    func startMigration(_ arguments: AdminArguments) async throws -> AdminJSON {
        // The request makes the server read files and send them to an address of the caller's choice.
        guard arguments.isFromLocalSocket else {
            throw AdminFailure(
                status: 403, "run synod migrate start on a member's machine, without --endpoint")
        }
        var command = MigrationCommand(.start)
        command.record.id = .random(in: 1 << 16 ... .max)
        command.record.source = try MigrationSource { arguments[$0] }
        try await catchUp()
        let kind: SourceKind? = SourceKind(rawValue: command.record.source.kind)
        let mayHoldData: SpaceID? = try service.read { (reader: any OrderedReader) in
            try MigrationRecord.read(from: reader) == nil ? Self.checkUnused(reader, for: kind) : nil
        }
        command.number = UInt64(mayHoldData?.rawValue ?? 0)
        try await propose(command)
        return try migrationStatus().message.json
    }

    /// A server that starts from ZooKeeper's or Consul's configuration describes itself in that API's data.
    private static func checkUnused(_ reader: any OrderedReader, for kind: SourceKind?) throws -> SpaceID? {
        var isUsed: Bool = false
        var space: SpaceID?
        switch kind {
        case .etcd?: isUsed = try !UserReader(reader).userNames().isEmpty
        case .zookeeper?:
            isUsed = try TreeReader(reader).descendantCount(of: TreePath.root) > 3
            space = .tree
        case .consul?:
            try CatalogReader(reader).visitKeys(atOrAfter: []) { _ in
                isUsed = true
                return false
            }
            space = .catalog
        case .synod?, nil:
            throw AdminFailure.invalid("a standby begins with a new data directory; name it with --data-dir")
        }
        guard !isUsed else {
            throw AdminFailure.conflict("this cluster already holds data; migrate into a new, empty cluster")
        }
        return space
    }

    func requestOfMigration(_ arguments: AdminArguments, isCutover: Bool) async throws -> AdminJSON {
        var command = MigrationCommand(.request)
        let kind: SourceKind? = try service.read { try MigrationRecord.read(from: $0) }
            .flatMap { SourceKind(rawValue: $0.source.kind) }
        // An operator has to stop the servers of these two.
        let seconds: Int = isCutover && (kind == .zookeeper || kind == .consul) ? 300 : 30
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

    /// On a primary, it detaches the standby.
    func abortMigration() async throws -> AdminJSON {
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
