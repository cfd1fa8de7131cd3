import AdminAPI
import CommandSupport
import Coordination
import Glibc
import Runtime
import Synchronization

/// Makes a member's trial restores when they are due. Its methods block, and run on the thread that takes the backups.
final class BackupTrials: Sendable {
    private static let maxFirstDelay: Duration = .seconds(600)
    private static let maxRetryDelay: Duration = .seconds(3600)
    private static let archivePatience: Duration = .seconds(300)
    /// What must stay free on the member's disk, so that a trial cannot make its writes fail.
    private static let spareBytes: Int = 256 << 20

    private let schedule: BackupSchedule
    private let series: BackupSeries
    private let server: Server
    private let state: BackupState
    private let log: Reporter
    private let due: Mutex<ContinuousClock.Instant>
    /// Without an archive, the live store can only be compared as it was when the backup was taken.
    private let candidate: Mutex<(backup: StoredBackup, expected: TrialRestore.Expectation)?> = Mutex(nil)

    init(
        _ schedule: BackupSchedule, of series: BackupSeries, on server: Server, state: BackupState,
        log: Reporter
    ) {
        (self.schedule, self.series, self.server, self.state, self.log) = (
            schedule, series, server, state, log
        )
        due = Mutex(.now + min(schedule.trialInterval, Self.maxFirstDelay))
    }

    var isDue: Bool { due.withLock { .now >= $0 } }

    func onBackup(_ backup: StoredBackup, of view: any OrderedReader) throws {
        let isLastBeforeTrial: Bool = due.withLock { $0 <= .now + .seconds(schedule.intervalSeconds + 1) }
        let expected: TrialRestore.Expectation? =
            schedule.archiveInterval == .zero && isLastBeforeTrial
            ? try TrialRestore.Expectation(of: view) : nil
        candidate.withLock { $0 = expected.map { (backup, $0) } }
    }

    /// - Parameter archiver: nil if the member archives no changes.
    func run(archiver: ChangeArchiver?, takeBackup: () throws -> Void, checkCancellation: () throws -> Void) {
        do {
            if archiver == nil, candidate.withLock({ $0 == nil }) { try takeBackup() }
            let subject: (backup: StoredBackup, expected: TrialRestore.Expectation)? =
                try archiver.map { try archivedState($0, checkCancellation) } ?? candidate.withLock { $0 }
            guard let (backup, expected) = subject else { return }
            try checkFreeSpace(for: 2 * server.status.storeBytesInUse)
            try ScratchStore.with(in: server.options.dataDirectory) { (store: any OrderedStore) in
                try TrialRestore.run(backup, at: schedule.destination, into: store, expecting: expected) {
                    try checkCancellation()
                    try checkFreeSpace(for: 0)
                }
            }
            state.onTrialSuccess(at: time(nil))
            due.withLock { $0 = .now + schedule.trialInterval }
            log(
                .info,
                "a trial restore from \(backup.name, as: "file") equals this member's store at revision \(expected.revision, as: "revision")"
            )
        } catch is CancellationError {
        } catch {
            let reason: String = (error as? UsageError)?.message ?? "\(error)"
            state.onTrialFailure(reason)
            due.withLock { $0 = .now + min(schedule.trialInterval, Self.maxRetryDelay) }
            log(
                .error,
                "a trial restore from \(schedule.destination.description, as: "destination") failed: \(reason, as: "error")"
            )
        }
    }

    /// Returns the present state when the archive has reached it.
    private func archivedState(_ archiver: ChangeArchiver, _ checkCancellation: () throws -> Void) throws
        -> (backup: StoredBackup, expected: TrialRestore.Expectation)
    {
        guard let backup: StoredBackup = try series.backups().max(by: { $0.revision <= $1.revision }) else {
            throw UsageError(message: "the destination has no backup of this member")
        }
        let expected: TrialRestore.Expectation
        do {
            let view: any OrderedView = try server.openView()
            defer { view.close() }
            expected = try TrialRestore.Expectation(of: view)
        }
        // A command reaches the archive's queue just after it has become visible in the store.
        let (moment, deadline): (Int, ContinuousClock.Instant) = (time(nil) + 1, .now + Self.archivePatience)
        while state.archivedUnixSeconds <= moment {
            try checkCancellation()
            guard .now < deadline else {
                throw UsageError(
                    message: "the archive is behind: \(state.archiveFailure ?? "the destination is slow")")
            }
            if time(nil) > moment { archiver.flush() }
            pause(.milliseconds(200))
        }
        return (backup, expected)
    }

    private func checkFreeSpace(for bytes: Int) throws {
        var disk = statvfs()
        guard statvfs(server.options.dataDirectory, &disk) == 0,
            case let free = Int(clamping: disk.f_bavail &* disk.f_frsize), free < bytes + Self.spareBytes
        else { return }
        throw UsageError(
            message:
                "the data directory has \(byteSize(free)) free, and a trial needs \(byteSize(bytes + Self.spareBytes))"
        )
    }
}
