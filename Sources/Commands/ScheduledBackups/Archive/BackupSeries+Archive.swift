// The archive segments of one member, which stand beside its backups.
extension BackupSeries {
    /// Oldest first. It also removes the drafts that a crash has left behind, so no segment may be on its way.
    package func segmentsAtStartup() throws -> [StoredFile] {
        let names: [String] = try destination.names(startingWith: StoredFile.segmentPrefix + prefix)
        for name in names where name.hasSuffix(".tmp") { try destination.remove(name) }
        return names.compactMap(StoredFile.init).sorted {
            ($0.unixSeconds, $0.slots?.upperBound ?? 0) < ($1.unixSeconds, $1.slots?.upperBound ?? 0)
        }
    }

    package func add(_ segment: ArchiveSegment, at unixSeconds: Int) throws {
        try destination.store(
            StoredFile.name(ofSegment: segment.slots, in: prefix, at: unixSeconds),
            segment.encoded(clusterID: clusterID))
    }

    /// Deletes the segments that no remaining backup of this member needs.
    package func pruneSegments() throws {
        guard let oldest: Entry = try entries().first else { return }
        let slackSeconds: Int = 60
        for file in try destination.names(startingWith: StoredFile.segmentPrefix + prefix).compactMap(
            StoredFile.init)
        where file.unixSeconds < oldest.unixSeconds - slackSeconds {
            try destination.remove(file.name)
        }
    }
}
