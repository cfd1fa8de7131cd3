import TextForms

/// What a destination holds. It lists all backups, and of the far more numerous segments only those that are asked for.
package struct BackupCatalog {
    /// A segment is named after the time at which it was ended, which can be a little before that of a backup that needs it.
    static let slackSeconds: Int = 60
    /// How far the clock of another member is assumed to be behind, if it has no backup that tells.
    private static let clockSkewSeconds: Int = 3600

    package let destination: any BackupDestination
    /// Oldest first.
    private var backups: [Timeline: [StoredBackup]] = [:]
    private var segmentSeries: [Timeline: [String]] = [:]

    package init(_ destination: any BackupDestination) throws {
        self.destination = destination
        var start: String = ""
        while true {
            let (names, hasMore): ([String], Bool) = try destination.list(prefix: "", after: start)
            for name in names where name > start {
                start = name
                if let backup = StoredBackup(name: name) {
                    backups[backup.file.timeline, default: []].append(backup)
                } else if let file: StoredFile = StoredSegment(name: name)?.file {
                    segmentSeries[file.timeline, default: []].append(file.series)
                    // A colon sorts behind the digits with which the time begins.
                    start = StoredSegment.prefix + file.series + ":"
                }
            }
            guard hasMore, !names.isEmpty else { break }
        }
        // Members' clocks differ, so revisions give the order. Without a timeline, those can fall.
        backups = backups.mapValues { (list: [StoredBackup]) in
            list.sorted {
                $0.file.timeline.nonce == nil || $0.revision == $1.revision
                    ? StoredBackup.byTime($0, $1) : $0.revision < $1.revision
            }
        }
    }

    /// Those with a backup or a segment, in the order of their first backups.
    package var timelines: [Timeline] {
        func order(_ timeline: Timeline) -> (Int, String) {
            (backups[timeline]?.first?.file.unixSeconds ?? .max, timeline.description)
        }
        return Set(backups.keys).union(segmentSeries.keys).sorted { order($0) < order($1) }
    }

    /// Oldest first.
    package func backups(of timeline: Timeline) -> [StoredBackup] { backups[timeline] ?? [] }

    /// The segments that can follow a backup, by their first slot. Among them may be some that precede it.
    ///
    /// - Parameter isExhaustive: lists whole series, instead of relying on the times in their names.
    func segments(after backup: StoredBackup, isExhaustive: Bool = false) throws -> [StoredSegment] {
        let period: Range<Int> = unbrokenPeriod(around: backup)
        return try segments(of: backup.file.timeline) { (series: String) in
            guard !isExhaustive else { return 0 }
            guard series != backup.file.series else { return backup.file.unixSeconds - Self.slackSeconds }
            let own: [StoredBackup] = backups(of: backup.file.timeline).filter { $0.file.series == series }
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
        for series in segmentSeries[timeline] ?? [] {
            let prefix: String = StoredSegment.prefix + series
            try destination.scan(
                prefix: prefix, after: prefix + UTCTime(unixSeconds: max(0, since(series))).compact
            ) {
                if let segment = StoredSegment(name: $0), segment.file.series == series {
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
        guard backup.file.timeline.nonce == nil else { return .min ..< .max }
        let own: [StoredBackup] = backups(of: backup.file.timeline).filter {
            $0.file.series == backup.file.series
        }
        let falls: [Int] = zip(own, own.dropFirst()).filter { $1.revision < $0.revision }.map(
            \.1.file.unixSeconds)
        let time: Int = backup.file.unixSeconds
        return (falls.last { $0 <= time } ?? .min)..<(falls.first { $0 > time } ?? .max)
    }
}
