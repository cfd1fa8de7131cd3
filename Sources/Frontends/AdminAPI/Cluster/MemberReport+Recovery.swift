import Coordination

// What `synod admin doctor` says about a member's trial restores and change history.
extension MemberReport {
    /// A history that its size has cut below this is of little use after a mistake.
    private static let minReachSeconds: Int = 3600

    var recoveryFindings: [Finding] { lostData + trialRestores + historyReach }

    /// Facts that are no problem.
    var notes: [String] { trialNote + historyNote }

    private var lostData: [Finding] {
        guard let backup: String = configuration.backupBeforeLoss else { return [] }
        return [
            Finding(
                .warning, "lost-data",
                "The revision fell after \(name) took the backup \(backup), so the cluster may have lost data.",
                remedy:
                    "Restore that backup's timeline if you need its data. Otherwise move its files away, and restart \(name)."
            )
        ]
    }

    private var trialRestores: [Finding] {
        guard let reason: String = configuration.trialRestoreFailure else { return [] }
        return [
            Finding(
                .error, "backup-verify", "The latest trial restore of \(name) failed: \(reason).",
                remedy:
                    "Run synod backup verify on the destination, and take a backup with synod admin backup.")
        ]
    }

    private var trialNote: [String] {
        guard number("backup_verify_interval_seconds") > 0 else { return [] }
        let last: Int = number("backup_verify_last_success_timestamp_seconds")
        guard last > 0 else { return ["\(name) has made no successful trial restore since it started."] }
        return [
            "The last successful trial restore of \(name) was \(timeSpan(seconds: configuration.unixSeconds - last)) ago."
        ]
    }

    private func seconds(_ coverage: JournalReader.Coverage) -> Int {
        coverage.seconds(atUnixMilliseconds: Int64(configuration.unixSeconds) * 1000)
    }

    private var historyReach: [Finding] {
        reaches.compactMap { (reach: JournalReader.Reach) in
            let coverage: JournalReader.Coverage = reach.values ?? reach.changes
            guard coverage.isCutBySize, seconds(coverage) < Self.minReachSeconds else { return nil }
            return Finding(
                .warning, "history-reach",
                "The change history of \(name) is full, so \(reach.values == nil ? "the history" : "undo") of "
                    + "\(StorageUsage.apiName(of: reach.space)) reaches back only \(timeSpan(seconds: seconds(coverage))).",
                remedy: "Raise --history-max-bytes, or find the busiest writer with synod admin top.")
        }
    }

    private var historyNote: [String] {
        guard !reaches.isEmpty else { return [] }
        let parts: [String] = reaches.map { (reach: JournalReader.Reach) in
            let values: JournalReader.Coverage? = reach.values.flatMap {
                $0.after > reach.changes.after ? $0 : nil
            }
            return "\(StorageUsage.apiName(of: reach.space)) \(timeSpan(seconds: seconds(reach.changes)))"
                + (values.map { " (values \(timeSpan(seconds: seconds($0))))" } ?? "")
        }
        return ["The change history of \(name) reaches back: \(parts.joined(separator: ", "))."]
    }
}

/// A duration for people, such as `3 h`.
package func timeSpan(seconds: Int) -> String {
    seconds < 120 ? "\(max(0, seconds)) s" : seconds < 7200 ? "\(seconds / 60) min" : "\(seconds / 3600) h"
}
