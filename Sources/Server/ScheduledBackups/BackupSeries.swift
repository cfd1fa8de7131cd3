import Coordination
import Synchronization

/// The scheduled backups and archive segments of one member on one timeline. Members, clusters and timelines can share a
/// destination, because a member deletes only its own files and those of its timeline's former members.
package final class BackupSeries: Sendable {
    /// A time that is further ahead of the clock than this is taken for an error of the clock at that time.
    private static let maxClockStepSeconds: Int = 86_400

    package let timeline: Timeline
    let destination: any BackupDestination
    /// The beginning of each name.
    let prefix: String
    /// This member's prefixes, also the one from before an upgrade.
    let ownPrefixes: [String]
    let keep: Int
    /// The names of backups whose time was found to be ahead of the clock. Once the clock has passed it, such a backup would
    /// look like a fall of the revision.
    let backupsAhead: Mutex<Set<String>> = Mutex([])
    private let latestTime: Mutex<Int> = Mutex(0)

    package init(_ destination: any BackupDestination, member: String, timeline: Timeline, keep: Int) {
        (self.destination, self.timeline, self.keep) = (destination, timeline, keep)
        ownPrefixes = [timeline, timeline.beforeUpgrade].compactMap {
            $0.map { Self.prefix(ofMember: member, on: $0) }
        }
        prefix = ownPrefixes[0]
    }

    static func prefix(ofMember name: String, on timeline: Timeline) -> String {
        let safe: [Character] = name.prefix(100).map {
            $0.isASCII && ($0.isLetter || $0.isNumber || "-_.".contains($0)) ? $0 : "_"
        }
        return "\(String(safe))-\(timeline.inFileName)-"
    }

    /// The backup from which the schedule continues. One that a fast clock has named does not count.
    package func latestBackup(at unixSeconds: Int) throws -> StoredBackup? {
        try backups().last { $0.file.unixSeconds <= unixSeconds + BackupCatalog.slackSeconds }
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
        let found: [StoredBackup] = try prefixes.flatMap(backups(ofSeries:)).sorted(by: StoredBackup.byTime)
        if let last: StoredBackup = found.last { noteFile(at: last.file.unixSeconds) }
        return found
    }

    /// Of any member, oldest first.
    func backups(ofSeries series: String) throws -> [StoredBackup] {
        try destination.names(startingWith: series).compactMap(StoredBackup.init).filter {
            $0.file.series == series
        }
        .sorted(by: StoredBackup.byTime)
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
        try removeDrafts(startingWith: prefix)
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

    /// A crash leaves the draft of an unfinished file behind.
    func removeDrafts(startingWith prefix: String) throws {
        for name in try destination.names(startingWith: prefix) where name.hasSuffix(".tmp") {
            try destination.remove(name)
        }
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
