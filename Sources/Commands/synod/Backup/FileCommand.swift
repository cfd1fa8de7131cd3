import CommandSupport
import Coordination
import EtcdDialect
import Glibc
import Runtime
import StudyCommands

/// A command about one file, with flags as those of `synod serve` before or behind it.
struct FileCommand: Sendable {
    let name: String
    let abstract: String
    let discussion: String
    let flags: [ServerFlag]
    /// By which names the environment speaks as well, if it does.
    var environmentPrefix: String?
    let body: @Sendable (_ file: String, _ values: FlagValues) throws -> Void

    static let all: [FileCommand] = [.backup, .restore(as: .synod)]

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
            let found = files.isEmpty ? "none is given" : files.joined(separator: ", ") + " are given"
            throw UsageError(message: "expected one FILE, \(found). See synod \(name) --help.", exitCode: 2)
        }
        let values = try FlagValues(
            arguments: arguments.dropLast(rest.count),
            environment: environmentPrefix == nil ? [:] : ProcessInput.environment,
            prefix: environmentPrefix ?? "", flags: flags
        ) { path throws(UsageError) in throw UsageError(message: "\(path) is not read") }
        return (file, values)
    }
}

extension FileCommand {
    static let backup = FileCommand(
        name: "backup", abstract: "Write everything that a cluster holds to a file, while it serves.",
        discussion: """
            Keys with their revisions, leases and the history that is not compacted, as one member had applied them
            when it was asked. FILE appears when it is whole and durable; - is the standard output.

            """, flags: backupFlags
    ) { file, values in
        guard !(values.isGiven("endpoint") && values.isGiven("data-dir")) else {
            throw UsageError(
                message: "--endpoint and --data-dir are two places to take a backup from", exitCode: 2)
        }
        let endSlot = values.isGiven("before-slot") ? UInt64(values["before-slot"]) : nil
        guard !values.isGiven("before-slot") || endSlot != nil && values.isGiven("data-dir") else {
            throw UsageError(
                message: "--before-slot requires a slot number and the --data-dir of a stopped member",
                exitCode: 2)
        }
        let connection = values.isGiven("data-dir") ? nil : try BackupConnection(values)
        let sink = try BackupFile(file)
        do {
            if let connection {
                try connection.read(into: sink.write)
            } else {
                try DirectoryBackup.write(
                    of: values.given["data-dir"]!, logDirectory: values.given["wal-dir"], before: endSlot,
                    to: sink.write)
            }
            try sink.finish()
        } catch let error as CheckpointError {
            sink.discard()
            throw UsageError(message: "what was to be the backup is \(error)")
        } catch {
            sink.discard()
            throw error
        }
    }

    /// Where no directory is named it makes the one that a server of this personality starts with.
    static func restore(as personality: Personality) -> FileCommand {
        FileCommand(
            name: "restore", abstract: "Make the data directory of a member of a new cluster from a backup.",
            discussion: """
                FILE is what synod backup has written, or etcdctl snapshot save, from a Synod or an etcd, or the dataDir of an
                Apache ZooKeeper; - is the standard input, for a backup.

                Run it for each first member of the cluster, with the same FILE, then start the members
                with the same flags of \(personality.command). Members and alarms of the cluster that it is of are not taken
                over. Without --data-dir the directory is NAME.\(personality.directorySuffix).

                """, flags: restoreFlags,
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
        let options = try ServeSettings(values, personality: personality).server
        let restored: Restoration
        if access("\(file)/.", F_OK) == 0 {
            try refuseSnapshotFlags(values, for: file)
            restored = try ApacheDirectories(data: file, log: log).restore(options) {
                writeAll("synod restore: \($0)\n", to: 2)
            }
        } else {
            restored = try restoreFile(file, values, options)
        }
        print(
            "\(options.dataDirectory) is the data directory of \"\(options.name)\", member "
                + "\(String(restored.memberID, radix: 16)) of a new cluster "
                + "\(String(restored.clusterID, radix: 16)): revision \(restored.contents.revision), "
                + "\(restored.contents.entries) entries")
    }

    private static func refuseSnapshotFlags(_ values: FlagValues, for file: String) throws {
        guard let flag = ["skip-hash-check", "bump-revision", "mark-compacted"].first(where: values.isGiven)
        else { return }
        throw UsageError(message: "--\(flag) is for snapshots of etcd, and \(file) is none")
    }

    private static func restoreFile(_ file: String, _ values: FlagValues, _ options: ServerOptions) throws
        -> Restoration
    {
        let source = try BackupSource(file)
        do {
            let beginning = try source.read()
            if EtcdSnapshot.isOne(beginning) { return try restoreSnapshot(file, values, options) }
            try refuseSnapshotFlags(values, for: file)
            var next: [UInt8]? = beginning
            return try Restoration.restore(options) {
                defer { next = nil }
                return try next ?? source.read()
            }
        } catch let error as CheckpointError {
            throw UsageError(message: "\(file == "-" ? "the standard input" : file) is \(error)")
        } catch let error as EtcdSnapshotError {
            throw UsageError(message: "\(file) is \(error)")
        }
    }

    private static func restoreSnapshot(
        _ file: String, _ values: FlagValues, _ options: ServerOptions
    ) throws -> Restoration {
        func isSet(_ flag: String) -> Bool { values.given[flag].flatMap(GoSyntax.bool) == true }
        guard file != "-" else {
            throw UsageError(message: "a snapshot of etcd is read from a file, not from the standard input")
        }
        guard let bump = Int64(values.given["bump-revision"] ?? "0"), bump < 1 << 60 else {
            throw UsageError(message: "--bump-revision is too large")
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
