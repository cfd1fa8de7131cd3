import Automata
import Coordination
import TextForms

// `synod admin recover`. The member that the operator has reached asks and instructs the other survivors.
extension AdminServer {
    func planRecovery() async throws -> RecoveryPlan {
        let members: [ServiceMember] = service.status.members
        let reports: [UInt64: SurvivorReport] = try await withThrowingTaskGroup(
            of: (UInt64, SurvivorReport?).self
        ) { group in
            for member: ServiceMember in members {
                group.addTask { (member.id, try await self.survivorReport(of: member)) }
            }
            return try await group.reduce(into: [:]) { $0[$1.0] = $1.1 }
        }
        return try RecoveryPlan(members: members, reports: reports)
    }

    /// Nil if the member cannot be reached. The objection of a running member stops the recovery.
    private func survivorReport(of member: ServiceMember) async throws -> SurvivorReport? {
        do { return try SurvivorReport(json: await perform(.survivorReport, on: member)) } catch
            where AdminFailure(error).status == 503
        {
            guard host.configuration.isInSeparateCluster(member) else { return nil }
            throw AdminFailure.conflict(
                "\(member.label) is running in a separate cluster, so both would accept writes after a recovery. "
                    + ClusterSurvey.separateClusterRemedy)
        }
    }

    func recover(_ arguments: AdminArguments) async throws -> JSONValue {
        let token: String = try arguments.required("token")
        let plan: RecoveryPlan = try await planRecovery()
        guard plan.token == token,
            let kept: RecoveryPlan.Member = plan.members.first(where: { $0.action == .keep })
        else {
            throw AdminFailure.conflict(
                "the survivors have changed since the preview, so nothing was changed; run the command again")
        }
        let source: ServiceMember = try member(named: kept.id)
        let rejoining: [ServiceMember] = try plan.members.filter { $0.action == .rejoin }.map {
            try member(named: $0.id)
        }
        // The others leave the old cluster first, so that they cannot give a returning member a quorum beside the new one.
        // This member restarts on its order, so it comes last.
        let own: UInt64 = service.status.memberID
        for member: ServiceMember in rejoining.filter({ $0.id != own }) + [source]
            + rejoining.filter({ $0.id == own })
        {
            do {
                _ = try await perform(
                    .recover(joining: member.id == source.id ? [] : source.peerURLs), on: member)
            } catch {
                throw AdminFailure.unavailable(
                    "the recovery is incomplete: \(AdminFailure(error).message). Run synod admin recover on \(source.label)"
                )
            }
        }
        return plan.json
    }

    /// Throws if this member must not restart for a recovery.
    func survivorReportHere() throws -> SurvivorReport {
        let report = MemberReport(service, host.configuration)
        let status: ServiceStatus = report.status
        guard !status.alarms.contains(where: { $0.kind == .corrupt }) else {
            throw AdminFailure.conflict(
                "the CORRUPT alarm is raised, so you must choose the right data; see docs/operations/disaster.md"
            )
        }
        guard status.leaderID == 0, let position: LogPosition = host.logPosition else {
            throw AdminFailure.conflict(
                "the cluster has a leader, so no recovery is needed; run synod admin doctor. If the majority "
                    + "has only just failed, try again in a few seconds")
        }
        if let other: ConflictingServer = report.configuration.conflicts.first(where: { $0.kind != .stale }) {
            throw AdminFailure.conflict(
                "\(other.label) at \(other.address) is running in a separate cluster, so both would accept writes after "
                    + "a recovery. " + ClusterSurvey.separateClusterRemedy)
        }
        if let fault: Finding = report.storageFaults.first(where: {
            ["files-missing", "disk-full"].contains($0.check)
        }) {
            throw AdminFailure.conflict("\(fault.problem) \(fault.remedy)")
        }
        // These wait for members that may never return.
        let isWaiting: Bool = report.number("unconfirmed_copy") + report.number("wal_repair_pending") > 0
        return SurvivorReport(
            chosen: position.chosen, promisedRound: position.promisedRound, accepted: position.accepted,
            acceptedRound: position.acceptedRound, revision: Int(status.revision),
            hasVote: QuorumHealth(status).hasVote && !isWaiting,
            connectedMembers: status.reachedMembers.map { String($0, radix: 16) },
            secondsSinceLeader: status.leaderContact.map { Int($0.nanoseconds / 1_000_000_000) })
    }
}
