import CommandSupport
import Coordination
import EtcdDialect
import Glibc
import Runtime
import StudyCommands
import TextForms
import ZooKeeperDialect

/// A command about one file, with flags as those of `synod serve` before or behind it.
struct FileCommand: Sendable {
    let name: String
    let abstract: String
    let discussion: String
    let flags: [ServerFlag]
    /// By which names the environment speaks as well, if it does.
    var environmentPrefix: String?
    let body: @Sendable (_ file: String, _ values: FlagValues) throws -> Void

    static let all: [FileCommand] = [.backup, .verify, .restore(as: .synod)]

    /// The exit code: 0, 1 when it could not be done, 2 when the command line cannot be read.
    func run(_ arguments: [String]) -> Int32 {
        // Who is at the other end of a pipe may go.
        signal(SIGPIPE, SIG_IGN)
        if arguments.contains(where: { ["-h", "-help", "--help"].contains($0) }) || arguments == ["help"] {
            print(FlagHelp.usage(self))
            return 0
        }
        do {
            let (file, values) = try parse(arguments)
            try body(file, values)
            return 0
        } catch let error as UsageError {
            writeAll("synod \(name): \(error.message)\n", to: 2)
            return error.exitCode
        } catch {
            writeAll("synod \(name): \(error)\n", to: 2)
            return 1
        }
    }

    private func parse(_ arguments: [String]) throws(UsageError) -> (file: String, values: FlagValues) {
        var arguments = arguments
        var files: [String] = []
        // Go's syntax has what is no flag at the end; people write it first as well.
        if let first = arguments.first, !first.hasPrefix("-") || first == "-" {
            files.append(arguments.removeFirst())
        }
        let rest = try GoSyntax.parse(arguments, flags: flags).rest
        files += rest
        guard let file = files.first, files.count == 1 else {
            let found = files.isEmpty ? "none" : files.joined(separator: ", ")
            throw UsageError(
                message: "expected one FILE, got \(found); see synod \(name) --help", exitCode: 2)
        }
        let values = try FlagValues(
            arguments: arguments.dropLast(rest.count),
            environment: environmentPrefix == nil ? [:] : ProcessInput.environment,
            prefix: environmentPrefix ?? "", flags: flags
        ) { path throws(UsageError) in
            throw UsageError(message: "cannot use \(path): this command takes no configuration file")
        }
        return (file, values)
    }
}

extension FileCommand {
    static let backup = FileCommand(
        name: "backup", abstract: "Save the data of all APIs to a backup file.",
        discussion: HelpText.wrapped(
            """
            The backup contains the state of one member at one moment, including leases, sessions and the \
            history that has not been compacted. The cluster keeps serving meanwhile.

            FILE is created or replaced only when the backup is complete and on disk. Use - to write to \
            standard output. The command fails if a running member sends nothing for 60 seconds.

            To check an existing file, run synod backup verify FILE.

            """), flags: backupFlags
    ) { file, values in
        guard !(values.isGiven("endpoint") && values.isGiven("data-dir")) else {
            throw UsageError(
                message: "--endpoint and --data-dir cannot be used together", exitCode: 2)
        }
        let endSlot = values.isGiven("before-slot") ? UInt64(values["before-slot"]) : nil
        guard !values.isGiven("before-slot") || endSlot != nil && values.isGiven("data-dir") else {
            throw UsageError(
                message: "--before-slot requires a slot number and the --data-dir of a stopped member",
                exitCode: 2)
        }
        let ignoresChecksums: Bool = GoSyntax.bool(values["ignore-checksums"]) == true
        guard !ignoresChecksums || values.isGiven("data-dir") else {
            throw UsageError(
                message: "--ignore-checksums requires the --data-dir of a stopped member", exitCode: 2)
        }
        let connection = values.isGiven("data-dir") ? nil : try BackupConnection(values)
        let sink = try BackupFile(file)
        do {
            if let connection {
                try connection.read(into: sink.write)
            } else {
                try DirectoryBackup.write(
                    of: values.given["data-dir"]!, logDirectory: values.given["wal-dir"], before: endSlot,
                    ignoringChecksums: ignoresChecksums, to: sink.write)
            }
            try sink.finish()
        } catch let error as CheckpointError {
            sink.discard()
            throw UsageError(message: "the backup failed verification: the data is \(error)")
        } catch let error as StoreError where error.code == .damaged {
            sink.discard()
            throw UsageError(message: "the store is damaged: \(error). See docs/operations/damage.md")
        } catch {
            sink.discard()
            throw error
        }
    }

    /// Where no directory is named it makes the one that a server of this personality starts with.
    static func restore(as personality: Personality) -> FileCommand {
        FileCommand(
            name: "restore", abstract: "Restore a backup into the data directory of a new member.",
            discussion: HelpText.wrapped(
                """
                FILE is a backup from synod backup, a snapshot from etcdctl snapshot save (taken from Synod \
                or etcd), a snapshot from ZooKeeper's AdminServer, or the dataDir of an Apache ZooKeeper \
                server. Use - to read a Synod backup from \
                standard input. With --to, FILE is the directory or s3://BUCKET/PREFIX of scheduled backups, \
                and the command replays the change archive there up to a revision or a time.

                A restore creates a new cluster. Run the command with the same FILE for each initial member, \
                then start each member with \(personality.command) and the name, data directory and cluster \
                flags that you used here. The old cluster's member list and alarms are not restored. The \
                default data directory is NAME.\(personality.directorySuffix).

                """), flags: restoreFlags,
            // As etcd's tool, which is told the same in scripts by flags and variables at once.
            environmentPrefix: personality == .etcd ? nil : personality.environmentPrefix
        ) { file, values in try restore(file, values, personality) }
    }

    private static func restore(_ file: String, _ values: FlagValues, _ personality: Personality) throws {
        var (values, log) = (values, values.given["data-log-dir"])
        if let path = values.given["zoo-cfg"] {
            let configuration = try ZooConfiguration(
                text: try ProcessInput.contents(path), path: path, .system)
            values.supply(configuration.flags.filter { name, _ in restoreFlags.contains { $0.name == name } })
            let own = configuration.apacheDirectories
            if log == nil, own.data.split(separator: "/") == file.split(separator: "/") { log = own.log }
        }
        var memberValues: FlagValues = values
        memberValues.withdraw(PointInTimeRestore.flags)
        let options = try ServeSettings(memberValues, personality: personality).server
        let restored: Restoration
        if !values.isGiven("to") { try PointInTimeRestore.checkUnused(for: file, values) }
        if values.isGiven("to") {
            try refuseSnapshotFlags(values, for: file)
            restored = try PointInTimeRestore.run(from: file, values, options)
        } else if access("\(file)/.", F_OK) == 0 {
            try refuseSnapshotFlags(values, for: file)
            restored = try ApacheDirectories(data: file, log: log).restore(options) {
                writeAll("synod restore: \($0)\n", to: 2)
            }
        } else {
            restored = try restoreFile(file, values, options)
        }
        print(
            "restored member \"\(options.name)\" into \(options.dataDirectory): member ID "
                + "\(String(restored.memberID, radix: 16)), cluster ID "
                + "\(String(restored.clusterID, radix: 16)), revision \(restored.contents.revision), "
                + "\(restored.contents.entries) entries")
    }

    private static func refuseSnapshotFlags(_ values: FlagValues, for file: String) throws {
        guard let flag = ["skip-hash-check", "bump-revision", "mark-compacted"].first(where: values.isGiven)
        else { return }
        throw UsageError(message: "--\(flag) applies only to etcd snapshots, and \(file) is not one")
    }

    private static func restoreFile(_ file: String, _ values: FlagValues, _ options: ServerOptions) throws
        -> Restoration
    {
        let source = try BackupSource(file)
        do {
            let beginning = try source.read()
            if EtcdSnapshot.isOne(beginning) { return try restoreSnapshot(file, values, options) }
            try refuseSnapshotFlags(values, for: file)
            if ApacheData.isSnapshot(beginning) { return try restoreZooKeeperSnapshot(file, options) }
            var next: [UInt8]? = beginning
            return try Restoration.restore(options) {
                defer { next = nil }
                return try next ?? source.read()
            }
        } catch let error as CheckpointError {
            throw UsageError(message: "\(file == "-" ? "standard input" : file) is \(error)")
        } catch let error as EtcdSnapshotError {
            throw UsageError(message: "\(file) is \(error)")
        }
    }

    private static func restoreZooKeeperSnapshot(_ file: String, _ options: ServerOptions) throws
        -> Restoration
    {
        guard file != "-" else {
            throw UsageError(
                message: "cannot restore a ZooKeeper snapshot from standard input; name a file instead")
        }
        var snapshot: ApacheData = try ApacheData(snapshot: file)
        return try snapshot.restore(options) { writeAll("synod restore: \($0)\n", to: 2) }
    }

    private static func restoreSnapshot(
        _ file: String, _ values: FlagValues, _ options: ServerOptions
    ) throws -> Restoration {
        func isSet(_ flag: String) -> Bool { values.given[flag].flatMap(GoSyntax.bool) == true }
        guard file != "-" else {
            throw UsageError(
                message: "cannot restore an etcd snapshot from standard input; name a file instead")
        }
        guard let bump = Int64(values.given["bump-revision"] ?? "0"), bump < 1 << 60 else {
            throw UsageError(message: "--bump-revision must be less than 2^60")
        }
        let marks = isSet("mark-compacted")
        let snapshot = try EtcdSnapshot(file, checksHash: !isSet("skip-hash-check"))
        return try Restoration.restore(options) { store in
            let (revision, events) = try snapshot.fill(store, bump: bump, marksCompacted: marks)
            // Members that were raised differently are of different clusters.
            let digest = snapshot.digest ^ UInt64(bump) << 1 ^ (marks ? 1 : 0)
            return .init(revision: revision, entries: UInt64(events), digest: digest)
        }
    }
}
