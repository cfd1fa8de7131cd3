import Coordination

// The checks of `synod admin doctor` that each member runs on itself. docs/operations/admin.md lists their thresholds.
extension MemberReport {
    var findings: [Finding] {
        storageFaults + space + history + disk + certificates + listeners + backups + archive + backupLocation
            + conflictFindings + recoveryFindings + reverseConnections
    }

    /// Two members that both depend on reverse connections cannot reach each other.
    private var reverseConnections: [Finding] {
        guard case let count = number("reverse_connections"), count > 0 else { return [] }
        return [
            Finding(
                .warning, "reverse-connection",
                "\(name) cannot connect to \(count) of its peers, and depends on connections that they open.",
                remedy:
                    "Search its log for \"reverse connection\". Open that peer's port, or correct its URL with synod admin member update."
            )
        ]
    }

    private var space: [Finding] {
        var findings: [Finding] = []
        let (total, used): (Int, Int) = (status.storeBytes, status.storeBytesInUse)
        if quotaBytes > 0, used > quotaBytes / 5 * 4 {
            findings.append(
                Finding(
                    used >= quotaBytes ? .error : .warning, "store-quota",
                    "\(name) uses \(byteSize(used)) of its storage quota of \(byteSize(quotaBytes)).",
                    remedy:
                        "See what takes the space with synod admin du. Compact the history, delete data, or raise --quota-backend-bytes."
                ))
        }
        for (api, quota) in readings("storage_quota_bytes") where quota > 0 {
            let usage: Int = number("storage_usage_bytes", label: api)
            guard Double(usage) > quota * 0.8 else { continue }
            findings.append(
                Finding(
                    Double(usage) >= quota ? .error : .warning, "api-quota",
                    "The \(api) API uses \(byteSize(usage)) of its quota of "
                        + "\(byteSize(number("storage_quota_bytes", label: api))) on \(name).",
                    remedy:
                        "Find the data with synod admin du \(api) and delete it, or raise --api-quota-bytes.")
            )
        }
        for (prefix, quota) in readings("prefix_quota_bytes") {
            let usage: Int = number("prefix_usage_bytes", label: prefix)
            guard Double(usage) > quota * 0.8 else { continue }
            findings.append(
                Finding(
                    .warning, "prefix-quota",
                    "The prefix \(prefix) uses \(byteSize(usage)) of its quota of \(byteSize(number("prefix_quota_bytes", label: prefix))) on \(name).",
                    remedy: "Find the data with synod admin du and delete it, or raise --prefix-quota-bytes.")
            )
        }
        if total - used > max(used, 256 << 20) {
            findings.append(
                Finding(
                    .warning, "fragmentation",
                    "The store file of \(name) has \(byteSize(total)), of which only \(byteSize(used)) is in use.",
                    remedy: "Run synod admin defrag \(name)."))
        }
        if let free: Int = configuration.freeDiskBytes, free < max(used, 256 << 20) {
            findings.append(
                Finding(
                    .warning, "disk-space",
                    "The disk of \(name) has only \(byteSize(free)) free. A repair or defragmentation needs space for "
                        + "a second copy of the store.",
                    remedy: "Free or add disk space for \(configuration.dataDirectory)."))
        }
        return findings
    }

    private var history: [Finding] {
        let kept: Int64 =
            status.revision - max(status.compactRevision, 0) - skipped.count(above: status.compactRevision)
        let limit: Int64 = status.compactRevision > 0 ? 1_000_000 : 10_000
        guard !configuration.compactsAutomatically, kept > limit,
            number("storage_usage_bytes", label: "etcd") > 1 << 20
        else { return [] }
        return [
            Finding(
                .warning, "history",
                "\(name) keeps etcd's history of the last \(kept) revisions, and does not compact it by itself.",
                remedy: "Run synod admin compact, and start the members with --auto-compaction-retention=8h.")
        ]
    }

    private var disk: [Finding] {
        var findings: [Finding] = []
        if !configuration.usesFsync {
            findings.append(
                Finding(
                    .warning, "fsync",
                    "\(name) does not call fsync, so a power failure loses acknowledged writes.",
                    remedy: "Restart it without --unsafe-no-fsync."))
        }
        if case .histogram(let bounds, let counts, let count, _)? =
            metrics.first(where: { $0.name == "wal_sync_seconds" })?.value,
            let fast: UInt64 = Array(zip(bounds, counts)).last(where: { $0.0 <= 0.065 })?.1,
            count >= 100, count - min(fast, count) > count / 100
        {
            findings.append(
                Finding(
                    .warning, "slow-disk",
                    "\(count - fast) of the \(count) WAL fsyncs since \(name) started took more than 64 ms.",
                    remedy: "Move the WAL to a faster or less busy disk with --wal-dir."))
        }
        if number("store_repairs_total") + number("wal_repairs_total") + number("store_rewritten_pages_total")
            > 0
        {
            findings.append(
                Finding(
                    .warning, "damage", "\(name) has repaired its files since it started.",
                    remedy: "Unless its machine lost power, check its disk. See docs/operations/damage.md."))
        }
        return findings
    }

    private var certificates: [Finding] {
        readings("certificate_expiry_days").filter { $0.value < 30 }.map { (file: String, days: Double) in
            Finding(
                days < 7 ? .error : .warning, "certificate",
                "The certificate \(file) on \(name) "
                    + (days < 0 ? Finding.expired : "expires within \(Int(days) + 1) days."),
                remedy: "Replace the file. The server reloads it without a restart.")
        }
    }

    private var listeners: [Finding] {
        configuration.openListeners.map { (listener: String, address: String) in
            Finding(
                .warning, "open-listener",
                "The \(listener) listener of \(name) on \(address) accepts connections from other machines without "
                    + "authentication.",
                remedy: listener == "peers"
                    ? "Use https peer URLs with --peer-trusted-ca-file. See docs/operations/tls.md."
                    : "Secure it, or close it with --apis. See docs/operations/security.md.")
        }
    }

    private var archive: [Finding] {
        let (interval, last): (Int, Int) = (
            number("archive_interval_seconds"), number("archive_last_success_timestamp_seconds")
        )
        let since: Int = max(last, configuration.archiveStartUnixSeconds)
        let isStalled: Bool =
            interval > 0 && since > 0 && configuration.unixSeconds - since > 3 * interval + 30
        guard
            let reason: String = configuration.archiveFailure
                ?? (isStalled ? "the destination does not respond" : nil)
        else { return [] }
        return [
            Finding(
                .error, "archive", "\(name) cannot archive its changes: \(reason).",
                remedy: "Check the destination in --backup-to. The member tries again by itself.")
        ]
    }

    private var backupLocation: [Finding] {
        guard configuration.backsUpIntoDataDirectory else { return [] }
        return [
            Finding(
                .warning, "backup-location",
                "\(name) saves its backups inside its data directory, so they are lost with it.",
                remedy: "Set --backup-to to another disk, or to S3-compatible storage.")
        ]
    }

    private var backups: [Finding] {
        guard let reason: String = configuration.backupFailure else { return [] }
        let age: Int = configuration.unixSeconds - number("backup_last_success_timestamp_seconds")
        return [
            Finding(
                age / 2 > number("backup_interval_seconds") ? .error : .warning, "backup",
                "The latest scheduled backup of \(name) failed: \(reason).",
                remedy: "Check the destination in --backup-to. The member tries again by itself.")
        ]
    }
}
