/// How close the cluster is to losing its quorum, as one member sees it. Every API reports these same numbers.
package struct QuorumHealth: Hashable, Sendable {
    /// The configured voters, including those that are down or have lost their vote.
    package let voters: Int
    /// Voters that have their vote and are this member or connected to it.
    package let healthyVoters: Int
    package let membersWithoutVote: Int
    /// Whether this member is a voter that has its vote.
    package let hasVote: Bool
    /// How many more voters can fail before writes stop. It is 0 while this member knows no leader. This member does
    /// not count while it repairs its WAL, because an election may then need every other voter.
    package let failureTolerance: Int

    package init(_ status: ServiceStatus) {
        let configured: [ServiceMember] = status.members.filter { !$0.isLearner }
        voters = configured.count
        healthyVoters = configured.count { member in
            status.hasVote(member)
                && (member.id == status.memberID || status.reachedMembers.contains(member.id))
        }
        membersWithoutVote = status.membersWithoutVote.count
        hasVote = configured.contains { $0.id == status.memberID && status.hasVote($0) }
        let dependableVoters: Int = healthyVoters - (hasVote && status.isRepairingWAL ? 1 : 0)
        failureTolerance = status.leaderID == 0 ? 0 : max(0, dependableVoters - (voters / 2 + 1))
    }
}

extension ServiceStatus {
    /// Whether this member's store is empty although the cluster may have data, as after the loss of its disk. A local
    /// read would then claim that nothing exists.
    package var isAwaitingData: Bool {
        appliedSlot == 0 && (leaderID == 0 || isLearner || membersWithoutVote.contains(memberID))
    }

    /// False for a learner, and for a voter that runs with another disk than the configured one.
    package func hasVote(_ member: ServiceMember) -> Bool {
        !member.isLearner && !membersWithoutVote.contains(member.id)
    }
}
