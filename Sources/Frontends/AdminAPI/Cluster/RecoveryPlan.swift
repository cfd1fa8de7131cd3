import Coordination

/// What a running member says about itself before a recovery.
struct SurvivorReport: AdminMessage {
    var chosen, promisedRound, accepted, acceptedRound, revision: Int
    var hasVote: Bool
    /// The hexadecimal IDs of the members to which it is connected.
    var connectedMembers: [String]
    /// Nil if it has heard from no leader since it started.
    var secondsSinceLeader: Int?

    var position: LogPosition {
        LogPosition(
            chosen: chosen, promisedRound: promisedRound, accepted: accepted, acceptedRound: acceptedRound)
    }
}

/// How a cluster without a quorum is rebuilt from its survivors. It is the response to `recover/preview` and `recover`.
package struct RecoveryPlan: AdminMessage {
    package enum Action: String, Decodable, Sendable, JSONConvertible {
        /// The member forces a new cluster from its data.
        case keep
        /// The member sets its data aside, and joins the new cluster.
        case rejoin
        /// The member is down, or is a learner, which a join would turn into a voter.
        case drop
    }

    package struct Member: AdminMessage {
        package let name, id: String
        package let action: Action
        /// These are nil if the member is down.
        package let revision, committedSlot, lastSlot, secondsSinceLeader: Int?
    }

    package let members: [Member]
    /// Confirms this plan. It differs if a member has come, gone or received entries since.
    package let token: String

    /// Throws unless a recovery is both needed and possible.
    ///
    /// - Parameter reports: By member ID, of all members that have responded.
    init(members all: [ServiceMember], reports: [UInt64: SurvivorReport]) throws(AdminFailure) {
        let sorted: [ServiceMember] = all.sorted { $0.label < $1.label }
        let survivors: [(member: ServiceMember, report: SurvivorReport)] = sorted.compactMap { member in
            reports[member.id].map { (member, $0) }
        }
        guard survivors.count(where: { $0.report.hasVote }) <= all.count(where: { !$0.isLearner }) / 2 else {
            throw .conflict(
                "a majority of the voters is running, so no recovery is needed; run synod admin doctor")
        }
        for (member, report) in survivors {
            for id: String in report.connectedMembers
            where !survivors.contains(where: { $0.member.hexadecimalID == id }) {
                let name: String = all.first { $0.hexadecimalID == id }?.label ?? id
                throw .conflict(
                    "\(name) has not responded, but \(member.label) is connected to it; run the command on \(member.label), or stop \(name)"
                )
            }
        }
        guard let best: Int = LogPosition.best(of: survivors.map(\.report.position)),
            survivors[best].report.accepted > 0
        else {
            throw .conflict("no running member has any data; start one that has, or restore a backup")
        }
        members = sorted.map { (member: ServiceMember) in
            let report: SurvivorReport? = reports[member.id]
            let rejoins: Bool = report != nil && (!member.isLearner || member.awaitsVote)
            return Member(
                name: member.label, id: member.hexadecimalID,
                action: member.id == survivors[best].member.id ? .keep : rejoins ? .rejoin : .drop,
                revision: report?.revision, committedSlot: report?.chosen, lastSlot: report?.accepted,
                secondsSinceLeader: report?.secondsSinceLeader)
        }
        token = survivors.map { "\($0.member.hexadecimalID).\($0.report.accepted)" }.joined(separator: "-")
    }
}
