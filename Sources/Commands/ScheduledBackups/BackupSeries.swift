import Coordination
import Synchronization

/// The scheduled backups and archive segments of one member on one timeline. Members, clusters and timelines can share a
/// destination, because each deletes only its own files.
package final class BackupSeries: Sendable {
    /// A time that is further ahead of the clock than this is taken for an error of the clock at that time.
    private static let maxClockStepSeconds: Int = 86_400

    package let timeline: Timeline
    let destination: any BackupDestination
    /// The beginning of each name.
    let prefix: String
    /// This member's prefixes, also the one from before an upgrade.
    let ownPrefixes: [String]
    private let keep: Int
    private let latestTime: Mutex<Int> = Mutex(0)

    package init(_ destination: any BackupDestination, member: String, timeline: Timeline, keep: Int) {
        let safe: [Character] = member.prefix(100).map {
            $0.isASCII && ($0.isLetter || $0.isNumber || "-_.".contains($0)) ? $0 : "_"
        }
        (self.destination, self.timeline, self.keep) = (destination, timeline, keep)
        ownPrefixes = [timeline, timeline.beforeUpgrade].compactMap {
            $0.map { "\(String(safe))-\($0.inFileName)-" }
        }
        prefix = ownPrefixes[0]
    }

    /// Oldest first.
    package func backups() throws -> [StoredBackup] { try backups(withPrefixes: [prefix]) }

    /// Takes one request, however many backups there are.
    package func hasBackup() throws -> Bool {
        var found: Bool = false
        try destination.scan(prefix: prefix) {
            found = StoredBackup(name: $0) != nil
            return !found
        }
        return found
    }

    func backups(withPrefixes prefixes: [String]) throws -> [StoredBackup] {
        let found: [StoredBackup] = try prefixes.flatMap(destination.names(startingWith:)).compactMap(
            StoredBackup.init
        )
        .filter { prefixes.contains($0.file.series) }.sorted(by: StoredBackup.byTime)
        if let last: StoredBackup = found.last { noteFile(at: last.file.unixSeconds) }
        return found
    }

    func noteFile(at unixSeconds: Int) { latestTime.withLock { $0 = max($0, unixSeconds) } }

    /// A restore lists the segments from its backup's time on, so their names must not go back when the clock does.
    func timeOfSegment(sealedAt unixSeconds: Int) -> Int {
        latestTime.withLock { (latest: inout Int) in
            if !(0...Self.maxClockStepSeconds).contains(latest - unixSeconds) { latest = unixSeconds }
            return latest
        }
    }

    /// Saves the view, and returns the new backup.
    ///
    /// - Parameter checkCancellation: is called for each piece, and may throw.
    package func add(_ view: any OrderedReader, at unixSeconds: Int, checkCancellation: () throws -> Void)
        throws -> StoredBackup
    {
        // A crash leaves the draft of an unfinished backup behind.
        for name in try destination.names(startingWith: prefix) where name.hasSuffix(".tmp") {
            try destination.remove(name)
        }
        let revision: Int64 = try LedgerReader(view).revision()
        // Backups of one second sort by revision. After a loss of data, the new one must still sort after the old ones.
        let higher: Set<Int> = Set(try backups().filter { $0.revision > revision }.map(\.file.unixSeconds))
        var unixSeconds: Int = unixSeconds
        while higher.contains(unixSeconds) { unixSeconds += 1 }
        let backup = StoredBackup(
            series: prefix, timeline: timeline, unixSeconds: unixSeconds, revision: revision)
        noteFile(at: unixSeconds)
        var writer = try CheckpointWriter(of: view)
        var check = CheckpointStream()
        try destination.store(backup.name) { () throws -> [UInt8]? in
            try checkCancellation()
            guard let piece: [UInt8] = try writer.next()?.enveloped else {
                try check.expectEnd()
                return nil
            }
            try piece.withUnsafeBytes { try check.verify($0) }
            return piece
        }
        return backup
    }

    /// Deletes the oldest backups beyond the number to keep.
    ///
    /// If the revision falls from one backup to the next, the cluster has lost data, and the earlier backups may be its
    /// only copies. They stay, and so does the next one, so that the fall is still visible when the revision has caught up.
    ///
    /// - Returns: the last backup before such a fall.
    @discardableResult package func prune(after latest: StoredBackup) throws -> StoredBackup? {
        let all: [StoredBackup] = try backups(withPrefixes: ownPrefixes)
        // The clock may have gone back, so the latest backup need not have the highest time.
        let past: [StoredBackup] = all.filter { $0.file.unixSeconds <= latest.file.unixSeconds }
        let fall: Int? = past.indices.dropFirst().last { past[$0].revision < past[$0 - 1].revision }
        let older: [StoredBackup] = all.dropFirst(fall.map { $0 + 1 } ?? 0).filter {
            $0 != latest && $0.revision <= latest.revision
        }
        for backup in older.dropLast(keep - 1) { try destination.remove(backup.name) }
        return fall.map { past[$0 - 1] }
    }

    /// This member's backup with the highest revision on another timeline of the same cluster ID, if that is above `revision`.
    package func higherBackupOfOtherTimeline(than revision: Int64) throws -> StoredBackup? {
        let common = String(
            prefix.dropLast(timeline.inFileName.count + 1) + String(timeline.clusterID, radix: 16))
        return try destination.names(startingWith: common).compactMap(StoredBackup.init)
            .filter {
                !ownPrefixes.contains($0.file.series) && $0.file.timeline.clusterID == timeline.clusterID
            }
            .filter { $0.revision > revision }.max { $0.revision < $1.revision }
    }
}
