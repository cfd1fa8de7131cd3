import Automata
import CommandSupport
import Coordination
import TextForms

/// Point-in-time recovery: chooses a backup at a destination, and replays the archived commands that follow it.
///
/// Slots are the same on all members of a cluster, so the segment of any member can continue the backup of any other. After
/// each command the revision is compared with the one that the cluster had, and no slot is ever skipped.
package struct ArchiveRecovery {
    package struct Result: Sendable {
        package let slot: UInt64
        package let revision: Int64
        package let replayedCommands: Int
        /// Of the last change that the restored state has, or else of the backup.
        package let unixMilliseconds: Int64
    }

    package let backup: StoredFile
    private let destination: any BackupDestination
    /// Nil for the end of the archive.
    private let target: PointInTime?
    /// By their first slot.
    private let segments: [(slots: ClosedRange<UInt64>, file: StoredFile)]

    /// - Parameter clusterID: needed only if the destination has the backups of several clusters.
    package init(from destination: any BackupDestination, to target: PointInTime?, clusterID: UInt64?) throws
    {
        (self.destination, self.target) = (destination, target)
        let files: [StoredFile] = try destination.names(startingWith: "").compactMap(StoredFile.init)
            .filter { $0.clusterID == clusterID ?? $0.clusterID }
        let backups: [StoredFile] = files.filter { $0.revision != nil }.sorted {
            ($0.unixSeconds, $0.revision ?? 0) < ($1.unixSeconds, $1.revision ?? 0)
        }
        guard let oldest: StoredFile = backups.first else {
            throw UsageError(
                message: "\(destination) has no scheduled backup\(clusterID == nil ? "" : " of that cluster")"
            )
        }
        let latest: [UInt64: String] = Dictionary(backups.map { ($0.clusterID, $0.name) }) { $1 }
        guard latest.count == 1 else {
            let choices: [String] = latest.map {
                "\n  --from-cluster=\(String($0.key, radix: 16))  (latest backup: \($0.value))"
            }
            throw UsageError(
                message: "\(destination) has the backups of \(latest.count) clusters; choose one:"
                    + choices.sorted().joined())
        }
        guard let backup: StoredFile = backups.last(where: { Self.precedes($0, target) }) else {
            throw UsageError(
                message: "the oldest backup in \(destination), \(oldest.name), is newer than --to")
        }
        self.backup = backup
        let period: Range<Int> = Self.unbrokenPeriod(around: backup, in: backups)
        segments = files.filter { $0.clusterID == backup.clusterID && period.contains($0.unixSeconds) }
            .compactMap { (file: StoredFile) in file.slots.map { ($0, file) } }.sorted {
                $0.slots.lowerBound < $1.slots.lowerBound
            }
    }

    private static func precedes(_ backup: StoredFile, _ target: PointInTime?) -> Bool {
        switch target {
        case nil: true
        case .revision(let revision)?: backup.revision ?? .max <= revision
        case .time(let time)?: Int64(backup.unixSeconds + 1) * 1000 <= time
        }
    }

    /// A member whose revision falls between two backups has lost its data, and uses the same slots for other commands.
    private static func unbrokenPeriod(around backup: StoredFile, in backups: [StoredFile]) -> Range<Int> {
        let own: [StoredFile] = backups.filter { $0.series == backup.series }
        let falls: [Int] = zip(own, own.dropFirst()).filter { $1.revision ?? 0 < $0.revision ?? 0 }.map(
            \.1.unixSeconds)
        return
            (falls.last { $0 <= backup.unixSeconds } ?? .min)..<(falls.first { $0 > backup.unixSeconds }
            ?? .max)
    }

    package func readBackup(into receive: @escaping ([UInt8]) throws -> Void) throws {
        try destination.read(backup.name, into: receive)
    }

    /// Takes a store that holds the backup to the target. `warn` hears of damaged segments that another one has replaced.
    package func replay(into store: any OrderedStore, warn: (String) -> Void) throws -> Result {
        var replay = try ArchiveReplay(
            store, to: target, backupTime: Int64(backup.unixSeconds) * 1000)
        var (position, candidates): (Int, [(slots: ClosedRange<UInt64>, file: StoredFile)]) = (0, [])
        while !replay.hasReachedTarget {
            let next: UInt64 = replay.slot + 1
            while position < segments.count, segments[position].slots.lowerBound <= next {
                candidates.append(segments[position])
                position += 1
            }
            candidates.removeAll { $0.slots.upperBound < next }
            guard !candidates.isEmpty else {
                try checkEnd(
                    of: replay, nextArchivedSlot: segments.dropFirst(position).first?.slots.lowerBound)
                break
            }
            let (file, commands): (StoredFile, AppliedCommands) = try readAny(
                of: candidates, after: replay, warn: warn)
            try replay.apply(commands, of: file)
        }
        return replay.result
    }

    private func readAny(
        of candidates: [(slots: ClosedRange<UInt64>, file: StoredFile)], after replay: ArchiveReplay,
        warn: (String) -> Void
    ) throws -> (StoredFile, AppliedCommands) {
        var problems: [String] = []
        for (slots, file) in candidates.sorted(by: { $0.slots.upperBound > $1.slots.upperBound }) {
            var bytes: [UInt8] = []
            try destination.read(file.name) {
                bytes += $0
                guard bytes.count <= 256 << 20 else {
                    throw UsageError(message: "\(file.name) is too large for an archive segment")
                }
            }
            do {
                let (clusterID, commands): (UInt64, AppliedCommands) = try ArchiveSegment.decode(bytes)
                guard clusterID == file.clusterID, commands.slots == slots else {
                    throw ArchiveSegment.Damage(description: "its contents do not match its name")
                }
                for problem in problems { warn("\(problem); using \(file.name) instead") }
                return (file, commands)
            } catch let damage as ArchiveSegment.Damage {
                problems.append("the archive segment \(file.name) is damaged: \(damage)")
            }
        }
        throw UsageError(message: problems.joined(separator: "; ") + ". " + Self.advice(replay))
    }

    private func checkEnd(of replay: ArchiveReplay, nextArchivedSlot: UInt64?) throws(UsageError) {
        if let nextArchivedSlot {
            throw UsageError(
                message:
                    "an archive segment is missing: \(destination) has nothing for slots \(replay.slot + 1) to "
                    + "\(nextArchivedSlot - 1). " + Self.advice(replay))
        }
        guard target != nil else { return }
        throw UsageError(
            message: "the archive in \(destination) ends before --to, or its last segments are missing. "
                + Self.advice(replay))
    }

    private static func advice(_ replay: ArchiveReplay) -> String {
        let result: Result = replay.result
        return
            "The latest state before that is of \(UTCTime(unixSeconds: Int(result.unixMilliseconds / 1000)).compact); to restore it, use "
            + "--to=\(result.revision)"
    }
}
