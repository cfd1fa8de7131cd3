/// Stores the segments of one member, and merges small ones so that a restore needs few requests.
///
/// Every 64th small segment is stored together with the 63 before it, which are then deleted. The archive is complete at each
/// step, and a crash leaves only redundant files behind.
package struct ArchiveWriter: Sendable {
    private static let segmentsPerMerge: Int = 64
    private static let mergedBytes: Int = 4 << 20
    /// Deletions are spread over the following uploads, which they would otherwise delay.
    private static let deletionsPerStep: Int = 2

    private let series: BackupSeries
    /// 0 if the destination has no recent segment of this member.
    package private(set) var lastSlot: UInt64
    /// Whether an earlier process may have stopped between a gap and the backup that must follow it.
    package let hasFoundOpenGap: Bool
    private var unmerged: (contents: ArchiveSegment, names: [String])?
    private var redundant: [String] = []
    /// The names of this member's end records at the destination.
    private var ends: [String]
    /// When the latest segment was ended, if no end record names it yet.
    private var unrecordedTime: Int?

    package init(_ series: BackupSeries) throws {
        self.series = series
        (lastSlot, hasFoundOpenGap) = try series.archiveAtStartup()
        ends = try series.ends(of: series.prefix).map(\.name)
    }

    /// If it throws, nothing has changed.
    package mutating func add(_ segment: ArchiveSegment, at unixSeconds: Int) throws {
        let isSmall: Bool = segment.byteCount < Self.mergedBytes / 4
        guard isSmall, let (earlier, names) = unmerged, earlier.isContinued(by: segment) else {
            let stored: StoredSegment = try series.add(segment, at: unixSeconds)
            (lastSlot, unmerged) = (segment.slots.upperBound, isSmall ? (segment, [stored.name]) : nil)
            unrecordedTime = unixSeconds
            return
        }
        let merged: ArchiveSegment = earlier.followed(by: segment)
        if names.count + 1 < Self.segmentsPerMerge, merged.byteCount < Self.mergedBytes {
            unmerged = (merged, names + [try series.add(segment, at: unixSeconds).name])
        } else {
            try series.add(merged, at: unixSeconds)
            (unmerged, redundant) = (nil, redundant + names)
        }
        (lastSlot, unrecordedTime) = (segment.slots.upperBound, unixSeconds)
    }

    /// Records the end of the segments that have been added, and then deletes the earlier record.
    package mutating func recordEnd() throws {
        guard let unixSeconds: Int = unrecordedTime else { return }
        let name: String = try series.addEnd(slot: lastSlot, at: unixSeconds).name
        // A record that cannot be deleted is still true, and the next process tries again.
        for earlier in ends where earlier != name { try? series.destination.remove(earlier) }
        (ends, unrecordedTime) = ([name], nil)
    }

    /// A file that cannot be deleted now is left to `pruneSegments`, which reports the error.
    package mutating func deleteSomeMergedSegments() {
        let count: Int = max(Self.deletionsPerStep, redundant.count - Self.segmentsPerMerge)
        for name in redundant.prefix(count) { try? series.destination.remove(name) }
        redundant = Array(redundant.dropFirst(count))
    }
}
