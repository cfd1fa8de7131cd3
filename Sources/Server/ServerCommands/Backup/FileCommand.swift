import CommandSupport
import Coordination
import Glibc
import Runtime
import ServerConfiguration
import TextForms

/// A command about one file, with flags as those of `synod serve` before or behind it.
package struct FileCommand: Sendable {
    let name: String
    package let abstract: String
    let discussion: String
    let flags: [ServerFlag]
    /// By which names the environment speaks as well, if it does.
    var environmentPrefix: String?
    let body: @Sendable (_ file: String, _ values: FlagValues) throws -> Void

    static let all: [FileCommand] = [.backup, .verify, .restore(as: .synod)]

    /// The exit code: 0, 1 when it could not be done, 2 when the command line cannot be read.
    package func run(_ arguments: [String]) -> Int32 {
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
            prefix: environmentPrefix ?? "", flags: flags, read: nil)
        return (file, values)
    }
}

extension FileCommand {
    package static let backup = FileCommand(
        name: "backup", abstract: "Save the data of all APIs to a backup file.",
        discussion: HelpText.wrapped(
            """
            The backup contains the state of one member at one moment, including leases, sessions and the \
            history that has not been compacted. The cluster keeps serving meanwhile. Unless you pass --stale, \
            the backup has every write that was acknowledged before it began, and fails without a quorum.

            FILE is created or replaced only when the backup is complete and on disk. Use - to write to \
            standard output. The command fails if a running member sends nothing for 60 seconds.

            To check an existing file, run synod backup verify FILE.

            """), flags: backupFlags
    ) { file, values in
        guard !(values.isGiven("endpoint") && values.isGiven("data-dir")) else {
            throw UsageError(
                message: "--endpoint and --data-dir cannot be used together", exitCode: 2)
        }
        guard !(values.isGiven("password-file") && values.isGiven("data-dir")) else {
            throw UsageError(message: "--password-file has no effect with --data-dir", exitCode: 2)
        }
        let endSlot: UInt64? = values.isGiven("before-slot") ? values.integer("before-slot") : nil
        guard !values.isGiven("before-slot") || endSlot != nil && values.isGiven("data-dir") else {
            throw UsageError(
                message: "--before-slot requires a slot number and the --data-dir of a stopped member",
                exitCode: 2)
        }
        let ignoresChecksums: Bool = values.isTrue("ignore-checksums")
        guard !ignoresChecksums || values.isGiven("data-dir") else {
            throw UsageError(
                message: "--ignore-checksums requires the --data-dir of a stopped member", exitCode: 2)
        }
        // The other two flags ask for an incomplete state by themselves.
        let allowsStale: Bool = values.isTrue("stale") || endSlot != nil || ignoresChecksums
        let connection = values.isGiven("data-dir") ? nil : try BackupConnection(values)
        let sink = try BackupFile(file, keys: try BackupKeys(path: values[BackupKeys.flagName]))
        do {
            if let connection {
                try connection.read(allowingStale: allowsStale, into: sink.write)
            } else {
                try DirectoryBackup.write(
                    of: values.given["data-dir"]!, logDirectory: values.given["wal-dir"], before: endSlot,
                    ignoringChecksums: ignoresChecksums, allowingStale: allowsStale, to: sink.write)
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
    package static func restore(as personality: Personality) -> FileCommand {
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

                The new cluster's revisions start above any that the old one can have issued, so fencing tokens keep rising. \
                The history stays, and only watchers that have seen later writes than FILE holds read their keys again. \
                --keep-revisions turns that off, for a migration that has lost no write.

                """), flags: restoreFlags,
            // As etcd's tool, which is told the same in scripts by flags and variables at once.
            environmentPrefix: personality == .etcd ? nil : personality.environmentPrefix
        ) { file, values in
            var command = try RestoreCommand(file, values, personality)
            try command.run()
        }
    }
}
