import Coordination
import TextForms

// Which files expire. Retention counts backups and orders them by revision, because the time in a name is only as good as
// the clock was. It never touches the files of another cluster or of another current member.
extension BackupSeries {
    /// Deletes the oldest backups beyond the number to keep.
    ///
    /// If the revision falls from one backup to the next, the cluster has lost data, and the earlier backups may be its
    /// only copies. They stay, and so does the next one, so that the fall is still visible when the revision has caught up.
    ///
    /// - Returns: the last backup before such a fall.
    @discardableResult package func prune(after latest: StoredBackup) throws -> StoredBackup? {
        let all: [StoredBackup] = try backups(withPrefixes: ownPrefixes)
        // Backups that were named by another clock than the present one are compared only with each other.
        let ahead: Set<String> = backupsAhead.withLock { (names: inout Set<String>) in
            let found: [StoredBackup] = all.filter {
                names.contains($0.name) || $0.file.unixSeconds > latest.file.unixSeconds
            }
            // One with a higher revision is truly from before a loss, as when a virtual machine went back with its clock.
            names = Set(found.filter { $0.revision <= latest.revision }.map(\.name))
            return Set(found.map(\.name))
        }
        let groups: [[StoredBackup]] = [
            all.filter { ahead.contains($0.name) }, all.filter { !ahead.contains($0.name) },
        ]
        let older: [StoredBackup] = groups.flatMap { $0.dropFirst(Self.upToLastFall(in: $0).count) }
            .filter { $0 != latest && $0.revision <= latest.revision }.sorted { $0.revision < $1.revision }
        for backup in older.dropLast(keep - 1) { try destination.remove(backup.name) }
        return groups.compactMap { Self.upToLastFall(in: $0).dropLast().last }.last
    }

    /// The backups up to the last one whose revision is lower than its predecessor's. They must be in the order of time.
    private static func upToLastFall(in backups: [StoredBackup]) -> ArraySlice<StoredBackup> {
        let fall: Int? = backups.indices.dropFirst().last { backups[$0].revision < backups[$0 - 1].revision }
        return backups.prefix(fall.map { $0 + 1 } ?? 0)
    }

    /// Deletes the segments that no remaining backup of this member needs.
    package func pruneSegments() throws {
        let all: [StoredBackup] = try backups(withPrefixes: ownPrefixes)
        // If the oldest backup has a later time than another one, its name does not tell which segments follow it.
        guard let oldest: StoredBackup = all.first, all.allSatisfy({ $0.revision >= oldest.revision }) else {
            return
        }
        for series in ownPrefixes {
            var expiredSlot: UInt64?
            try scanSegments(of: series) { (segment: StoredSegment) in
                guard segment.file.unixSeconds < oldest.file.unixSeconds - BackupCatalog.slackSeconds else {
                    return false
                }
                try destination.remove(segment.name)
                expiredSlot = segment.slots.upperBound
                return true
            }
            guard let expiredSlot, let latest: StoredBackup = all.last else { continue }
            // Segments that a fast clock has named expire with the ones that follow them in the log.
            try scanSegments(of: series, since: latest.file.unixSeconds + BackupCatalog.clockSkewSeconds) {
                if $0.slots.upperBound <= expiredSlot { try destination.remove($0.name) }
                return true
            }
        }
    }

    /// Deletes the files of this timeline's former members that are older than all the backups that this member keeps.
    ///
    /// - Parameter members: the names of the cluster's members, whether they run or not. Nothing is deleted while one of
    ///   them is empty, because a member that has yet to publish its name could be any.
    package func pruneFormerMembers(of members: [String]) throws {
        let current: [String] = members.map { Self.prefix(ofMember: $0, on: timeline) }
        guard current.contains(prefix), !members.contains("") else { return }
        let own: [StoredBackup] = try backups()
        guard own.count >= keep, let oldest: StoredBackup = own.min(by: { $0.revision < $1.revision }) else {
            return
        }
        let catalog = try BackupCatalog(destination)
        let former: [String] = catalog.series(namedAfter: timeline).filter { !current.contains($0) }
        guard !former.isEmpty else { return }
        let oldestSlot: UInt64? = try slot(of: oldest)
        // A member with only public keys cannot read its backup, and has to rely on the clocks.
        func hasExpired(_ file: StoredFile, upTo slot: UInt64) -> Bool {
            oldestSlot.map { slot <= $0 }
                ?? (file.unixSeconds < oldest.file.unixSeconds - BackupCatalog.clockSkewSeconds)
        }
        for series in former {
            let backups: [StoredBackup] = try backups(ofSeries: series)
            guard Self.upToLastFall(in: backups).isEmpty else { continue }
            let expired: [StoredBackup] = backups.filter {
                ($0.revision, $0.file.unixSeconds) < (oldest.revision, oldest.file.unixSeconds)
            }
            for backup in expired { try destination.remove(backup.name) }
            // The remaining backups may need any of the segments.
            guard expired.count == backups.count else { continue }
            for end in try ends(of: series) where hasExpired(end.file, upTo: end.slot) {
                try destination.remove(end.name)
            }
            try scanSegments(of: series) {
                if hasExpired($0.file, upTo: $0.slots.upperBound) { try destination.remove($0.name) }
                return true
            }
            guard !expired.isEmpty else { continue }
            for kind in ["", StoredSegment.prefix, StoredEnd.prefix] {
                try removeDrafts(startingWith: kind + series)
            }
        }
    }

    private func scanSegments(
        of series: String, since unixSeconds: Int = 0, _ visit: (StoredSegment) throws -> Bool
    )
        throws
    {
        let start: String = StoredSegment.prefix + series
        try destination.scan(prefix: start, after: start + UTCTime(unixSeconds: unixSeconds).compact) {
            guard let segment = StoredSegment(name: $0), segment.file.series == series else { return true }
            return try visit(segment)
        }
    }

    /// Reads only the beginning of the backup. Nil if no key decrypts it.
    private func slot(of backup: StoredBackup) throws -> UInt64? {
        struct HeadFound: Error { let slot: UInt64 }
        var stream = CheckpointStream()
        do {
            try destination.read(backup.name) { (bytes: [UInt8]) in
                try bytes.withUnsafeBytes { try stream.verify($0) }
                if let head: CheckpointHead = stream.contents.head { throw HeadFound(slot: head.slot) }
            }
        } catch let found as HeadFound {
            return found.slot
        } catch let file as UnreadableFile {
            guard case .noKey = file.cause else { throw file }
            return nil
        }
        throw UnreadableFile(backup.name, damage: "it is truncated")
    }
}
