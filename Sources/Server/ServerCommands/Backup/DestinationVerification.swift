import AdminAPI
import CommandSupport
import ScheduledBackups
import TextForms

/// `synod backup verify` for a directory or a bucket.
struct DestinationVerification {
    private let name: String
    private let timelines: [ArchiveVerification]

    init(of destination: any BackupDestination) throws {
        let catalog = try BackupCatalog(destination)
        name = destination.description
        timelines = try catalog.timelines.map { try ArchiveVerification(of: $0, in: catalog) }
        guard !timelines.isEmpty else { throw UsageError(message: "\(name) has no scheduled backup") }
    }

    /// Throws after it has printed the result, if that has a problem.
    func report(asJSON: Bool) throws(UsageError) {
        if asJSON {
            print((["timelines": timelines.map(Self.json)] as JSONValue).adminEncoded)
        } else {
            for timeline in timelines { print(Self.lines(timeline).joined(separator: "\n  ")) }
        }
        let count: Int = timelines.reduce(0) { $0 + $1.problems.count }
        guard count == 0 else {
            throw UsageError(message: "\(name) has \(count == 1 ? "a problem" : "\(count) problems")")
        }
        if !asJSON { print("\(name) is intact") }
    }

    private static func lines(_ result: ArchiveVerification) -> [String] {
        var lines: [String] = ["timeline \(result.timeline)"]
        if let last: StoredBackup = result.intactBackups.last {
            lines.append(
                "backups:  \(result.intactBackups.count) intact, the latest of revision \(last.revision) at "
                    + utcTime(Int64(last.file.unixSeconds) * 1000))
        }
        if result.intactSegments > 0 {
            let ranges: [String] = result.coverage.map { "\($0.lowerBound) to \($0.upperBound)" }
            lines.append(
                "segments: \(result.intactSegments) intact"
                    + (ranges.isEmpty ? "" : ", for revisions " + ranges.joined(separator: " and "))
                    + (result.lastUnixMilliseconds.map { ", the latest at \(utcTime($0))" } ?? ""))
        }
        if result.intactSegments == 0 {
            lines.append("segments: none, so only the backups themselves can be restored")
        }
        return lines + result.problems.map { "problem:  \($0)" }
    }

    private static func json(_ result: ArchiveVerification) -> JSONValue {
        [
            "timeline": result.timeline.description, "backups": result.intactBackups.map(\.name),
            "segments": result.intactSegments, "time": result.lastUnixMilliseconds.map(utcTime),
            "revisions": result.coverage.map {
                ["first": Int($0.lowerBound), "last": Int($0.upperBound)] as JSONValue
            },
            "problems": result.problems,
        ]
    }
}
