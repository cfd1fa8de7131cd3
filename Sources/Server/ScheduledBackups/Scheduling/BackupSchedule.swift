/// The settings of a member's scheduled backups.
package struct BackupSchedule: Sendable {
    let destination: any BackupDestination
    let intervalSeconds: Int
    let keep: Int
    /// Zero if the member archives no changes.
    package let archiveInterval: Duration
    /// Zero if the member makes no trial restores.
    let trialInterval: Duration
    /// Nil for S3.
    package let directory: String?
    /// Empty if the member encrypts nothing.
    let keyFile: String

    package init(
        destination: any BackupDestination, intervalSeconds: Int, keep: Int, archiveInterval: Duration,
        trialInterval: Duration, directory: String?, keyFile: String
    ) {
        (self.destination, self.directory, self.keyFile) = (destination, directory, keyFile)
        (self.intervalSeconds, self.keep) = (intervalSeconds, keep)
        (self.archiveInterval, self.trialInterval) = (archiveInterval, trialInterval)
    }

    package func makeState() -> BackupState {
        BackupState(
            intervalSeconds: intervalSeconds, archiveIntervalSeconds: Int(archiveInterval.components.seconds),
            trialIntervalSeconds: Int(trialInterval.components.seconds))
    }
}
