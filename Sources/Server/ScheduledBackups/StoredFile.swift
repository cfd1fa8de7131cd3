import TextForms

/// What the names of backups and of archive segments have in common: `MEMBER-TIMELINE-TIME-POSITION`.
package struct StoredFile: Equatable, Sendable {
    /// `MEMBER-TIMELINE-`.
    let series: String
    package let timeline: Timeline
    package let unixSeconds: Int

    /// Splits a name that has neither its extension nor the prefix of a segment.
    fileprivate static func parse(_ stem: Substring) -> (file: StoredFile, position: Substring)? {
        let parts: [Substring] = stem.utf8.split(
            separator: UInt8(ascii: "-"), omittingEmptySubsequences: false
        ).map { Substring($0) }
        guard parts.count >= 4, let timeline = Timeline(parts[parts.count - 3]),
            let unixSeconds: Int = UTCTime.unixSeconds(compact: parts[parts.count - 2])
        else { return nil }
        let series = String(stem[..<parts[parts.count - 2].startIndex])
        return (
            StoredFile(series: series, timeline: timeline, unixSeconds: unixSeconds), parts[parts.count - 1]
        )
    }

    var member: Substring { series.dropLast(timeline.inFileName.count + 2) }

    fileprivate var stem: String { "\(series)\(UTCTime(unixSeconds: unixSeconds).compact)-" }
}

/// A backup at a destination, by what its name says: `MEMBER-TIMELINE-TIME-rREVISION.backup`.
package struct StoredBackup: Equatable, Sendable {
    private static let suffix: String = ".backup"

    package let name: String
    package let file: StoredFile
    package let revision: Int64

    /// Nil for any other file.
    package init?(name: String) {
        guard name.hasSuffix(Self.suffix),
            let (file, position) = StoredFile.parse(name.dropLast(Self.suffix.count)),
            position.first == "r", let revision = Int64(position.dropFirst())
        else { return nil }
        (self.name, self.file, self.revision) = (name, file, revision)
    }

    init(series: String, timeline: Timeline, unixSeconds: Int, revision: Int64) {
        (file, self.revision) = (
            StoredFile(series: series, timeline: timeline, unixSeconds: unixSeconds), revision
        )
        name = "\(file.stem)r\(revision)\(Self.suffix)"
    }

    static func byTime(_ first: StoredBackup, _ second: StoredBackup) -> Bool {
        (first.file.unixSeconds, first.revision) < (second.file.unixSeconds, second.revision)
    }
}

/// An archive segment at a destination, by what its name says: `changes-MEMBER-TIMELINE-TIME-sFIRST_LAST.archive`.
package struct StoredSegment: Equatable, Sendable {
    static let prefix: String = "changes-"
    private static let suffix: String = ".archive"

    package let name: String
    package let file: StoredFile
    package let slots: ClosedRange<UInt64>

    /// Nil for any other file.
    package init?(name: String) {
        guard name.hasPrefix(Self.prefix), name.hasSuffix(Self.suffix),
            let (file, position) = StoredFile.parse(
                name.dropFirst(Self.prefix.count).dropLast(Self.suffix.count)),
            position.first == "s"
        else { return nil }
        let numbers: [UInt64] = position.dropFirst().split(separator: "_").compactMap {
            Int64($0).map(UInt64.init)
        }
        guard numbers.count == 2, numbers[0] <= numbers[1] else { return nil }
        (self.name, self.file, slots) = (name, file, numbers[0]...numbers[1])
    }

    init(series: String, timeline: Timeline, unixSeconds: Int, slots: ClosedRange<UInt64>) {
        (file, self.slots) = (StoredFile(series: series, timeline: timeline, unixSeconds: unixSeconds), slots)
        name = "\(Self.prefix)\(file.stem)s\(slots.lowerBound)_\(slots.upperBound)\(Self.suffix)"
    }
}

/// The record of how far a member's archive reaches: `archive-MEMBER-TIMELINE-TIME-sLAST.end`.
///
/// It is stored after the segment that it names, so it is never ahead of an intact archive, whenever the member crashes. The
/// name says everything, so that it can be read without a key. It sorts before the segments, so that a copy which goes by
/// name and is interrupted has the record.
struct StoredEnd: Equatable, Sendable {
    static let prefix: String = "archive-"
    private static let suffix: String = ".end"

    let name: String
    let file: StoredFile
    let slot: UInt64

    /// Nil for any other file.
    init?(name: String) {
        guard name.hasPrefix(Self.prefix), name.hasSuffix(Self.suffix),
            let (file, position) = StoredFile.parse(
                name.dropFirst(Self.prefix.count).dropLast(Self.suffix.count)),
            position.first == "s", let slot = UInt64(position.dropFirst())
        else { return nil }
        (self.name, self.file, self.slot) = (name, file, slot)
    }

    init(series: String, timeline: Timeline, unixSeconds: Int, slot: UInt64) {
        (file, self.slot) = (StoredFile(series: series, timeline: timeline, unixSeconds: unixSeconds), slot)
        name = "\(Self.prefix)\(file.stem)s\(slot)\(Self.suffix)"
    }

    /// The problem of an archive that ends at an earlier slot.
    func shortfall(after lastSlot: UInt64) -> String {
        "the last segments of the archive are missing: \(name) records that it reached slot \(slot), but it ends at slot \(lastSlot)"
    }
}
