import Coordination
import TextForms

extension AdminServer {
    func clearAlarms(_ arguments: AdminArguments) async throws -> JSONValue {
        let name: String = try arguments.required("alarm").uppercased()
        guard ["NOSPACE", "CORRUPT"].contains(name) else {
            throw AdminFailure.invalid("the alarm must be NOSPACE or CORRUPT")
        }
        // The CORRUPT alarm stops reads, and can be cleared all the same.
        var isRefused: Bool = false
        do { try await call(.linearizableRead) } catch ServiceError.corrupt { isRefused = true }
        let alarms: [Alarm] = try service.read { try LedgerReader($0).alarms() }.filter {
            $0.kind.adminName == name
        }
        // The alarm for a fork of the log is not in the store, and only a new cluster ends it.
        if name == "CORRUPT", alarms.isEmpty, isRefused { throw AdminFailure(ServiceError.corrupt) }
        if name == "NOSPACE", !alarms.isEmpty { try await awaitDiskSpace() }
        for alarm in alarms { try await call(.command(LedgerCommand.setAlarm(alarm, raised: false).command)) }
        let members: [ClusterSurvey.Member] = name == "NOSPACE" ? await survey().members : []
        let full: [ClusterSurvey.Member] = members.filter {
            $0.report?.storeBytesInUse ?? 0 >= $0.report?.quotaBytes ?? .max
        }
        return ClearedAlarms(
            alarm: name, cleared: alarms.count, membersOverQuota: full.map(\.member.label),
            membersWithFullDisk: members.filter(\.isDiskFull).map(\.member.label)
        ).json
    }

    /// A member notices freed space only when it writes, and about a second late. Until then it would raise the alarm again.
    private func awaitDiskSpace() async throws {
        let deadline: ContinuousClock.Instant = .now + .seconds(3)
        while MemberReport(service, host.configuration).readings("disk_full").contains(where: { $0.value > 0 }
        ), .now < deadline {
            try await call(.command(ClusterSettings.emptyCommand.command))
            try await Task.sleep(for: .milliseconds(100))
        }
    }

    /// Discards etcd's revisions before the given one, and waits until this member has removed them.
    func compact(_ arguments: AdminArguments) async throws -> JSONValue {
        let wanted: Int? = try arguments.integer("revision", in: 1...Int.max)
        try await call(.linearizableRead)
        let current: Int64 = try service.read { try LedgerReader($0).revision() }
        let revision: Int64 = wanted.map { Int64($0) } ?? current
        let answer: ServiceAnswer = try await call(
            .command(KeyValueCommand.compact(revision: revision).command))
        guard case .outcome(let outcome as KeyValueOutcome, _) = answer else {
            throw AdminFailure(status: 500, "unexpected result of a compaction: \(answer)")
        }
        switch outcome {
        case .compacted: try await call(.compactionFinished(revision))
        case .refused(.compacted, _): break
        case .refused(.futureRevision, _):
            throw AdminFailure.invalid(
                "revision \(revision) is in the future; the current revision is \(current)")
        case .refused(.ledger(let refusal), _): throw AdminFailure(refusal: refusal)
        default: throw AdminFailure.conflict("the compaction was refused: \(outcome)")
        }
        return CompactedHistory(
            compactRevision: Int(try service.read { try KeyValueReader($0).compactRevision() })
        ).json
    }
}
