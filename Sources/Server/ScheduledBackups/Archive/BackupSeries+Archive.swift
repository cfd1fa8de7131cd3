import TextForms

// The archive segments of one member, which stand beside its backups.
extension BackupSeries {
    /// The last slot that this member has archived since its previous backup, or 0, and whether its latest backup may be
    /// older than a gap.
    ///
    /// It also removes the drafts that a crash has left behind, so no segment may be on its way.
    func archiveAtStartup() throws -> (lastSlot: UInt64, hasOpenGap: Bool) {
        let own: String = StoredSegment.prefix + prefix
        let times: [Int] = try backups().sorted { $0.revision < $1.revision }.map(\.file.unixSeconds)
        let since: Int = times.count < 2 ? 0 : times.suffix(2).min() ?? 0
        try removeDrafts(startingWith: StoredEnd.prefix + prefix)
        var segments: [StoredSegment] = []
        try destination.scan(prefix: own, after: own + UTCTime(unixSeconds: since).compact) {
            (name: String) in
            if name.hasSuffix(".tmp") { try destination.remove(name) }
            guard let segment = StoredSegment(name: name) else { return true }
            segments.append(segment)
            noteFile(at: segment.file.unixSeconds)
            return true
        }
        var (lastSlot, hasOpenGap): (UInt64, Bool) = (0, false)
        for segment in segments.sorted(by: { $0.slots.lowerBound < $1.slots.lowerBound }) {
            // Names have whole seconds, so a backup of the same second may have come first.
            if segment.slots.lowerBound > lastSlot + 1, segment.file.unixSeconds >= times.last ?? 0 {
                hasOpenGap = true
            }
            lastSlot = max(lastSlot, segment.slots.upperBound)
        }
        return (lastSlot, hasOpenGap)
    }

    @discardableResult package func add(_ segment: ArchiveSegment, at unixSeconds: Int) throws
        -> StoredSegment
    {
        let stored = StoredSegment(
            series: prefix, timeline: timeline, unixSeconds: timeOfSegment(sealedAt: unixSeconds),
            slots: segment.slots)
        try destination.store(stored.name, segment.encoded(for: timeline))
        return stored
    }

    /// Records that the archive reaches a slot. The segment with that slot must have been stored.
    func addEnd(slot: UInt64, at unixSeconds: Int) throws -> StoredEnd {
        let end = StoredEnd(series: prefix, timeline: timeline, unixSeconds: unixSeconds, slot: slot)
        try destination.store(
            end.name, Array("This member has archived its changes up to slot \(slot).\n".utf8))
        return end
    }

    func ends(of series: String) throws -> [StoredEnd] {
        try destination.names(startingWith: StoredEnd.prefix + series).compactMap(StoredEnd.init)
            .filter { $0.file.series == series }
    }
}
