import Coordination

/// What one member says about itself.
struct MemberReport: Sendable {
    var status: ServiceStatus
    var metrics: [ServiceMetric]
    var quotaBytes: Int
    var configuration: MemberConfiguration
    /// Empty if the member records no history.
    var reaches: [JournalReader.Reach] = []
    var skipped = SkippedRevisions()

    var name: String { status.members.first { $0.id == status.memberID }?.label ?? "this member" }

    var summary: MemberSummary {
        MemberSummary(
            release: configuration.release, chosenSlot: Int(clamping: status.chosenSlot),
            appliedSlot: Int(clamping: status.appliedSlot), storeBytes: status.storeBytes,
            storeBytesInUse: status.storeBytesInUse, quotaBytes: quotaBytes > 0 ? quotaBytes : nil,
            dataDirectory: configuration.dataDirectory,
            backupIntervalSeconds: number("backup_interval_seconds"),
            lastBackupUnixSeconds: number("backup_last_success_timestamp_seconds"), findings: findings,
            notes: notes, connectedMembers: status.reachedMembers.map { String($0, radix: 16) },
            lacksVote: status.membersWithoutVote.contains(status.memberID),
            chubby: ChubbyReport(
                hasListener: configuration.servesChubby,
                acceptsRemoteClients: configuration.servesChubbyRemotely,
                hasData: number("storage_usage_bytes", label: "chubby") > 0))
    }

    func readings(_ name: String) -> [(label: String, value: Double)] {
        metrics.filter { $0.name == name }.compactMap { (metric: ServiceMetric) in
            switch metric.value {
            case .counter(let value), .gauge(let value): (metric.labels.first?.value ?? "", value)
            case .histogram: nil
            }
        }
    }

    /// Zero if the member has no such reading.
    func number(_ name: String, label: String = "") -> Int {
        readings(name).first { $0.label == label }.flatMap { Int(exactly: $0.value.rounded()) } ?? 0
    }
}

extension MemberReport {
    init(_ service: any CoordinationService, _ configuration: MemberConfiguration) {
        self.init(
            status: service.status, metrics: service.metrics, quotaBytes: service.limits.quotaBytes,
            configuration: configuration)
        skipped = (try? service.read { try SkippedRevisions(from: $0) }) ?? skipped
        guard configuration.recordsHistory else { return }
        reaches =
            (try? service.read { try JournalReader($0).reaches(of: DataAPI.allCases.map(\.space)) }) ?? []
    }
}
