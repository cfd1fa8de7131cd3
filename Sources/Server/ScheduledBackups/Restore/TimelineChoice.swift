import CommandSupport
import Coordination
import TextForms

/// Decides which timeline a restore follows. It never guesses between two that could both be meant.
package struct TimelineChoice {
    /// The end of what a timeline's files hold.
    private struct End {
        var revision: Int64
        var unixSeconds: Int
    }

    private let catalog: BackupCatalog
    /// Nil for the end of the archive.
    private let target: PointInTime?

    package init(in catalog: BackupCatalog, for target: PointInTime?) {
        (self.catalog, self.target) = (catalog, target)
    }

    /// - Parameter wanted: the value of `--from-cluster`: a cluster ID or a timeline. It is empty without the flag.
    package func choose(_ wanted: String) throws -> Timeline {
        let named: Timeline? = Timeline(wanted[...])
        guard wanted.isEmpty || named != nil else {
            throw UsageError(
                message:
                    "--from-cluster must be a cluster ID in hexadecimal, or a timeline in the form CLUSTER.NUMBER",
                exitCode: 2)
        }
        let all: [Timeline] = catalog.timelines.filter { !catalog.backups(of: $0).isEmpty }
        guard !all.isEmpty else {
            throw UsageError(message: "\(catalog.destination) has no scheduled backup")
        }
        // A timeline of release 0.4 can be named also if a later one has adopted its files.
        let matching: [Timeline] =
            wanted.contains(".")
            ? [named].compactMap(\.self).filter { !catalog.backups(of: $0).isEmpty }
            : all.filter { named == nil || $0.clusterID == named?.clusterID }
        guard !matching.isEmpty else {
            throw try refusal("has no scheduled backup of that cluster", all)
        }
        if target == nil, wanted.isEmpty, let later: Timeline = try laterTimelineWithoutBackup(than: all) {
            throw try refusal(
                "has later writes on timeline \(later), which cannot be restored because it has no backup",
                all)
        }
        let early: [Timeline] = matching.filter { !backups(of: $0).isEmpty }
        guard early.count != 1 else { return early[0] }
        guard !early.isEmpty else {
            let oldest: StoredBackup = catalog.backups(of: matching[0])[0]
            throw UsageError(
                message: "the oldest backup in \(catalog.destination), \(oldest.name), is newer than --to")
        }
        let ends: [Timeline: End] = Dictionary(uniqueKeysWithValues: try early.map { ($0, try end(of: $0)) })
        let reaching: [Timeline] = early.filter { ends[$0].map(reachesTarget) == true }
        // An upgrade from release 0.4 continues a history under a new name.
        let distinct: [Timeline] = reaching.filter { (old: Timeline) in
            !reaching.contains {
                $0.beforeUpgrade == old
                    && (target != nil || ends[$0]?.revision ?? 0 >= ends[old]?.revision ?? 0)
            }
        }
        guard distinct.count != 1 else { return distinct[0] }
        if distinct.isEmpty {
            throw try refusal("has no timeline that reaches --to; for the end of one, use --to=latest", early)
        }
        throw try refusal(
            "has \(distinct.count) timelines\(target == nil ? "" : " that reach --to")", distinct)
    }

    /// The backups from which the target can be reached, the nearest first.
    package func backups(of timeline: Timeline) -> [StoredBackup] {
        catalog.backups(of: timeline).reversed().filter { (backup: StoredBackup) in
            switch target {
            case nil: true
            case .revision(let revision)?: backup.revision <= revision
            case .time(let time)?: Int64(backup.file.unixSeconds + 1) * 1000 <= time
            }
        }
    }

    /// A new cluster archives its first writes before its first backup is complete.
    private func laterTimelineWithoutBackup(than others: [Timeline]) throws -> Timeline? {
        let time: Int = others.compactMap { catalog.backups(of: $0).last?.file.unixSeconds }.max() ?? 0
        return try catalog.timelines.first {
            try $0.nonce != nil && !others.contains($0)
                && !catalog.segments(of: $0, since: { _ in time }).isEmpty
        }
    }

    private func reachesTarget(_ end: End) -> Bool {
        switch target {
        case nil: true
        case .revision(let revision)?: end.revision >= revision
        case .time(let time)?: Int64(end.unixSeconds + 1) * 1000 > time
        }
    }

    private func end(of timeline: Timeline) throws -> End {
        guard let last: StoredBackup = catalog.backups(of: timeline).last else {
            return End(revision: 0, unixSeconds: 0)
        }
        var end = End(revision: last.revision, unixSeconds: last.file.unixSeconds)
        var segments: [StoredSegment] = try catalog.segments(after: last)
        if let recorded: StoredEnd = catalog.end(after: last),
            recorded.file.unixSeconds > last.file.unixSeconds,
            segments.allSatisfy({ $0.slots.upperBound < recorded.slot })
        {
            // The last segments are missing, so the timeline may reach any revision.
            return End(revision: .max, unixSeconds: recorded.file.unixSeconds)
        }
        segments.sort { $0.slots.upperBound > $1.slots.upperBound }
        for segment in segments {
            end.unixSeconds = max(end.unixSeconds, segment.file.unixSeconds)
            let item: AppliedCommands.Item?
            do { item = try catalog.destination.read(segment).items.last } catch is UnreadableFile {
                // What it held is unknown, so the timeline may reach any revision.
                end.revision = .max
                break
            }
            guard let item else { continue }
            end.revision = max(end.revision, item.revision)
            break
        }
        return end
    }

    private func refusal(_ problem: String, _ choices: [Timeline]) throws -> UsageError {
        let lines: [String] = try choices.map { (timeline: Timeline) in
            let (first, end): (StoredBackup, End) = (catalog.backups(of: timeline)[0], try end(of: timeline))
            return
                "\n  --from-cluster=\(timeline)  \(UTCTime(unixSeconds: first.file.unixSeconds).rfc3339) to "
                + "\(UTCTime(unixSeconds: end.unixSeconds).rfc3339), revisions \(first.revision) to "
                + (end.revision == .max ? "unknown" : "\(end.revision)")
        }
        return UsageError(
            message:
                "\(catalog.destination) \(problem). Each new, restored or forced cluster has a timeline of its own. "
                + "Choose one (the newest is last):" + lines.joined())
    }
}
