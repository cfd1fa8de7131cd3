import AdminAPI
import Automata
import CommandSupport
import Coordination
import Runtime
import ScheduledBackups
import ServerConfiguration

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
                help: """
                    Timeline to restore with --to, if the destination has several that reach that point: a cluster ID in \
                    hexadecimal, or CLUSTER.NUMBER as synod backup verify prints it.
                    """),
        ] + BackupLocation.s3Flags

    /// Throws for a flag that has no effect without `--to`.
    static func checkUnused(for source: String, _ values: FlagValues) throws(UsageError) {
        if values.isGiven("from-cluster") {
            throw UsageError(message: "--from-cluster has no effect without --to", exitCode: 2)
        }
        let location = BackupLocation(source, values)
        let names: [String] =
            location.isDirectory ? (try? DirectoryDestination(source).names(startingWith: "")) ?? [] : []
        guard
            location.isBucket
                || names.contains(where: { StoredBackup(name: $0) != nil || StoredSegment(name: $0) != nil })
        else { return }
        throw UsageError(
            message:
                "to restore from the scheduled backups in \(source), add --to=latest, a revision or a time",
            exitCode: 2)
    }

    static func run(
        from source: String, _ values: FlagValues, keys: BackupKeys, _ options: ServerOptions,
        say: (String) -> Void
    ) throws -> Restoration {
        let target: PointInTime? = values["to"] == "latest" ? nil : try PointInTime(values["to"])
        if case .time(let time)? = target, options.initialCluster.count > 1,
            try PointInTime(values["to"], now: 0) != target
        {
            throw UsageError(
                message:
                    "all members must be restored to the same point, which a duration is not. Use --to=\(utcTime(time))",
                exitCode: 2)
        }
        let location = BackupLocation(source, values)
        guard location.isBucket || location.isDirectory else {
            throw UsageError(
                message:
                    "--to needs the directory or s3://BUCKET/PREFIX that --backup-to named, and \(source) is neither"
            )
        }
        let catalog = try BackupCatalog(
            try location.open(keys: keys, attempts: BackupLocation.commandAttempts))
        let choice = TimelineChoice(in: catalog, for: target)
        let timeline: Timeline = try choice.choose(values["from-cluster"])
        say("following timeline \(timeline)")
        var unreadable: [(backup: StoredBackup, error: UnreadableFile)] = []
        for backup in choice.backups(of: timeline) {
            say("reading \(backup.name)")
            let recovery = ArchiveRecovery(of: backup, in: catalog, to: target.map { .point($0) } ?? .latest)
            do {
                return try restore(recovery, options, atLeast: unreadable.first?.backup, say: say)
            } catch let error as CheckpointError where error.code != .unknown {
                unreadable.append((backup, UnreadableFile(backup.name, damage: "it is \(error)")))
            } catch let error as CheckpointError {
                throw UsageError(message: "\(backup.name) is \(error)")
            } catch let error as UnreadableFile
                where keys.keys == nil && !error.isDamaged && error.cause != .missing
            {
                throw UsageError(message: error.description)
            } catch let error as UnreadableFile { unreadable.append((backup, error)) }
            if unreadable.count == 1 || unreadable.last?.error.isDamaged == true {
                say("\(unreadable[unreadable.count - 1].error); looking for an earlier backup")
            }
        }
        throw UsageError(message: "no backup before that point can be read: \(unreadable[0].error)")
    }

    /// - Parameter damaged: a later backup that cannot be read, whose revision the result must reach.
    private static func restore(
        _ recovery: ArchiveRecovery, _ options: ServerOptions, atLeast damaged: StoredBackup?,
        say: (String) -> Void
    ) throws -> Restoration {
        try Restoration.restore(options) {
            try recovery.readBackup(into: $0)
        } then: { (store: any OrderedStore, backup: Restoration.Contents) in
            let result: ArchiveRecovery.Result = try recovery.replay(into: store, warn: say)
            if let damaged, result.revision < damaged.revision {
                throw UsageError(
                    message:
                        "\(damaged.name) cannot be read, and the other files end at revision \(result.revision). "
                        + "To restore that, use --to=\(result.revision)")
            }
            say(
                "replayed \(result.replayedCommands) archived commands, up to revision \(result.revision) of \(utcTime(result.unixMilliseconds))"
            )
            // Members that restore the same point form one cluster, whichever backups they have started from.
            var hash = StableHash()
            for number in [
                recovery.backup.file.timeline.clusterID, UInt64(result.revision),
                try store.read({ try StoreDigest(of: $0).value }),
            ] {
                hash.combine(number)
            }
            return Restoration.Contents(
                revision: result.revision, entries: backup.entries, digest: hash.value.low)
        }
    }
}
