// The faults of a member's own files that stop writes or cost its vote.
extension MemberReport {
    var storageFaults: [Finding] {
        var findings: [Finding] = []
        if number("files_missing") > 0 {
            findings.append(
                Finding(
                    .error, "files-missing",
                    "The files of \(name) were deleted or moved, and it loses its data when it stops.",
                    remedy:
                        "Run synod backup --stale --endpoint against it before you restart it. See docs/operations/damage.md."
                ))
        }
        let full: [String] = readings("disk_full").filter { $0.value > 0 }.map {
            $0.label == "wal" ? "WAL" : $0.label
        }
        if !full.isEmpty {
            findings.append(
                Finding(
                    .error, "disk-full",
                    "\(name) has run out of disk space for its \(full.joined(separator: " and ")).",
                    remedy: "Free or add disk space on its machine."))
        }
        if number("vote_restored") > 0 {
            findings.append(
                Finding(
                    .warning, "restored-vote",
                    "\(name) started without its latest data, and has caught up from the other members.",
                    remedy:
                        "Unless you replaced its disk, check that \(configuration.dataDirectory) is on a persistent volume."
                ))
        }
        if number("unconfirmed_copy") > 0 {
            findings.append(
                Finding(
                    .error, "copied-directory",
                    "The data directory of \(name) is a copy, so it does not vote until it hears from the other voters.",
                    remedy: "Start the members that are down. See docs/operations/damage.md."))
        }
        if number("wal_damaged") > 0 {
            findings.append(
                Finding(
                    .error, "wal-damage", "The scrub has found damage in the WAL of \(name).",
                    remedy:
                        "Take a backup and check its disk. Restart it while all other members run, or restore the backup if it is the only one. See docs/operations/damage.md."
                ))
        }
        if number("wal_repair_pending") > 0 {
            findings.append(
                Finding(
                    .error, "wal-repair",
                    "The WAL of \(name) is damaged, and its repair needs the other members.",
                    remedy: "Start the members that are down. See docs/operations/damage.md."))
        }
        return findings
    }
}
