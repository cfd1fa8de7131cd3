import CommandSupport
import Coordination
import Glibc
import NIOCore
import NIOPosix
import Runtime
import ScheduledBackups
import Synchronization

/// Takes a member's scheduled backups. The schedule continues from the newest backup at the destination, so restarts
/// neither skip nor add one.
final class BackupScheduler: Sendable {
    private static let maxRetrySeconds: Int = 60

    private let schedule: BackupSchedule
    private let series: BackupSeries
    private let server: Server
    private let state: BackupState
    private let log: Reporter
    /// A thread of its own, because a stalled destination must not hold up large reads.
    private let thread = NIOThreadPool(numberOfThreads: 1)
    private let isStopped: Atomic<Bool> = Atomic(false)
    /// The change archive has a gap, so the next backup must not wait for the interval.
    private let isBackupWanted: Atomic<Bool> = Atomic(false)
    private let archiver: Mutex<ChangeArchiver?> = Mutex(nil)

    init(_ schedule: BackupSchedule, of server: Server, state: BackupState, log: Reporter) {
        (self.schedule, self.server, self.state, self.log) = (schedule, server, state, log)
        series = BackupSeries(
            schedule.destination, member: server.options.name, clusterID: server.status.clusterID,
            keep: schedule.keep)
    }

    /// - Parameter queue: nil if the member archives no changes.
    func start(archiving queue: ArchiveQueue?) {
        thread.start()
        if let queue {
            let started = ChangeArchiver(queue, of: series, schedule, state: state, log: log) { [self] in
                isBackupWanted.store(true, ordering: .relaxed)
            }
            archiver.withLock { $0 = started }
            state.onArchiveStart(at: time(nil))
            started.start()
        }
        Task {
            var wait: Int = await attempt(secondsUntilDue)
            while true {
                for second in 0..<wait {
                    try await Task.sleep(for: .seconds(1))
                    if isBackupWanted.exchange(false, ordering: .relaxed) { break }
                    if (second + 1).isMultiple(of: checkSeconds),
                        (try? await thread.runIfActive(hasLostItsBackups)) == true
                    {
                        break
                    }
                }
                guard !isStopped.load(ordering: .relaxed) else { return }
                wait = await attempt(takeBackup)
            }
        }
    }

    /// Abandons a backup that is under way. It does not wait, because the destination may not respond.
    func stop() { isStopped.store(true, ordering: .relaxed) }

    /// Archives the last changes. Call it when the member has stopped.
    func finishArchive() async { await archiver.withLock { $0.take() }?.stop() }

    /// Runs a step, and returns the seconds until the next backup.
    private func attempt(_ step: @escaping @Sendable () throws -> Int) async -> Int {
        do { return try await thread.runIfActive(step) } catch {
            let retry: Int = min(schedule.intervalSeconds, Self.maxRetrySeconds)
            guard !isStopped.load(ordering: .relaxed) else { return retry }
            if error is StoreError { server.note(failedReading: error) }
            let reason: String = (error as? UsageError)?.message ?? "\(error)"
            state.onFailure(reason)
            log(
                .warning,
                "cannot take a scheduled backup to \(schedule.destination.description, as: "destination"): "
                    + "\(reason, as: "error"); trying again in \(retry) s")
            return retry
        }
    }

    /// How often the destination is listed between backups.
    private var checkSeconds: Int { schedule.directory == nil ? 60 : 5 }

    /// Somebody has emptied the destination, or mounted another volume there.
    @Sendable private func hasLostItsBackups() throws -> Bool {
        guard state.failure == nil, try series.entries().isEmpty else { return false }
        log(
            .warning,
            "\(schedule.destination.description, as: "destination") no longer has a backup of this member; taking one now"
        )
        return true
    }

    @Sendable private func secondsUntilDue() throws -> Int {
        guard let newest: BackupSeries.Entry = try series.entries().last else { return 0 }
        if server.status.revision < newest.revision {
            // The member is still catching up, or the cluster has lost data. A backup now records the loss for `prune`.
            _ = try? server.call(.linearizableRead, on: MultiThreadedEventLoopGroup.singleton.any())
            guard try server.read({ try LedgerReader($0).revision() }) >= newest.revision else { return 0 }
        }
        state.onSuccess(at: newest.unixSeconds)
        return remainingInterval(after: newest)
    }

    private func remainingInterval(after backup: BackupSeries.Entry) -> Int {
        min(max(0, backup.unixSeconds + schedule.intervalSeconds - time(nil)), schedule.intervalSeconds)
    }

    @Sendable private func takeBackup() throws -> Int {
        // Outdated backups of a member that is cut off would push good ones out.
        do { try server.call(.linearizableRead, on: MultiThreadedEventLoopGroup.singleton.any()) } catch {
            throw UsageError(
                message: "the member cannot confirm with a quorum that its data is current (\(error))")
        }
        let backup: BackupSeries.Entry
        do {
            let view: any OrderedView = try server.openView()
            defer { view.close() }
            backup = try series.add(view, at: time(nil)) {
                if isStopped.load(ordering: .relaxed) { throw CancellationError() }
            }
        }
        state.onSuccess(at: backup.unixSeconds)
        log(
            .info,
            "saved the scheduled backup \(backup.name, as: "file") to \(schedule.destination.description, as: "destination")"
        )
        do {
            if let last: BackupSeries.Entry = try series.prune(after: backup) {
                log(
                    .warning,
                    "the cluster's revision fell after the backup \(last.name, as: "file"), so it may have lost data; "
                        + "that backup and the earlier ones stay until you move or delete them")
            }
            try series.pruneSegments()
        } catch {
            log(
                .warning,
                "cannot delete old backups: \((error as? UsageError)?.message ?? "\(error)", as: "error")")
        }
        return max(1, remainingInterval(after: backup))
    }
}
