import TextForms

/// What a destination holds. It lists all backups, and of the far more numerous segments only those that are asked for.
///
/// Release 0.4 names its files after the cluster alone. Those that continue a timeline, from before an upgrade or after a
/// downgrade, count as files of that timeline.
package struct BackupCatalog {
    /// A segment is named after the time at which it was ended, which can be a little before that of a backup that needs it.
    static let slackSeconds: Int = 60
    /// How far the clock of another member is assumed to be behind, if it has no backup that tells.
    static let clockSkewSeconds: Int = 3600

    package let destination: any BackupDestination
    /// Oldest first.
    private var backups: [Timeline: [StoredBackup]] = [:]
    private var segmentSeries: [Timeline: [String]] = [:]
    private var ends: [Timeline: [StoredEnd]] = [:]
    /// The timelines that include files of release 0.4, with the period from which those come.
    private var adoptions: [Timeline: Range<Int>] = [:]

    package init(_ destination: any BackupDestination) throws {
        self.destination = destination
        var start: String = ""
        while true {
            let (names, hasMore): ([String], Bool) = try destination.list(prefix: "", after: start)
            for name in names where name > start {
                start = name
                if let backup = StoredBackup(name: name) {
                    backups[backup.file.timeline, default: []].append(backup)
                } else if let end = StoredEnd(name: name) {
                    ends[end.file.timeline, default: []].append(end)
                } else if let file: StoredFile = StoredSegment(name: name)?.file {
                    segmentSeries[file.timeline, default: []].append(file.series)
                    // A colon sorts behind the digits with which the time begins.
                    start = StoredSegment.prefix + file.series + ":"
                }
            }
            guard hasMore, !names.isEmpty else { break }
        }
        adoptFilesWithoutTimeline()
        // Members' clocks differ, so revisions give the order. Without a timeline, those can fall.
        for (timeline, list) in backups {
            backups[timeline] = list.sorted {
                timeline.nonce == nil || $0.revision == $1.revision
                    ? StoredBackup.byTime($0, $1) : $0.revision < $1.revision
            }
        }
    }

    /// A timeline adopts the files of its cluster ID from its formation until the next one, unless a member's revision falls
    /// among their backups, which shows that they are of several histories.
    private mutating func adoptFilesWithoutTimeline() {
        let all: Set<Timeline> = Set(backups.keys).union(segmentSeries.keys)
        for timeline in all where timeline.nonce != nil && all.contains(timeline.withoutNonce) {
            let start: Int = timeline.formationUnixSeconds
            let next: Int? = all.filter {
                $0 != timeline && $0.nonce != nil && $0.clusterID == timeline.clusterID
            }
            .map(\.formationUnixSeconds).filter { $0 >= start }.min()
            let period: Range<Int> = start..<(next ?? .max)
            let merged: [StoredBackup] =
                backups(of: timeline)
                + backups(of: timeline.withoutNonce).filter { period.contains($0.file.unixSeconds) }
            let hasFall: Bool = Dictionary(
                grouping: merged.sorted(by: StoredBackup.byTime), by: \.file.member
            ).values
                .contains { zip($0, $0.dropFirst()).contains { $1.revision < $0.revision } }
            guard !period.isEmpty, !hasFall else { continue }
            (backups[timeline], adoptions[timeline]) = (merged, period)
        }
    }

    /// The timeline that has adopted a file, or else the one in its name.
    private func timeline(of file: StoredFile) -> Timeline {
        adoptions.first { $0.key.withoutNonce == file.timeline && $0.value.contains(file.unixSeconds) }?.key
            ?? file.timeline
    }

    /// Those with a backup or a segment, in the order of their first backups.
    package var timelines: [Timeline] {
        func order(_ timeline: Timeline) -> (Int, String) {
            (backups[timeline]?.first?.file.unixSeconds ?? .max, timeline.description)
        }
        let adopted: [Timeline] = adoptions.keys.map(\.withoutNonce).filter { (old: Timeline) in
            backups(of: old).allSatisfy { timeline(of: $0.file) != old }
        }
        return Set(backups.keys).union(segmentSeries.keys).subtracting(adopted).sorted {
            order($0) < order($1)
        }
    }

    /// The series of all files that have this timeline in their names.
    func series(namedAfter timeline: Timeline) -> [String] {
        let files: [StoredFile] = backups(of: timeline).map(\.file) + ends(of: timeline).map(\.file)
        return Set(files.filter { $0.timeline == timeline }.map(\.series)).union(
            segmentSeries[timeline] ?? []
        ).sorted()
    }

    /// The end records of all members, the furthest last. They were listed before any segment, so a running member cannot
    /// get them ahead of a later listing.
    func ends(of timeline: Timeline) -> [StoredEnd] { (ends[timeline] ?? []).sorted { $0.slot < $1.slot } }

    /// The furthest end record on the timeline of a backup.
    func end(after backup: StoredBackup) -> StoredEnd? { ends(of: timeline(of: backup.file)).last }

    /// Oldest first.
    package func backups(of timeline: Timeline) -> [StoredBackup] { backups[timeline] ?? [] }

    /// The segments that can follow a backup, by their first slot. Among them may be some that precede it.
    ///
    /// - Parameter isExhaustive: lists whole series, instead of relying on the times in their names.
    func segments(after backup: StoredBackup, isExhaustive: Bool = false) throws -> [StoredSegment] {
        let period: Range<Int> = unbrokenPeriod(around: backup)
        let timeline: Timeline = self.timeline(of: backup.file)
        return try segments(of: timeline) { (series: String) in
            guard !isExhaustive else { return 0 }
            guard series != backup.file.series else { return backup.file.unixSeconds - Self.slackSeconds }
            let own: [StoredBackup] = backups(of: timeline).filter { $0.file.series == series }
            let earlier: Int? = own.last { $0.revision < backup.revision }?.file.unixSeconds
            let assumed: Int =
                min(own.first?.file.unixSeconds ?? .max, backup.file.unixSeconds) - Self.clockSkewSeconds
            return min(earlier ?? assumed, backup.file.unixSeconds) - Self.slackSeconds
        }.filter { period.contains($0.file.unixSeconds) }
    }

    /// By their first slot, and the longest first.
    ///
    /// - Parameter since: the time from which a series is listed.
    func segments(of timeline: Timeline, since: (_ series: String) -> Int = { _ in 0 }) throws
        -> [StoredSegment]
    {
        var found: [StoredSegment] = []
        let adopted: [String] = adoptions[timeline] == nil ? [] : segmentSeries[timeline.withoutNonce] ?? []
        for series in (segmentSeries[timeline] ?? []) + adopted {
            let prefix: String = StoredSegment.prefix + series
            try destination.scan(
                prefix: prefix, after: prefix + UTCTime(unixSeconds: max(0, since(series))).compact
            ) {
                if let segment = StoredSegment(name: $0), segment.file.series == series,
                    segment.file.timeline == timeline || self.timeline(of: segment.file) == timeline
                {
                    found.append(segment)
                }
                return true
            }
        }
        return found.sorted {
            ($0.slots.lowerBound, $1.slots.upperBound) < ($1.slots.lowerBound, $0.slots.upperBound)
        }
    }

    /// A member whose revision falls between two backups has lost its data, and uses the same slots for other commands.
    func unbrokenPeriod(around backup: StoredBackup) -> Range<Int> {
        guard timeline(of: backup.file).nonce == nil else { return .min ..< .max }
        let own: [StoredBackup] = backups(of: backup.file.timeline).filter {
            $0.file.series == backup.file.series
        }
        let falls: [Int] = zip(own, own.dropFirst()).filter { $1.revision < $0.revision }.map(
            \.1.file.unixSeconds)
        let time: Int = backup.file.unixSeconds
        return (falls.last { $0 <= time } ?? .min)..<(falls.first { $0 > time } ?? .max)
    }
}
