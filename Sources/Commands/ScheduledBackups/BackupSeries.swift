import Coordination
import TextForms

/// The scheduled backups of one member. They are named `MEMBER-CLUSTER-TIME-rREVISION.backup`, so members and clusters
/// can share a destination without deleting each other's files.
package struct BackupSeries: Sendable {
    package struct Entry: Equatable, Sendable {
        package let name: String
        package let unixSeconds: Int
        package let revision: Int64
    }

    private static let suffix: String = ".backup"

    let destination: any BackupDestination
    let prefix: String
    let clusterID: UInt64
    private let keep: Int

    package init(_ destination: any BackupDestination, member: String, clusterID: UInt64, keep: Int) {
        let safe: [Character] = member.prefix(100).map {
            $0.isASCII && ($0.isLetter || $0.isNumber || "-_.".contains($0)) ? $0 : "_"
        }
        (self.destination, self.clusterID, self.keep) = (destination, clusterID, keep)
        prefix = "\(String(safe))-\(String(clusterID, radix: 16))-"
    }

    /// Oldest first.
    package func entries() throws -> [Entry] {
        try destination.names(startingWith: prefix).compactMap(entry(named:))
            .sorted { ($0.unixSeconds, $0.revision) < ($1.unixSeconds, $1.revision) }
    }

    private func entry(named name: String) -> Entry? {
        let parts: [Substring] = name.dropFirst(prefix.count).dropLast(Self.suffix.count).split(
            separator: "-r")
        guard name.hasSuffix(Self.suffix), parts.count == 2,
            let time: Int = UTCTime.unixSeconds(compact: parts[0]),
            let revision = Int64(parts[1])
        else { return nil }
        return Entry(name: name, unixSeconds: time, revision: revision)
    }

    /// Saves the view, and returns the new backup.
    ///
    /// - Parameter checkCancellation: is called for each piece, and may throw.
    package func add(_ view: any OrderedReader, at unixSeconds: Int, checkCancellation: () throws -> Void)
        throws -> Entry
    {
        // A crash leaves the draft of an unfinished backup behind.
        for name in try destination.names(startingWith: prefix) where name.hasSuffix(".tmp") {
            try destination.remove(name)
        }
        let revision: Int64 = try LedgerReader(view).revision()
        // Backups of one second sort by revision. After a loss of data, the new one must still sort after the old ones.
        let higher: Set<Int> = Set(try entries().filter { $0.revision > revision }.map(\.unixSeconds))
        var unixSeconds: Int = unixSeconds
        while higher.contains(unixSeconds) { unixSeconds += 1 }
        let name: String = "\(prefix)\(UTCTime(unixSeconds: unixSeconds).compact)-r\(revision)\(Self.suffix)"
        var writer = try CheckpointWriter(of: view)
        try destination.store(name) {
            try checkCancellation()
            return try writer.next()?.enveloped
        }
        return Entry(name: name, unixSeconds: unixSeconds, revision: revision)
    }

    /// Deletes the oldest backups beyond the number to keep.
    ///
    /// If the revision falls from one backup to the next, the cluster has lost data, and the earlier backups may be its
    /// only copies. They stay, and so does the next one, so that the fall is still visible when the revision has caught up.
    ///
    /// - Returns: the last backup before such a fall.
    @discardableResult package func prune(after latest: Entry) throws -> Entry? {
        let all: [Entry] = try entries()
        // The clock may have gone back, so the latest backup need not have the highest time.
        let past: [Entry] = all.filter { $0.unixSeconds <= latest.unixSeconds }
        let fall: Int? = past.indices.dropFirst().last { past[$0].revision < past[$0 - 1].revision }
        let older: [Entry] = all.dropFirst(fall.map { $0 + 1 } ?? 0).filter {
            $0 != latest && $0.revision <= latest.revision
        }
        for entry in older.dropLast(keep - 1) { try destination.remove(entry.name) }
        return fall.map { past[$0 - 1] }
    }
}
