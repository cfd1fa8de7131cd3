import Coordination

// The checks of `synod admin doctor` that compare the members.
extension ClusterSurvey {
    /// A member that is this many log entries behind serves old data to serializable reads.
    private static let lagLimit: Int = 10_000

    /// Errors come first, and causes before their consequences.
    var findings: [Finding] {
        let own: [Finding] =
            linkFindings + members.flatMap(findings(about:)) + quorumFindings + alarmFindings
            + (migration?.findings ?? []) + chubbyFindings + setupFindings
        let (checks, blamesCertificate): ([String], Bool) = (
            Finding.availabilityChecks, hasCertificateFailure
        )
        func rank(_ finding: Finding) -> Int {
            guard finding.severity == .error else { return .max }
            if finding.isExpiredCertificate, blamesCertificate { return -1 }
            return checks.firstIndex(of: finding.check) ?? checks.count
        }
        return (own + members.flatMap { $0.report?.findings ?? [] }).sorted { rank($0) < rank($1) }
    }

    var notes: [String] {
        members.filter { !$0.isReachable }.compactMap(\.error) + members.flatMap { $0.report?.notes ?? [] }
    }

    private var hasCertificateFailure: Bool { members.contains(where: Self.failsOnCertificate) }

    private static func failsOnCertificate(_ entry: Member) -> Bool {
        entry.error?.lowercased().firstRange(of: "certificate") != nil
    }

    static let separateClusterRemedy: String =
        "Take a backup of both clusters, choose the one to keep, and stop the other. See docs/operations/lifecycle.md."

    /// Only a quorum can give a vote back, so neither waiting nor starting a member helps then.
    private var hasTooFewVotes: Bool { status.leaderID == 0 && !isMajority(members) }

    private static let tooFewVotesRemedy: String =
        "Too few members have a vote to form a quorum. Mount their original disks, or run synod admin recover; see docs/operations/disaster.md."

    /// Disaster recovery loses writes, so it is suggested only if no majority is known to be running.
    private var quorumRemedy: String {
        if members.contains(where: \.isInSeparateCluster) {
            return "Start no other member until you have chosen which cluster to keep."
        }
        if hasTooFewVotes, !status.membersWithoutVote.isEmpty { return Self.tooFewVotesRemedy }
        return isMajority(
            members.filter { $0.isReachable || intermediary(to: $0) != nil || Self.failsOnCertificate($0) })
            ? "A majority of the voters is running. Correct the errors above, or wait for the election."
            : "Start the members that are down. If they are gone for good, run synod admin recover; see docs/operations/disaster.md."
    }

    private static let networkRemedy: String = "Check the network and the firewall between their peer ports."

    private var linkFindings: [Finding] {
        brokenLinks.map { (one: Member, other: Member) in
            Finding(
                hasQuorum ? .warning : .error, "partition",
                "\(one.member.label) and \(other.member.label) have no peer connection.",
                remedy: Self.networkRemedy)
        }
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
                    remedy: quorumRemedy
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

    private func finding(aboutUnreachable entry: Member) -> Finding {
        let (name, own): (String, String) = (entry.member.label, label(of: status.memberID))
        if entry.isInSeparateCluster {
            return Finding(
                .error, "second-cluster",
                "\(name) is running, but in another cluster than \(own): one of them was recovered or bootstrapped again.",
                remedy: Self.separateClusterRemedy)
        }
        if Self.failsOnCertificate(entry) {
            return Finding(
                .error, "partition", "The TLS handshake between \(own) and \(name) fails.",
                remedy: "Check the peer certificates and CA certificates of both. See docs/operations/tls.md."
            )
        }
        if let other: Member = intermediary(to: entry) {
            return Finding(
                .error, "partition",
                "\(own) has no peer connection to \(name), although \(other.member.label) has one.",
                remedy: Self.networkRemedy)
        }
        return Finding(
            .error, "member-down", "\(name) does not respond.",
            remedy: "Check that its process runs and is not frozen, and check the network."
                + (hasQuorum ? " If it is gone for good, run synod admin member remove \(name)." : ""))
    }

    private func findings(about entry: Member) -> [Finding] {
        guard entry.isReachable else { return [finding(aboutUnreachable: entry)] }
        let name: String = entry.member.label
        var findings: [Finding] = []
        if entry.report == nil {
            findings.append(
                Finding(
                    .warning, "admin-request",
                    "\(name) is running and connected, but the request for its report failed: \(entry.error ?? "no response").",
                    remedy:
                        "Check its peer certificate, firewall and load. Restart no member until new peer connections work."
                ))
        }
        if status.membersWithoutVote.contains(entry.member.id), !entry.areFilesMissing, !entry.isDiskFull {
            findings.append(
                Finding(
                    .error, "lost-vote",
                    "\(name) has no vote, because its data was lost, is an old copy or belongs to another cluster.",
                    remedy: hasTooFewVotes
                        ? Self.tooFewVotesRemedy
                        : "Wait until it has caught up. If the vote does not return, see docs/operations/membership.md."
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

    /// Only the leader can be the Chubby master, so every voter must listen as widely as any member does.
    private var chubbyFindings: [Finding] {
        let reports: [ChubbyReport] = members.compactMap { $0.report?.chubby }
        guard reports.contains(where: \.hasListener) else { return [] }
        let hasRemoteClients: Bool = reports.contains(where: \.acceptsRemoteClients)
        return members.compactMap { (entry: Member) -> Finding? in
            guard !entry.member.isLearner, let own: ChubbyReport = entry.report?.chubby,
                hasRemoteClients ? !own.acceptsRemoteClients : !own.hasListener
            else { return nil }
            let (name, isLeader): (String, Bool) = (entry.member.label, entry.member.id == status.leaderID)
            let cause: String = own.hasListener ? "serves Chubby only on loopback" : "does not serve Chubby"
            // Members on one machine compete for the default port, which is harmless while nobody uses the cell.
            return Finding(
                isLeader && own.hasData ? .error : .warning, "chubby-listener",
                "\(name) \(cause), so Chubby clients of other members find no master while it is the leader"
                    + (isLeader ? ", as it is now." : "."),
                remedy:
                    "Restart it with a --listen-chubby address that clients can reach, and with chubby in any --apis. If you do not use Chubby, turn it off on all members."
            )
        }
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
