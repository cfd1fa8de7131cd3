import Automata
import CommandSupport
import Coordination
import TextForms

/// Point-in-time recovery: replays the archived commands that follow a backup.
///
/// Slots are the same on all members of a cluster, so the segment of any member can continue the backup of any other. No slot is
/// ever skipped, the segments must form one `ArchiveChain`, and each command must lead to the revision that the cluster had.
package struct ArchiveRecovery {
    package enum Target: Equatable, Sendable {
        case latest
        case point(PointInTime)
        /// The last command at or before that slot.
        case slot(UInt64)
    }

    package struct Result: Sendable {
        package let slot: UInt64
        package let revision: Int64
        package let replayedCommands: Int
        /// Of the last command that the restored state has, or else of the backup.
        package let unixMilliseconds: Int64
    }

    package let backup: StoredBackup
    private let catalog: BackupCatalog
    private let target: Target

    package init(of backup: StoredBackup, in catalog: BackupCatalog, to target: Target) {
        (self.backup, self.catalog, self.target) = (backup, catalog, target)
    }

    package func readBackup(into receive: ([UInt8]) throws -> Void) throws {
        try catalog.destination.read(backup.name, into: receive)
    }

    /// Takes a store that holds the backup to the target.
    ///
    /// - Parameter warn: hears of damaged segments whose slots another one has.
    package func replay(
        into store: any OrderedStore, warn: (String) -> Void, checkCancellation: () throws -> Void = {}
    )
        throws -> Result
    {
        var replay = try ArchiveReplay(store, to: target, backupTime: Int64(backup.file.unixSeconds) * 1000)
        guard !replay.hasReachedTarget else { return replay.result }
        var segments: [StoredSegment] = try catalog.segments(after: backup)
        var slotAtLastListing: UInt64?
        while true {
            let stop: Stop = try follow(segments, in: &replay, checkCancellation)
            let isComplete: Bool =
                replay.hasReachedTarget
                || stop.isEndOfArchive && !target.isPoint && missedEnd(after: replay.slot) == nil
                || replay.isAtTargetRevision && (stop.isEndOfArchive || slotAtLastListing == replay.slot)
            if isComplete {
                for file in stop.unreadable where file.error.isDamaged {
                    warn("the archive segment \(file.error); the restore does not need it")
                }
                return replay.result
            }
            // A running member may have merged segments since the listing, and a clock may have misnamed some.
            guard slotAtLastListing != replay.slot else { throw failure(at: stop, replay.result) }
            slotAtLastListing = replay.slot
            segments = try catalog.segments(after: backup, isExhaustive: true)
        }
    }

    /// The record that shows that a replay which stops at this slot has not reached the latest state.
    private func missedEnd(after slot: UInt64) -> StoredEnd? {
        guard target == .latest, let end: StoredEnd = catalog.end(after: backup), end.slot > slot else {
            return nil
        }
        return end
    }

    /// Why a pass over the segments has ended.
    private struct Stop {
        var unreadable: [(slots: ClosedRange<UInt64>, error: UnreadableFile)] = []
        var nextArchivedSlot: UInt64?
        var isEndOfArchive: Bool = false
    }

    private func follow(
        _ segments: [StoredSegment], in replay: inout ArchiveReplay, _ checkCancellation: () throws -> Void
    )
        throws -> Stop
    {
        var chain = ArchiveChain(slot: replay.slot, link: replay.link, of: replay.lastFile ?? backup.name)
        let downloads = SegmentDownloads(
            segments.filter { $0.slots.upperBound > replay.slot }, from: catalog.destination)
        var stop = Stop()
        // Segments that overlap the restored slots are read also when the target is reached, because they may show a fork.
        while let segment: StoredSegment = downloads.next {
            let isAhead: Bool = segment.slots.lowerBound > replay.slot + (replay.mayContinue ? 1 : 0)
            if isAhead, replay.hasReachedTarget { break }
            try checkCancellation()
            do {
                let commands: AppliedCommands = try downloads.read()
                guard !isAhead || chain.slot == replay.slot && chain.skipEmptySlots(before: commands) else {
                    stop.nextArchivedSlot = segment.slots.lowerBound
                    return stop
                }
                try chain.add(commands, of: segment.name)
                try replay.apply(commands, of: segment.name)
            } catch let error as UnreadableFile {
                guard !isAhead else {
                    stop.nextArchivedSlot = segment.slots.lowerBound
                    return stop
                }
                stop.unreadable.append((segment.slots, error))
            } catch let fork as ArchiveChain.Fork {
                // A fork beyond the target does not concern the restored state.
                if replay.hasReachedTarget || replay.isAtTargetRevision, fork.slot > replay.slot { continue }
                throw UsageError(
                    message:
                        "\(fork). Two clusters have archived under one name. Move the files of the unwanted one away, "
                        + "or restore a backup file instead")
            }
        }
        stop.isEndOfArchive =
            downloads.next == nil && stop.unreadable.allSatisfy { $0.slots.upperBound <= replay.slot }
        return stop
    }

    private func failure(at stop: Stop, _ reached: Result) -> UsageError {
        let needed: [String] = stop.unreadable.filter { $0.slots.upperBound > reached.slot }.map {
            "the archive segment \($0.error)"
        }
        let problem: String =
            if !needed.isEmpty {
                needed.joined(separator: "; ")
            } else if let next: UInt64 = stop.nextArchivedSlot {
                "an archive segment is missing: \(catalog.destination) has nothing for slots \(reached.slot + 1) to \(next - 1)"
            } else if let end: StoredEnd = missedEnd(after: reached.slot) {
                end.shortfall(after: reached.slot)
            } else {
                "the archive in \(catalog.destination) ends before --to, or its last segments are missing"
            }
        let time = UTCTime(unixSeconds: Int(reached.unixMilliseconds / 1000))
        return UsageError(
            message:
                "\(problem). The latest state before that is of \(time.rfc3339); to restore it, use --to=\(reached.revision)"
        )
    }
}

extension ArchiveRecovery.Target {
    fileprivate var isPoint: Bool { if case .point = self { true } else { false } }
}
