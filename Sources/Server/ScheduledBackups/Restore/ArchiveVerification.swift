import CommandSupport
import Coordination

/// Reads every file of one timeline, and checks that the segments connect its backups without a gap or a fork, and reach
/// the recorded end.
package struct ArchiveVerification {
    private struct Checked {
        let backup: StoredBackup
        let slot: UInt64
        let link: CommandLink
    }

    package private(set) var timeline: Timeline
    package private(set) var intactBackups: [StoredBackup] = []
    package private(set) var intactSegments: Int = 0
    /// The revisions that the archive can restore, each of them.
    package private(set) var coverage: [ClosedRange<Int64>] = []
    /// Of the last archived command.
    package private(set) var lastUnixMilliseconds: Int64?
    package private(set) var problems: [String] = []

    package init(of timeline: Timeline, in catalog: BackupCatalog) throws {
        self.timeline = timeline
        var backups: [Checked] = []
        for backup in catalog.backups(of: timeline) {
            do { backups.append(try Self.check(backup, in: catalog.destination)) } catch let file
                as UnreadableFile
            {
                try note(file)
            }
        }
        intactBackups = backups.map(\.backup)
        if backups.isEmpty { problems.append("there is no intact backup") }
        backups.sort { $0.slot < $1.slot }
        let unchecked: ArchiveVerification = self
        // A running member merges segments, so a pass that has missed one is repeated with a new listing.
        for _ in 0..<3 {
            self = unchecked
            if try checkArchive(in: catalog, between: backups[...]) { break }
        }
    }

    /// A missing file is no problem by itself, because a running member deletes old ones.
    private mutating func note(_ file: UnreadableFile) throws(UsageError) {
        if case .noKey(let message) = file.cause { throw UsageError(message: message) }
        if file.isDamaged { problems.append(file.description) }
    }

    private static func check(_ backup: StoredBackup, in destination: any BackupDestination) throws -> Checked
    {
        var (stream, linkRow): (CheckpointStream, [UInt8]) = (CheckpointStream(), [])
        let linkKey: [UInt8] = CommandLink.rowKey
        do {
            try destination.read(backup.name) { (bytes: [UInt8]) in
                try bytes.withUnsafeBytes {
                    try stream.receive($0) {
                        (
                            reader: inout CheckpointReader, kind: CheckpointPiece.Kind,
                            body: UnsafeRawBufferPointer
                        ) in
                        try reader.take(kind, body) {
                            (table: StoreTable, key: UnsafeRawBufferPointer, value: UnsafeRawBufferPointer) in
                            if table == .meta, key.elementsEqual(linkKey) { linkRow = Array(value) }
                        }
                    }
                }
            }
            try stream.expectEnd()
        } catch let error as CheckpointError { throw UnreadableFile(backup.name, damage: "it is \(error)") }
        guard let head: CheckpointHead = stream.contents.head, head.revision == backup.revision else {
            throw UnreadableFile(backup.name, damage: "its contents do not match its name")
        }
        return Checked(backup: backup, slot: head.slot, link: CommandLink(row: linkRow, at: head.slot))
    }

    /// Returns false if a segment has disappeared and left a gap.
    private mutating func checkArchive(in catalog: BackupCatalog, between all: ArraySlice<Checked>) throws
        -> Bool
    {
        let segments: [StoredSegment] = try catalog.segments(of: timeline)
        let downloads = SegmentDownloads(segments, from: catalog.destination)
        // A removed member leaves its old files behind, far before those that the others still keep.
        let spans: [String: ClosedRange<UInt64>] = Dictionary(
            segments.map { ($0.file.series, $0.slots) }
                + all.map { ($0.backup.file.series, $0.slot...$0.slot) }
        ) { min($0.lowerBound, $1.lowerBound)...max($0.upperBound, $1.upperBound) }
        var backups: ArraySlice<Checked> = all
        var (chain, end): (ArchiveChain?, UInt64?) = (nil, nil)
        var (hasMissedSegment, hasGap): (Bool, Bool) = (false, false)
        var lastSlot: UInt64 = 0
        while let segment: StoredSegment = downloads.next {
            let commands: AppliedCommands
            do { commands = try downloads.read() } catch let file as UnreadableFile {
                if file.cause == .missing {
                    hasMissedSegment = true
                } else {
                    lastSlot = max(lastSlot, segment.slots.upperBound)
                }
                try note(file)
                continue
            }
            intactSegments += 1
            lastSlot = max(lastSlot, segment.slots.upperBound)
            let first: UInt64 = segment.slots.lowerBound
            if chain.map({ first > $0.slot + 1 }) != false, chain?.skipEmptySlots(before: commands) != true {
                // Backups from before the archive was turned on are no fault, as long as a later one begins it.
                let skipped: Checked? = backups.prefix { $0.slot + 1 < first }.last
                backups = backups.drop { $0.slot + 1 < first }
                if let last: UInt64 = end ?? (backups.isEmpty ? skipped?.slot : nil), first > last + 1,
                    spans.values.contains(where: { $0.lowerBound <= last && $0.upperBound >= first })
                {
                    problems.append("no segment has the slots \(last + 1) to \(first - 1)")
                    hasGap = true
                }
                chain = backups.popFirst().map { begin(with: $0) }
            }
            if chain != nil || end != nil || backups.isEmpty { end = max(end ?? 0, segment.slots.upperBound) }
            do {
                try chain?.add(commands, of: segment.name)
                while let next: Checked = backups.first, let chain, next.slot <= chain.slot {
                    backups.removeFirst()
                    try chain.check(
                        slot: next.slot, link: next.link, revision: next.backup.revision, of: next.backup.name
                    )
                }
            } catch {
                problems.append(error.description)
                continue
            }
            guard chain != nil, let last: AppliedCommands.Item = commands.items.last,
                let range: ClosedRange<Int64> = coverage.popLast()
            else { continue }
            coverage.append(range.lowerBound...max(range.upperBound, last.revision))
            lastUnixMilliseconds = max(lastUnixMilliseconds ?? 0, last.unixMilliseconds)
        }
        for record in catalog.ends(of: timeline).reversed() {
            // The segments before a member's oldest backup have expired.
            let base: Checked? = all.first { $0.backup.file.series == record.file.series } ?? all.last
            let reached: UInt64 = max(lastSlot, base?.slot ?? 0)
            guard record.slot > reached else { continue }
            problems.append(record.shortfall(after: reached))
            return !hasMissedSegment
        }
        return !(hasMissedSegment && hasGap)
    }

    private mutating func begin(with checked: Checked) -> ArchiveChain {
        coverage.append(checked.backup.revision...checked.backup.revision)
        return ArchiveChain(slot: checked.slot, link: checked.link, of: checked.backup.name)
    }
}
