import CommandSupport
import ScheduledBackups

extension ServerFlag.Section {
    package static let backups = Self(title: "Scheduled backups")
}

let backupScheduleFlags: [ServerFlag] =
    [
        ServerFlag(
            name: "backup-to", section: .backups, kind: .text, standard: "",
            help: """
                Directory or s3://BUCKET/PREFIX to which this member saves backups of all APIs on a schedule. S3 needs \
                the environment variables AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY (and AWS_SESSION_TOKEN, if any), or \
                AWS_WEB_IDENTITY_TOKEN_FILE and AWS_ROLE_ARN. Empty turns scheduled backups off.
                """),
        ServerFlag(
            name: "backup-interval", section: .backups, kind: .duration, standard: "1h",
            help: "Time between scheduled backups, at least 1s."),
        ServerFlag(
            name: "backup-keep", section: .backups, kind: .unsigned, standard: "24",
            help:
                "Number of this member's scheduled backups to keep, from 1 to 10000. Older ones are deleted, also those of removed members."
        ),
        ServerFlag(
            name: "archive-interval", section: .backups, kind: .duration, standard: "0s",
            help: """
                How often this member saves its latest changes to --backup-to, at least 1s. With this archive, synod restore --to \
                recovers any revision or time since the oldest backup. 0 turns archiving off.
                """),
        ServerFlag(
            name: "backup-verify-interval", section: .backups, kind: .duration, standard: "24h",
            help: """
                How often this member restores its latest backup and archive into a temporary store, and compares that with \
                its own, at least 1s. 0 turns trial restores off.
                """),
        ServerFlag(
            name: BackupKeys.flagName, section: .backups, kind: .text, standard: "",
            help: """
                Path to a file with keys in the format of age-keygen, with which scheduled backups and the archive are \
                encrypted. The member reads it for each backup and segment, and takes a backup when it changes.
                """),
    ] + BackupLocation.s3Flags

extension BackupSchedule {

    /// Nil if the member takes no backups.
    package init?(_ values: FlagValues, environment: [String: String] = ProcessInput.environment)
        throws(UsageError)
    {
        let text: String = values["backup-to"]
        let location = BackupLocation(text, values, environment: environment)
        for flag in backupScheduleFlags where values[flag.name] != flag.standard {
            guard !text.isEmpty, location.isBucket || !flag.name.hasPrefix("backup-s3-") else {
                let needed: String =
                    flag.name.hasPrefix("backup-s3-") ? "--backup-to=s3://BUCKET/PREFIX" : "--backup-to"
                throw UsageError(message: "--\(flag.name) has no effect without \(needed)")
            }
        }
        guard !text.isEmpty else { return nil }
        guard let interval: Duration = values.duration("backup-interval"), interval >= .seconds(1) else {
            throw UsageError(message: "--backup-interval must be at least 1s")
        }
        let keep: Int = try values.integer("backup-keep", in: 1...10_000)
        let archiveInterval: Duration = try values.period("archive-interval")
        let trialInterval: Duration = try values.period("backup-verify-interval")
        guard location.isBucket || !text.contains("://") else {
            throw UsageError(message: "--backup-to must be a directory or s3://BUCKET/PREFIX")
        }
        let keyFile: String = values[BackupKeys.flagName]
        let keys = try BackupKeys(path: keyFile)
        guard keys.canReadOwnFiles || trialInterval == .zero else {
            throw UsageError(
                message:
                    "--\(BackupKeys.flagName) has only public keys, so the member cannot test its backups. "
                    + "Add a secret key, or set --backup-verify-interval=0")
        }
        // The keys are never kept, so that nothing is stored or tested with a key that the file no longer has.
        let destination = EncryptedDestination(
            try location.openUnencrypted(attempts: BackupLocation.serverAttempts)
        ) { try BackupKeys(path: keyFile) }
        self.init(
            destination: destination, intervalSeconds: Int(interval.components.seconds), keep: keep,
            archiveInterval: archiveInterval, trialInterval: trialInterval,
            directory: location.isBucket ? nil : text, keyFile: keyFile)
    }

}
