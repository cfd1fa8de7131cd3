import CommandSupport
import Coordination
import FileAccess
import Glibc
import NIOCore
import NIOPosix
import Runtime
import Synchronization

/// Takes a member's scheduled backups. The schedule continues from the newest backup at the destination, so restarts
/// neither skip nor add one, except after a gap in the change archive.
package final class BackupScheduler: Sendable {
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
    /// Applies while the archive has a gap, and doubles with each failure.
    private let gapRetrySeconds: Mutex<Int> = Mutex(1)
    private let archiver: Mutex<ChangeArchiver?> = Mutex(nil)
    /// The contents of the key file when it was last checked.
    private let keyFileContents: Mutex<[UInt8]?> = Mutex(nil)
    /// Nil if the member makes no trial restores.
    private let trials: BackupTrials?

    /// The server's cluster must have formed.
    package init(_ schedule: BackupSchedule, of server: Server, state: BackupState, log: Reporter) {
        (self.schedule, self.server, self.state, self.log) = (schedule, server, state, log)
        let timeline = Timeline(
            clusterID: server.status.clusterID, nonce: server.clusterIdentity?.formation ?? 0)
        series = BackupSeries(
            schedule.destination, member: server.options.name, timeline: timeline, keep: schedule.keep)
        trials =
            schedule.trialInterval == .zero
            ? nil : BackupTrials(schedule, of: series, on: server, state: state, log: log)
    }

    /// - Parameter queue: nil if the member archives no changes.
    package func start(archiving queue: ArchiveQueue?) {
        thread.start()
        if let queue {
            let started = ChangeArchiver(queue, of: series, schedule, state: state, log: log) { [self] in
                state.onArchiveGap()
                isBackupWanted.store(true, ordering: .relaxed)
            }
            archiver.withLock { $0 = started }
            state.onArchiveStart(at: time(nil))
            started.start()
        }
        Task {
            _ = try? await thread.runIfActive(hasNewKeys)
            var seconds: Int = await attempt(secondsUntilDue)
            while true {
                try await waitForNextBackup(at: .now + .seconds(seconds))
                guard !isStopped.load(ordering: .relaxed) else { return }
                seconds = await attempt(takeBackup)
            }
        }
    }

    /// Makes the trial restores meanwhile, so that no backup is taken or deleted during one.
    private func waitForNextBackup(at due: ContinuousClock.Instant) async throws {
        var second: Int = 0
        while .now < due, !isStopped.load(ordering: .relaxed) {
            try await Task.sleep(for: .seconds(1))
            second += 1
            if isBackupWanted.exchange(false, ordering: .relaxed) { return }
            if !schedule.keyFile.isEmpty, (try? await thread.runIfActive(hasNewKeys)) == true { return }
            if second.isMultiple(of: checkSeconds), (try? await thread.runIfActive(hasLostItsBackups)) == true
            {
                return
            }
            guard let trials, trials.isDue else { continue }
            try await thread.runIfActive { [self] in
                trials.run(
                    archiver: archiver.withLock { $0 }, takeBackup: { _ = try takeBackup() },
                    checkCancellation: checkCancellation)
            }
        }
    }

    private func checkCancellation() throws {
        if isStopped.load(ordering: .relaxed) { throw CancellationError() }
    }

    /// Abandons a backup that is under way. It does not wait, because the destination may not respond.
    package func stop() { isStopped.store(true, ordering: .relaxed) }

    /// Archives the last changes. Call it when the member has stopped.
    package func finishArchive() async { await archiver.withLock { $0.take() }?.stop() }

    /// Runs a step, and returns the seconds until the next backup.
    private func attempt(_ step: @escaping @Sendable () throws -> Int) async -> Int {
        do { return try await thread.runIfActive(step) } catch {
            let retry: Int = nextRetrySeconds()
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

    /// Retries begin sooner after a gap in the archive, because no later change can be restored until one succeeds.
    private func nextRetrySeconds() -> Int {
        let longest: Int = min(schedule.intervalSeconds, Self.maxRetrySeconds)
        guard state.hasOpenGap else { return longest }
        return gapRetrySeconds.withLock { exchange(&$0, with: min(2 * $0, longest)) }
    }

    /// How often the destination is listed between backups.
    private var checkSeconds: Int { schedule.directory == nil ? 60 : 5 }

    /// Somebody has emptied the destination, or mounted another volume there.
    @Sendable private func hasLostItsBackups() throws -> Bool {
        guard state.failure == nil, try !series.hasBackup() else { return false }
        log(
            .warning,
            "\(schedule.destination.description, as: "destination") no longer has a backup of this member; taking one now"
        )
        return true
    }

    /// New segments are useless without a backup that the same key decrypts.
    @Sendable private func hasNewKeys() throws -> Bool {
        guard !schedule.keyFile.isEmpty else { return false }
        let contents: [UInt8] = try LocalFile.read(schedule.keyFile, maxBytes: 1 << 20)
        guard let earlier: [UInt8] = keyFileContents.withLock({ exchange(&$0, with: contents) }),
            earlier != contents
        else { return false }
        log(
            .warning,
            "the key file \(schedule.keyFile, as: "file") has changed; taking a backup. Keep the earlier key until its backups have expired"
        )
        return true
    }

    @Sendable private func secondsUntilDue() throws -> Int {
        guard let newest: StoredBackup = try series.latestBackup(at: time(nil)) else {
            if let other: StoredBackup = try series.higherBackupOfOtherTimeline(than: try currentRevision()) {
                warnOfLoss(after: other)
            }
            return 0
        }
        if server.status.revision < newest.revision {
            // The member is still catching up, or the cluster has lost data. A backup now records the loss for `prune`.
            guard try currentRevision() >= newest.revision else { return 0 }
        }
        state.onSuccess(at: newest.file.unixSeconds)
        return remainingInterval(after: newest)
    }

    private func currentRevision() throws -> Int64 {
        _ = try? server.call(.linearizableRead, on: MultiThreadedEventLoopGroup.singleton.any())
        return try server.read { try LedgerReader($0).revision() }
    }

    private func warnOfLoss(after backup: StoredBackup) {
        state.backupBeforeLoss = backup.name
        log(
            .warning,
            "the cluster's revision fell after the backup \(backup.name, as: "file"), so it may have lost data; "
                + "that backup and the earlier ones stay until you move or delete them")
    }

    private func remainingInterval(after backup: StoredBackup) -> Int {
        min(max(0, backup.file.unixSeconds + schedule.intervalSeconds - time(nil)), schedule.intervalSeconds)
    }

    @Sendable private func takeBackup() throws -> Int {
        // Outdated backups of a member that is cut off would push good ones out.
        do { try server.call(.linearizableRead, on: MultiThreadedEventLoopGroup.singleton.any()) } catch {
            throw UsageError(
                message: "the member cannot confirm with a quorum that its data is current (\(error))")
        }
        let backup: StoredBackup = try state.closingGaps {
            let view: any OrderedView = try server.openView()
            defer { view.close() }
            let added: StoredBackup = try series.add(
                view, at: time(nil), checkCancellation: checkCancellation)
            try trials?.onBackup(added, of: view)
            return added
        }
        gapRetrySeconds.withLock { $0 = 1 }
        state.onSuccess(at: backup.file.unixSeconds)
        log(
            .info,
            "saved the scheduled backup \(backup.name, as: "file") to \(schedule.destination.description, as: "destination")"
        )
        do {
            if let last: StoredBackup = try series.prune(after: backup) { warnOfLoss(after: last) }
            try series.pruneSegments()
            try series.pruneFormerMembers(of: server.status.members.map(\.name))
        } catch {
            log(
                .warning,
                "cannot delete old backups: \((error as? UsageError)?.message ?? "\(error)", as: "error")")
        }
        return max(1, remainingInterval(after: backup))
    }
}
