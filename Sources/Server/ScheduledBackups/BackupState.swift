import Coordination
import Synchronization

/// How a member's scheduled backups are going, for its metrics and for `synod admin doctor`.
package final class BackupState: Sendable {
    private struct Outcomes {
        var lastSuccess: Int = 0
        var failures: Int = 0
        var lastFailure: String?
        var archiveStart: Int = 0
        var lastArchiveSuccess: Int = 0
        /// Stands still while a gap is open, because no restore reaches the segments after it.
        var lastRestorable: Int = 0
        var gapsFound: Int = 0
        var gapsClosed: Int = 0
        var archiveFailures: Int = 0
        var lastArchiveFailure: String?
        var lastTrialSuccess: Int = 0
        var lastTrialFailure: String?
        var backupBeforeLoss: String?

        var hasOpenGap: Bool { gapsClosed < gapsFound }
    }

    /// How long the backup after a gap may take before the gap is reported.
    private static let gapPatienceSeconds: Int = 30

    private let intervalSeconds: Int
    private let archiveIntervalSeconds: Int
    private let trialIntervalSeconds: Int
    private let outcomes: Mutex<Outcomes> = Mutex(Outcomes())

    /// - Parameter intervalSeconds: 0 if the member takes no backups.
    package init(intervalSeconds: Int = 0, archiveIntervalSeconds: Int = 0, trialIntervalSeconds: Int = 0) {
        self.trialIntervalSeconds = trialIntervalSeconds
        (self.intervalSeconds, self.archiveIntervalSeconds) = (intervalSeconds, archiveIntervalSeconds)
    }

    /// 0 until the member begins to archive.
    package var archiveStartUnixSeconds: Int { outcomes.withLock { $0.archiveStart } }

    package func onArchiveStart(at unixSeconds: Int) { outcomes.withLock { $0.archiveStart = unixSeconds } }

    /// The archive has every command that the member applied before that time.
    package func onArchiveSuccess(at unixSeconds: Int) {
        outcomes.withLock {
            ($0.lastArchiveSuccess, $0.lastArchiveFailure) = (unixSeconds, nil)
            if !$0.hasOpenGap { $0.lastRestorable = unixSeconds }
        }
    }

    /// The archive lacks slots. The gap is open until a backup succeeds that begins after this call.
    package func onArchiveGap() { outcomes.withLock { $0.gapsFound += 1 } }

    package var hasOpenGap: Bool { outcomes.withLock { $0.hasOpenGap } }

    /// Runs a backup. If that succeeds, it closes the gaps that were found before it began.
    package func closingGaps(_ backUp: () throws -> StoredBackup) rethrows -> StoredBackup {
        let found: Int = outcomes.withLock { $0.gapsFound }
        let backup: StoredBackup = try backUp()
        outcomes.withLock { $0.gapsClosed = found }
        return backup
    }

    package func onArchiveFailure(_ reason: String) {
        outcomes.withLock { ($0.archiveFailures, $0.lastArchiveFailure) = ($0.archiveFailures + 1, reason) }
    }

    /// Nil unless the latest attempt to archive failed, or the backup after a gap has failed or is late.
    package var archiveFailure: String? {
        let current: Outcomes = outcomes.withLock { $0 }
        let lag: Int = current.lastArchiveSuccess - max(current.lastRestorable, current.archiveStart)
        let isGapOverdue: Bool =
            current.hasOpenGap && (current.lastFailure != nil || lag > Self.gapPatienceSeconds)
        return current.lastArchiveFailure
            ?? (isGapOverdue ? "the archive has a gap, and no backup has followed it yet" : nil)
    }

    /// The archive has every command that the member applied before this time.
    package var archivedUnixSeconds: Int { outcomes.withLock { $0.lastArchiveSuccess } }

    /// The name of a backup whose revision is higher than the cluster's has been since.
    package var backupBeforeLoss: String? {
        get { outcomes.withLock { $0.backupBeforeLoss } }
        set { outcomes.withLock { $0.backupBeforeLoss = newValue } }
    }

    package func onTrialSuccess(at unixSeconds: Int) {
        outcomes.withLock { ($0.lastTrialSuccess, $0.lastTrialFailure) = (unixSeconds, nil) }
    }

    package func onTrialFailure(_ reason: String) {
        outcomes.withLock { $0.lastTrialFailure = reason }
    }

    /// Nil unless the latest trial restore failed.
    package var trialFailure: String? { outcomes.withLock { $0.lastTrialFailure } }

    package func onSuccess(at unixSeconds: Int) {
        outcomes.withLock { ($0.lastSuccess, $0.lastFailure) = (unixSeconds, nil) }
    }

    package func onFailure(_ reason: String) {
        outcomes.withLock { ($0.failures, $0.lastFailure) = ($0.failures + 1, reason) }
    }

    /// Nil unless the latest attempt failed.
    package var failure: String? { outcomes.withLock { $0.lastFailure } }

    package var metrics: [ServiceMetric] {
        let current: Outcomes = outcomes.withLock { $0 }
        return [
            ServiceMetric(name: "backup_interval_seconds", value: .gauge(Double(intervalSeconds))),
            ServiceMetric(
                name: "backup_last_success_timestamp_seconds", value: .gauge(Double(current.lastSuccess))),
            ServiceMetric(name: "backup_failures_total", value: .counter(Double(current.failures))),
            ServiceMetric(name: "archive_interval_seconds", value: .gauge(Double(archiveIntervalSeconds))),
            ServiceMetric(
                name: "archive_last_success_timestamp_seconds",
                value: .gauge(Double(current.lastRestorable))),
            ServiceMetric(name: "archive_failures_total", value: .counter(Double(current.archiveFailures))),
            ServiceMetric(
                name: "backup_verify_interval_seconds", value: .gauge(Double(trialIntervalSeconds))),
            ServiceMetric(
                name: "backup_verify_last_success_timestamp_seconds",
                value: .gauge(Double(current.lastTrialSuccess))),
            ServiceMetric(
                name: "backup_verify_failed", value: .gauge(current.lastTrialFailure == nil ? 0 : 1)),
        ]
    }
}
