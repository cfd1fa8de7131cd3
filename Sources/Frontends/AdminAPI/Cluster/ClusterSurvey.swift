import Coordination
import TextForms

/// The cluster as one member sees it, with the reports of all members that have responded.
struct ClusterSurvey: Sendable {
    struct Member: Sendable {
        let member: ServiceMember
        /// Nil if the member did not send one.
        var report: MemberSummary?
        var release: String?
        var error: String?
        /// Whether it has reported, or at least sends heartbeats to the member that asks.
        var isReachable: Bool = true
        /// Whether its server is running, but in another cluster.
        var isInSeparateCluster: Bool = false

        var reportsSplit: Bool { report?.findings.contains { $0.check == "split" } == true }

        var areFilesMissing: Bool { report?.findings.contains { $0.check == "files-missing" } == true }

        var isDiskFull: Bool { report?.findings.contains { $0.check == "disk-full" } == true }

        /// Whether it works for now, but a restart or one more fault may cost more than the failure tolerance says.
        var isAtRisk: Bool {
            report?.findings.contains {
                ["reverse-connection", "wal-damage", "disk-full"].contains($0.check)
            } == true
        }

        /// Nil if this member has not said.
        func isConnected(to other: Member) -> Bool? {
            report?.connectedMembers.contains(other.member.hexadecimalID)
        }
    }

    let status: ServiceStatus
    let members: [Member]
    var migration: MigrationStatus?

    init(status: ServiceStatus, members: [Member]) {
        var status: ServiceStatus = status
        status.reachedMembers = members.filter(\.isReachable).map(\.member.id)
        for entry in members where entry.report?.lacksVote == true && status.hasVote(entry.member) {
            status.membersWithoutVote.append(entry.member.id)
        }
        self.status = status
        self.members = members.sorted { $0.member.label < $1.member.label }
    }

    var health: QuorumHealth { QuorumHealth(status) }
    var hasQuorum: Bool {
        status.reachedMembers.contains(status.leaderID) && isMajority(members.filter(\.isReachable))
    }

    /// A member with a full disk is not healthy, but votes if it is needed. So does the only voter without its files.
    func isMajority(_ entries: [Member]) -> Bool {
        let voters: Int = health.voters
        let votes: Int = entries.count {
            status.hasVote($0.member)
                || !$0.member.isLearner && ($0.areFilesMissing ? voters == 1 : $0.isDiskFull)
        }
        return votes > voters / 2
    }

    /// The pairs of reachable members that have no connection in at least one direction.
    var brokenLinks: [(Member, Member)] {
        let reachable: [Member] = members.filter(\.isReachable)
        return reachable.enumerated().flatMap { (index: Int, one: Member) -> [(Member, Member)] in
            reachable[(index + 1)...].filter {
                one.isConnected(to: $0) == false || $0.isConnected(to: one) == false
            }
            .map { (one, $0) }
        }
    }

    /// A member that is connected to one to which the asking member is not.
    func intermediary(to entry: Member) -> Member? {
        // Right after a member has frozen, all others are still connected to it.
        guard members.first(where: { $0.member.id == status.memberID })?.isConnected(to: entry) == false
        else { return nil }
        return members.first { $0.isConnected(to: entry) == true }
    }

    func lag(of member: Member) -> Int? {
        let latest: Int = members.compactMap { $0.report?.chosenSlot }.max() ?? 0
        return member.report.map { max(0, latest - max(0, $0.appliedSlot)) }
    }

    private func role(of member: ServiceMember) -> String {
        if member.isLearner { return "learner" }
        if !status.hasVote(member) { return "no-vote" }
        return member.id == status.leaderID ? "leader" : "follower"
    }

    func label(of id: UInt64) -> String {
        status.members.first { $0.id == id }?.label ?? String(id, radix: 16)
    }

    private var summary: String {
        guard hasQuorum else { return "unavailable" }
        if members.contains(where: \.reportsSplit) { return "split" }
        let isDegraded: Bool =
            !status.alarms.isEmpty || health.healthyVoters < health.voters
            || members.contains { $0.report == nil || $0.isAtRisk } || !brokenLinks.isEmpty
        return isDegraded ? "degraded" : "healthy"
    }

    var json: JSONValue {
        AdminStatus(
            health: summary,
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
}

extension Alarm.Kind {
    var adminName: String { self == .noSpace ? "NOSPACE" : "CORRUPT" }
}

extension AdminServer {
    /// Asks all members at once. It needs no quorum.
    func survey() async -> ClusterSurvey {
        let status: ServiceStatus = service.status
        let members: [ClusterSurvey.Member] = await withTaskGroup(of: ClusterSurvey.Member.self) { group in
            for member in status.members { group.addTask { await self.survey(member) } }
            return await group.reduce(into: []) { $0.append($1) }
        }
        var survey = ClusterSurvey(status: status, members: members)
        survey.migration = try? migrationStatus()
        return survey
    }

    private func survey(_ member: ServiceMember) async -> ClusterSurvey.Member {
        var entry = ClusterSurvey.Member(
            member: member, release: host.release(of: member.id))
        do {
            entry.report = try MemberSummary(json: await perform(.report, on: member))
            entry.release = entry.report?.release
        } catch {
            entry.error = AdminFailure(error).message
            // A request needs a new connection, which can fail while the established ones replicate.
            entry.isReachable = await host.awaitHeartbeat(of: member.id)
            entry.isInSeparateCluster = !entry.isReachable && host.configuration.isInSeparateCluster(member)
        }
        return entry
    }
}
