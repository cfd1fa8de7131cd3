import Coordination

/// The products that a cluster can follow.
package enum SourceKind: String, CaseIterable, Sendable {
    case etcd, zookeeper, consul, synod
}

/// What one member knows of a migration into its cluster, and of its cluster's standby.
package struct MigrationStatus: Sendable {
    /// A follower that is further behind is reported by `synod admin doctor`.
    private static let maxLagSeconds: Int = 30

    private let record: MigrationRecord?
    private let slot: StandbySlot?
    private let heldLeases: Int?
    private let revision: Int64
    private let unixSeconds: Int

    package init(_ reader: any OrderedReader, unixSeconds: Int) throws {
        (record, slot) = (try MigrationRecord.read(from: reader), try StandbySlot.read(from: reader))
        heldLeases = record?.awaitsSourceEnd == true ? try LeaseHold.read(from: reader).count : nil
        (revision, self.unixSeconds) = (try LedgerReader(reader).revision(), unixSeconds)
    }

    /// Nil unless the cluster follows its source.
    private var lagSeconds: Int? {
        guard let record, ![.finished, .aborted].contains(record.phase),
            record.report.currentUnixMilliseconds > 0
        else {
            return nil
        }
        return max(0, unixSeconds - Int(record.report.currentUnixMilliseconds / 1000))
    }

    package var metrics: [ServiceMetric] {
        let isReadOnly: Bool = record.map { $0.phase != .finished } == true || slot?.isFenced == true
        return [
            ServiceMetric(name: "read_only", value: .gauge(isReadOnly ? 1 : 0)),
            ServiceMetric(name: "migration_lag_seconds", value: .gauge(Double(lagSeconds ?? 0))),
            ServiceMetric(name: "migration_held_leases", value: .gauge(Double(heldLeases ?? 0))),
            ServiceMetric(name: "standby_lost", value: .gauge(slot?.isLost == true ? 1 : 0)),
            ServiceMetric(name: "standby_backlog_bytes", value: .gauge(Double(slot?.bytes ?? 0))),
        ]
    }

    var message: AdminMigration {
        let standby: AdminMigration.Standby? = slot.map {
            AdminMigration.Standby(
                state: $0.isLost ? "lost" : $0.isFenced ? "fenced" : "attached", backlogBytes: Int($0.bytes),
                limitBytes: Int($0.limitBytes))
        }
        return AdminMigration(revision: Int(revision), migration: record.map(progress(of:)), standby: standby)
    }

    private func progress(of record: MigrationRecord) -> AdminMigration.Progress {
        let lines: [String] = record.result.text.split(separator: "\n").map(String.init)
        let result = AdminMigration.Outcome(
            request: Int(record.result.request), success: record.result.isSuccess, summary: lines.first,
            details: Array(lines.dropFirst()))
        return AdminMigration.Progress(
            from: record.source.kind, source: record.source.endpoints, phase: "\(record.phase)",
            position: Int(max(0, record.position)), behind: Int(record.report.behind), lagSeconds: lagSeconds,
            problem: record.report.problem.isEmpty ? nil : record.report.problem,
            sourceReleased: record.isReleased, result: record.result.request == 0 ? nil : result,
            servers: record.ensemble.servers.map { (server: SourceServer) in
                AdminMigration.Server(
                    name: server.name, address: server.address,
                    fence: server.agent.fencedAttempt > 0
                        ? "fenced" : server.agent.isPresent ? "ready" : "none",
                    problem: server.agent.problem.isEmpty ? nil : server.agent.problem)
            }, heldLeases: heldLeases)
    }

    var findings: [Finding] {
        var findings: [Finding] = []
        if let record, record.phase == .aborted {
            findings.append(
                Finding(
                    .warning, "migration",
                    "The migration was aborted, so \(record.importedSpace == nil ? "this cluster" : "its API") stays read-only.",
                    remedy: "Resume it with synod migrate start, or delete the members' data directories."))
        } else if let record, record.phase == .finished, !record.report.problem.isEmpty {
            findings.append(
                Finding(
                    .error, "migration", "After the cutover: \(record.report.problem).",
                    remedy: "See docs/migrating/etcd.md."))
        } else if let record,
            !record.report.problem.isEmpty && record.phase != .fencing || lagSeconds ?? 0 > Self.maxLagSeconds
        {
            let reason: String =
                record.report.problem.isEmpty ? "it is \(lagSeconds ?? 0) s behind" : record.report.problem
            findings.append(
                Finding(
                    .warning, "migration", "The cluster does not keep up with its source: \(reason).",
                    remedy: "See docs/migrating/live.md."))
        }
        if let slot, slot.isLost || slot.isFenced {
            findings.append(
                Finding(
                    .error, "standby",
                    slot.isLost
                        ? "The standby cannot catch up, because its backlog was dropped at \(byteSize(Int(slot.limitBytes))) or to save space."
                        : "This cluster has handed over to its standby, and refuses requests.",
                    remedy: "See docs/operations/standby.md."))
        }
        return findings
    }
}
