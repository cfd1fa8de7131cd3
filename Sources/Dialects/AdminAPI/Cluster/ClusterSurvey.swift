import Coordination

/// The cluster as one member sees it, with the reports of all members that have responded.
struct ClusterSurvey: Sendable {
    struct Member: Sendable {
        let member: ServiceMember
        /// Nil if the member did not send one.
        var report: MemberSummary?
        var release: String?
        var error: String?
        var isReachable: Bool = true
    }

    /// A member that is this many log entries behind serves old data to serializable reads.
    private static let lagLimit: Int = 10_000

    let status: ServiceStatus
    let members: [Member]
    var migration: MigrationStatus?

    init(status: ServiceStatus, members: [Member]) {
        var status: ServiceStatus = status
        status.reachedMembers = members.filter(\.isReachable).map(\.member.id)
        self.status = status
        self.members = members.sorted { $0.member.label < $1.member.label }
    }

    private var health: QuorumHealth { QuorumHealth(status) }
    private var hasQuorum: Bool {
        status.reachedMembers.contains(status.leaderID) && health.healthyVoters > health.voters / 2
    }

    private func lag(of member: Member) -> Int? {
        let latest: Int = members.compactMap { $0.report?.chosenSlot }.max() ?? 0
        return member.report.map { max(0, latest - max(0, $0.appliedSlot)) }
    }

    private func role(of member: ServiceMember) -> String {
        if member.isLearner { return "learner" }
        if !status.hasVote(member) { return "no-vote" }
        return member.id == status.leaderID ? "leader" : "follower"
    }

    private func label(of id: UInt64) -> String {
        status.members.first { $0.id == id }?.label ?? String(id, radix: 16)
    }

    var json: AdminJSON {
        let isDegraded: Bool =
            !status.alarms.isEmpty || health.healthyVoters < health.voters
            || members.contains { !$0.isReachable }
        return AdminStatus(
            health: hasQuorum ? (isDegraded ? "degraded" : "healthy") : "unavailable",
            clusterID: String(status.clusterID, radix: 16), member: label(of: status.memberID),
            leader: status.leaderID == 0 ? nil : label(of: status.leaderID),
            voters: health.voters, healthyVoters: health.healthyVoters,
            failureTolerance: health.failureTolerance,
            revision: Int(status.revision), compactRevision: Int(max(0, status.compactRevision)),
            alarms: status.alarms.map {
                AdminStatus.Alarm(alarm: $0.kind.adminName, member: label(of: $0.member))
            },
            members: members.map(row(of:)), migration: migration?.message.migration,
            standby: migration?.message.standby
        ).json
    }

    private func row(of entry: Member) -> AdminStatus.Member {
        let (member, report): (ServiceMember, MemberSummary?) = (entry.member, entry.report)
        return AdminStatus.Member(
            name: member.name, id: member.hexadecimalID, role: role(of: member), reachable: entry.isReachable,
            error: entry.error, release: entry.release, lag: lag(of: entry), storeBytes: report?.storeBytes,
            storeBytesInUse: report?.storeBytesInUse, quotaBytes: report?.quotaBytes,
            dataDirectory: report?.dataDirectory,
            lastBackupUnixSeconds: report?.lastBackupUnixSeconds, peerURLs: member.peerURLs,
            clientURLs: member.clientURLs)
    }

    // MARK: Findings

    /// Errors come first.
    var findings: [Finding] {
        let own: [Finding] =
            quorumFindings + alarmFindings + (migration?.findings ?? []) + members.flatMap(findings(about:))
            + setupFindings
        let all: [Finding] = own + members.flatMap { $0.report?.findings ?? [] }
        return all.filter { $0.severity == .error } + all.filter { $0.severity != .error }
    }

    private var quorumFindings: [Finding] {
        guard !members.isEmpty else {
            return [
                Finding(
                    .error, "quorum", "This member has not bootstrapped or joined its cluster yet.",
                    remedy:
                        "A new or restored cluster needs all of its initial members. The log names those that are missing."
                )
            ]
        }
        guard hasQuorum else {
            return [
                Finding(
                    .error, "quorum",
                    "\(label(of: status.memberID)) has no leader with a quorum. It reaches \(health.healthyVoters) of "
                        + "\(health.voters) voters.",
                    remedy:
                        "Start the members that are down. If they are gone for good, see docs/operations/disaster.md."
                )
            ]
        }
        guard health.voters < 3 || health.voters.isMultiple(of: 2) else { return [] }
        return [
            Finding(
                .warning, "cluster-size",
                health.voters < 3
                    ? "The cluster cannot survive the failure of a member."
                    : "\(health.voters) voters survive no more failures than \(health.voters - 1).",
                remedy: "Run 3 or 5 voters. Start another server with --join.")
        ]
    }

    private var alarmFindings: [Finding] {
        status.alarms.map { (alarm: Alarm) in
            Finding(
                .error, "alarm",
                "The \(alarm.kind.adminName) alarm is raised for \(label(of: alarm.member)).",
                remedy: alarm.kind == .noSpace
                    ? "Free space or raise the quota, then run synod admin alarm clear NOSPACE."
                    : "Compare the members' data before you clear the alarm. See docs/operations/disaster.md."
            )
        }
    }

    private func findings(about entry: Member) -> [Finding] {
        let name: String = entry.member.label
        guard entry.isReachable else {
            return [
                Finding(
                    .error, "member-down", "\(name) does not respond.",
                    remedy: "Start it and check the network."
                        + (hasQuorum ? " If it is gone for good, run synod admin member remove \(name)." : "")
                )
            ]
        }
        var findings: [Finding] = []
        if status.membersWithoutVote.contains(entry.member.id) {
            findings.append(
                Finding(
                    .error, "lost-vote", "\(name) has lost its data directory and has no vote.",
                    remedy:
                        "Wait until it has caught up. If the vote does not return, see docs/operations/membership.md."
                ))
        }
        if let lag: Int = lag(of: entry), lag > Self.lagLimit {
            findings.append(
                Finding(
                    .warning, "lag", "\(name) is \(lag) log entries behind.",
                    remedy: "If the lag does not shrink, check its disk, CPU and network."))
        }
        return findings
    }

    private var setupFindings: [Finding] {
        var findings: [Finding] = []
        let releases: [String] = Set(members.compactMap(\.release)).sorted()
        if releases.count > 1 {
            findings.append(
                Finding(
                    .warning, "releases",
                    "The members run different releases: \(releases.joined(separator: ", ")).",
                    remedy: "Finish the upgrade. See docs/operations/upgrading.md."))
        }
        if !members.contains(where: { $0.report?.backupIntervalSeconds ?? 0 > 0 }) {
            findings.append(
                Finding(
                    .warning, "backup", "No member that responds takes scheduled backups.",
                    remedy: "Unless another job takes backups, start a member with --backup-to."))
        }
        return findings
    }
}

extension Alarm.Kind {
    var adminName: String { self == .noSpace ? "NOSPACE" : "CORRUPT" }
}

extension AdminServer {
    /// Asks all members at once. It needs no quorum.
    func survey() async -> ClusterSurvey {
        let status: ServiceStatus = service.status
        let members: [ClusterSurvey.Member] = await withTaskGroup(of: ClusterSurvey.Member.self) { group in
            for member in status.members { group.addTask { await self.survey(member, status) } }
            return await group.reduce(into: []) { $0.append($1) }
        }
        var survey = ClusterSurvey(status: status, members: members)
        survey.migration = try? migrationStatus()
        return survey
    }

    private func survey(_ member: ServiceMember, _ status: ServiceStatus) async -> ClusterSurvey.Member {
        var entry = ClusterSurvey.Member(
            member: member, release: host.release(of: member.id))
        do {
            entry.report = try MemberSummary(json: await perform(.report, on: member))
            entry.release = entry.report?.release
        } catch {
            entry.error = AdminFailure(error).message
            // A member of an earlier release cannot report, although it is healthy.
            entry.isReachable =
                status.reachedMembers.contains(member.id) && entry.release?.hasPrefix("0.3.") == true
        }
        return entry
    }
}
