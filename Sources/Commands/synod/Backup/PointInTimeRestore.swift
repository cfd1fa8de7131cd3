import AdminAPI
import Automata
import CommandSupport
import Coordination
import Glibc
import Runtime
import ScheduledBackups

/// `synod restore --to`: from the scheduled backups and the change archive at a destination.
enum PointInTimeRestore {
    static let flags: [ServerFlag] =
        [
            ServerFlag(
                name: "to", section: .backups, kind: .text, standard: "",
                help:
                    "Restore from the directory or s3://BUCKET/PREFIX that --backup-to named, up to this point: latest, \(PointInTime.help)."
            ),
            ServerFlag(
                name: "from-cluster", section: .backups, kind: .text, standard: "",
                help:
                    "ID of the cluster to restore with --to, in hexadecimal, if the destination has the backups of several."
            ),
        ] + backupScheduleFlags.filter { $0.name.hasPrefix("backup-s3-") }

    /// Throws for a flag that has no effect without `--to`.
    static func checkUnused(for source: String, _ values: FlagValues) throws(UsageError) {
        if let flag: ServerFlag = flags.first(where: {
            values.isGiven($0.name) && !$0.name.hasPrefix("backup-s3-")
        }) {
            throw UsageError(message: "--\(flag.name) has no effect without --to", exitCode: 2)
        }
        let names: [String] =
            access("\(source)/.", F_OK) == 0
            ? (try? DirectoryDestination(source).names(startingWith: "")) ?? [] : []
        guard source.hasPrefix("s3://") || names.contains(where: { StoredFile(name: $0) != nil }) else {
            return
        }
        throw UsageError(
            message:
                "to restore from the scheduled backups in \(source), add --to=latest, a revision or a time",
            exitCode: 2)
    }

    static func run(from source: String, _ values: FlagValues, _ options: ServerOptions) throws -> Restoration
    {
        let target: PointInTime? = values["to"] == "latest" ? nil : try PointInTime(values["to"])
        let clusterID: UInt64? = UInt64(values["from-cluster"], radix: 16)
        guard clusterID != nil || !values.isGiven("from-cluster") else {
            throw UsageError(message: "--from-cluster must be a cluster ID in hexadecimal", exitCode: 2)
        }
        guard source.hasPrefix("s3://") || access("\(source)/.", F_OK) == 0 else {
            throw UsageError(
                message:
                    "--to needs the directory or s3://BUCKET/PREFIX that --backup-to named, and \(source) is neither"
            )
        }
        let recovery = try ArchiveRecovery(
            from: try BackupSchedule.destination(source, values, environment: ProcessInput.environment),
            to: target, clusterID: clusterID)
        func say(_ text: String) { writeAll("synod restore: \(text)\n", to: 2) }
        say("reading \(recovery.backup.name)")
        do {
            return try Restoration.restore(options, receiving: recovery.readBackup) {
                (store: any OrderedStore, backup: Restoration.Contents) in
                let result: ArchiveRecovery.Result = try recovery.replay(into: store, warn: say)
                say(
                    "replayed \(result.replayedCommands) archived commands, up to revision \(result.revision) of \(utcTime(result.unixMilliseconds))"
                )
                // Members that restore the same point form one cluster, whichever backups they have started from.
                var hash = StableHash()
                for number in [
                    recovery.backup.clusterID, UInt64(result.revision),
                    try store.read({ try StoreDigest(of: $0).value }),
                ] {
                    hash.combine(number)
                }
                return Restoration.Contents(
                    revision: result.revision, entries: backup.entries, digest: hash.value.low)
            }
        } catch let error as CheckpointError {
            throw UsageError(
                message: "\(recovery.backup.name) is \(error). Move it away to start from an earlier backup")
        }
    }
}
