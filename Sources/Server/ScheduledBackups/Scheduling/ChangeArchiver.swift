import CommandSupport
import NIOPosix
import Runtime
import Synchronization

/// Stores the commands that a member applies beside its scheduled backups, once in each interval.
final class ChangeArchiver: Sendable {
    private struct Progress {
        /// Nil until the destination has been listed.
        var writer: ArchiveWriter?
        var hasFailed: Bool = false
    }

    private static let tick: Duration = .milliseconds(100)
    private static let stopPatience: Duration = .seconds(5)

    private let queue: ArchiveQueue
    private let series: BackupSeries
    private let interval: Duration
    private let destination: String
    private let state: BackupState
    private let log: Reporter
    private let onGap: @Sendable () -> Void
    /// A thread of its own, because a long backup must not delay the archive.
    private let thread = NIOThreadPool(numberOfThreads: 1)
    private let progress: Mutex<Progress> = Mutex(Progress())
    private let isStopping: Atomic<Bool> = Atomic(false)
    private let isFlushWanted: Atomic<Bool> = Atomic(false)
    private let isRunning: Atomic<Bool> = Atomic(false)

    /// - Parameter onGap: is called when the archive lacks slots, so that only a new backup lets it continue.
    init(
        _ queue: ArchiveQueue, of series: BackupSeries, _ schedule: BackupSchedule, state: BackupState,
        log: Reporter,
        onGap: @escaping @Sendable () -> Void
    ) {
        (self.queue, self.series, self.state, self.log, self.onGap) = (queue, series, state, log, onGap)
        (interval, destination) = (schedule.archiveInterval, schedule.destination.description)
    }

    func start() {
        thread.start()
        isRunning.store(true, ordering: .relaxed)
        Task {
            var isLast: Bool = false
            while !isLast {
                isLast = isStopping.load(ordering: .relaxed)
                let due: ContinuousClock.Instant = .now + interval
                let hasStored: Bool = (try? await thread.runIfActive(attempt)) == true
                while !isLast, !isStopping.load(ordering: .relaxed), .now < due,
                    !(hasStored && (queue.hasBacklog || isFlushWanted.exchange(false, ordering: .relaxed)))
                {
                    try? await Task.sleep(until: min(due, .now + Self.tick))
                }
            }
            isRunning.store(false, ordering: .relaxed)
        }
    }

    /// Does not wait for the end of the interval with the next upload.
    func flush() { isFlushWanted.store(true, ordering: .relaxed) }

    /// Stores what is left, unless the destination takes too long. Call it when the member applies no more commands.
    func stop() async {
        isStopping.store(true, ordering: .relaxed)
        let deadline: ContinuousClock.Instant = .now + Self.stopPatience
        while isRunning.load(ordering: .relaxed), .now < deadline {
            try? await Task.sleep(for: .milliseconds(10))
        }
    }

    @Sendable private func attempt() -> Bool {
        do {
            try storeQueue()
            if progress.withLock({ exchange(&$0.hasFailed, with: false) }) {
                log(.info, "archiving changes to \(destination, as: "destination") works again")
            }
            return true
        } catch {
            let reason: String = (error as? UsageError)?.message ?? "\(error)"
            state.onArchiveFailure(reason)
            if !progress.withLock({ exchange(&$0.hasFailed, with: true) }) {
                log(
                    .warning,
                    "cannot archive changes to \(destination, as: "destination"): \(reason, as: "error"); trying again"
                )
            }
            return false
        }
    }

    private func makeWriter() throws -> ArchiveWriter {
        let writer = try ArchiveWriter(series)
        if writer.hasFoundOpenGap {
            log(.info, "the change archive may have a gap after the latest backup; taking a backup")
            onGap()
        }
        return writer
    }

    private func storeQueue() throws {
        var writer: ArchiveWriter = try progress.withLock { $0.writer } ?? makeWriter()
        defer { progress.withLock { $0.writer = writer } }
        let now: Int = time(nil)
        for _ in 0..<queue.seal() {
            guard let sealed: ArchiveQueue.Sealed = queue.oldest else { break }
            let (segment, lastSlot): (ArchiveSegment, UInt64) = (sealed.segment, writer.lastSlot)
            try writer.add(segment, at: sealed.unixSeconds)
            queue.remove(segment)
            if segment.slots.lowerBound > lastSlot + 1 {
                log(
                    .info,
                    "the change archive continues at slot \(segment.slots.lowerBound, as: "slot") after a gap; taking a backup"
                )
                onGap()
            }
        }
        try writer.recordEnd()
        state.onArchiveSuccess(at: now)
        writer.deleteSomeMergedSegments()
    }
}
