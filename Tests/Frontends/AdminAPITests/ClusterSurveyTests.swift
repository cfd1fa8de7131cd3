import Coordination
import Testing

@testable import AdminAPI

@Suite("The diagnosis of a cluster") struct ClusterSurveyTests {
    private static let expired = ServiceMetric(name: "certificate_expiry_days", value: .gauge(-1))

    /// Member 1 asks. `failures` has the members that do not report, and whether each still sends heartbeats.
    private func survey(
        leader: UInt64 = 1, cut: [Set<UInt64>] = [], failures: [UInt64: (String, Bool)] = [:],
        _ change: (UInt64, inout MemberReport) -> Void = { _, _ in }
    ) -> ClusterSurvey {
        let ids: [UInt64] = [1, 2, 3]
        var status = ServiceStatus()
        (status.memberID, status.leaderID) = (1, leader)
        status.members = ids.map {
            ServiceMember(id: $0, name: "m\($0)", peerURLs: [], clientURLs: [], isLearner: false)
        }
        let members = status.members.map { member -> ClusterSurvey.Member in
            if let (error, isHeard) = failures[member.id] {
                return ClusterSurvey.Member(member: member, error: error, isReachable: isHeard)
            }
            var report = MemberReport(
                status: status, metrics: [], quotaBytes: 0, configuration: MemberConfiguration())
            report.status.memberID = member.id
            report.status.reachedMembers = ids.filter { $0 != member.id && !cut.contains([$0, member.id]) }
            change(member.id, &report)
            return ClusterSurvey.Member(member: member, report: report.summary)
        }
        return ClusterSurvey(status: status, members: members)
    }

    @Test("a split that any member sees is an error, and a stale server is a warning")
    func conflicts() {
        let rows: [(kind: ConflictingServer.Kind, check: String, health: String)] = [
            (.split, "split", "split"), (.stale, "stale-server", "healthy"),
        ]
        for (kind, check, health) in rows {
            var configuration = MemberConfiguration()
            configuration.conflicts = [ConflictingServer(kind, label: "x", address: "10.0.0.9")]
            let found: ClusterSurvey = survey { (id: UInt64, report: inout MemberReport) in
                if id == 2 { report.configuration = configuration }
            }
            let finding: Finding? = found.findings.first { $0.check == check }
            #expect(finding?.severity == (kind == .split ? Finding.Severity.error : .warning))
            #expect(finding?.problem.firstRange(of: "x at 10.0.0.9") != nil)
            #expect(found.json[field: "health"].text == health)
        }
    }

    @Test("a member does not count toward the failure tolerance while it repairs its WAL")
    func repairingMember() {
        var status = survey().status
        status.reachedMembers = [2, 3]
        #expect(QuorumHealth(status).failureTolerance == 1)
        status.isRepairingWAL = true
        #expect(QuorumHealth(status).failureTolerance == 0)
    }

    private func verdict(_ survey: ClusterSurvey) throws -> String {
        let status = try AdminStatus(json: survey.json)
        let obstacles = UpgradeCheck.obstacles(status, survey.findings)
        let isDisaster = survey.findings.contains { $0.remedy.hasSuffix("disaster.md.") }
        return "\(status.health) \(status.healthyVoters) \(obstacles.first?.check ?? "ready")"
            + (isDisaster ? " disaster" : "")
    }

    @Test("a healthy cluster is ready for an upgrade, unless a member lags")
    func healthy() throws {
        #expect(try verdict(survey()) == "healthy 3 ready")
        #expect(try verdict(survey { $1.status.chosenSlot = 20_000 }) == "healthy 3 lag")
    }

    @Test("failed admin requests are no lost quorum")
    func failedRequests() throws {
        #expect(
            try verdict(survey(failures: [2: ("timeout", true), 3: ("timeout", true)]))
                == "degraded 3 admin-request")
    }

    @Test(
        "an expired certificate comes first only if connections fail on it",
        arguments: [
            ("the certificate has expired", "unavailable 1 certificate"),
            ("Connection refused", "unavailable 1 member-down disaster"),
        ])
    func certificates(error: String, expected: String) throws {
        let found = survey(
            leader: 0, cut: [[1, 2], [1, 3]], failures: [2: (error, false), 3: (error, false)]
        ) {
            $1.metrics = [Self.expired]
        }
        #expect(try verdict(found) == expected)
    }

    @Test("a broken link is told from a member that has just frozen")
    func partitions() throws {
        #expect(try verdict(survey(cut: [[2, 3]])) == "degraded 3 partition")
        #expect(
            try verdict(survey(leader: 0, cut: [[1, 3]], failures: [3: ("", false)]))
                == "unavailable 2 partition")
        #expect(try verdict(survey(failures: [3: ("", false)])) == "degraded 2 member-down")
    }

    @Test(
        "a voter that serves Chubby less widely than another member is named",
        arguments: [
            (["none", "none", "none"], true, []),
            (["loopback", "loopback", "loopback"], true, []),
            (["network", "network", "network"], true, []),
            (["loopback", "loopback", "none"], true, ["warning m3"]),
            (["none", "network", "loopback"], true, ["error m1", "warning m3"]),
            (["none", "loopback", "loopback"], false, ["warning m1"]),
            (["network", "network", "learner"], true, []),
        ] as [([String], Bool, [String])])
    func chubbyListeners(kinds: [String], hasData: Bool, expected: [String]) {
        let base = survey()
        let members = zip(base.members, kinds).map { entry, kind in
            let member = ServiceMember(
                id: entry.member.id, name: entry.member.name, peerURLs: [], clientURLs: [],
                isLearner: kind == "learner")
            var report = entry.report
            report?.chubby = ChubbyReport(
                hasListener: ["loopback", "network"].contains(kind),
                acceptsRemoteClients: kind == "network", hasData: hasData)
            return ClusterSurvey.Member(member: member, report: report)
        }
        let found = ClusterSurvey(status: base.status, members: members).findings
            .filter { $0.check == "chubby-listener" }
        #expect(found.map { "\($0.severity) \($0.problem.prefix(2))" } == expected)
    }

    @Test("members whose files are deleted form no quorum")
    func deletedFiles() throws {
        let found = survey { id, report in
            guard id > 1 else { return }
            report.status.membersWithoutVote = [id]
            report.metrics = [ServiceMetric(name: "files_missing", value: .gauge(1))]
        }
        #expect(try verdict(found) == "unavailable 1 files-missing disaster")
    }
}
