import Automata
import Coordination
import Member
import Paxos
import Replica
import WriteAheadLog

// Carries out what `MembershipWatch` decides: founding, links, the list of members, and removal.
extension ReplicaThread {
    func watch(_ input: MembershipWatch.Input) {
        var outputs: [MembershipWatch.Output] = []
        membership.step(input, of: member, at: now, into: &outputs)
        for output in outputs { carryOut(output) }
    }

    private func carryOut(_ output: MembershipWatch.Output) {
        switch output {
        case .send(.question, let receiver):
            if let member = identity.members.first(where: { $0.id == receiver }) { network.ask(member) }
        // The connection on which a question comes answers it, from `ownFormation`.
        case .send: break
        // Every beat is a round of questions.
        case .setTimer: break
        case .record(let formation): record(formation)
        case .begin(let formation, let isFounder):
            report(
                .info,
                isFounder
                    ? "the cluster is bootstrapped (\(hex(formation.nonce), as: "formation")) with "
                        + "this member as an initial member"
                    : "the cluster was bootstrapped (\(hex(formation.nonce), as: "formation")) "
                        + "without this data directory")
            tell(.formed(formation.configuration))
        case .publish(let shown, let roster):
            members = shown
            let isLearner = roster.members.contains { $0.id == identity.memberID && $0.isLearner }
            board.update { ($0.members, $0.isLearner, $0.epoch) = (shown, isLearner, roster.epoch) }
            publishConfiguration()
            network.roster = roster
        case .link(let known, let isFormed):
            report.names.use(known)
            if isFormed { network.use(members: known) }
        case .askForRoster: network.askForRoster()
        case .report(let what): say(what)
        case .endAsRemoved: if departure?.onRemoved() != true { onExit(.removed) }
        }
    }

    /// A restored vote is logged by its owner and by the leader.
    private func publishConfiguration() {
        let old: Configuration = board.current.configuration
        let new: Configuration = member.replica.configuration
        board.update { $0.configuration = new }
        // In a cluster that release 0.1 bootstrapped, a member that replays the WAL onto an empty disk knows no
        // configuration until the one that restores its vote.
        let isFirstKnown: Bool = old.epoch == 0 && ownFormation.known == .unrecorded
        for voter in new.voters
        where (old.isVoter(voter) || isFirstKnown) && old.disk(of: voter) != new.disk(of: voter) {
            if voter == identity.memberID, member.replica.takesPart {
                report(.info, "this member has caught up and its vote is restored")
            } else if member.replica.isLeader {
                report(
                    .info,
                    "restored the vote of \(member: voter), which has caught up on a new data directory")
            }
        }
    }

    private func record(_ formation: Formation) {
        ownFormation.beginRecording(formation)
        do {
            try directory.record(DataDirectory.Formation(formation))
            try storeFirstConfiguration(formation)
        } catch {
            return onFailure("cannot write the cluster's bootstrap state to disk: \(error)")
        }
        ownFormation.endRecording()
        watch(.recorded)
    }

    /// A checkpoint of the store carries its configuration. After a crash it is made from the formation again.
    private func storeFirstConfiguration(_ formation: Formation) throws {
        guard formation.configuration.epoch > 0 else { return }
        try store.store.write { transaction in
            let applied = try AppliedState(from: transaction)
            guard applied.configuration.isEmpty else { return }
            try AppliedState.setSlot(applied.slot, in: transaction)
            try AppliedState.setConfiguration(
                ConfigurationCodec.encode(formation.configuration), in: transaction)
            try JumpRecord.onFormed(atUnixMilliseconds: formation.unixMilliseconds, in: transaction)
        }
    }

    private func say(_ what: MembershipWatch.Report) {
        switch what {
        case .waitsFor(let missing):
            var line = LogLine(
                "bootstrap needs all initial members to be running at the same time; waiting for ")
            for (index, member) in missing.enumerated() {
                line = line + (index > 0 ? ", " : "") + "\(member: member, as: "waiting-for")"
            }
            report(.info, line)
        case .lostOwnVote where options.restoresVotes:
            report(
                .warning,
                """
                this member has no vote: its data directory is not the one it joined the cluster with. It \
                serves only serializable reads until it has caught up and the leader restores its vote. That \
                needs a quorum of the other voters. See "Recover a member that lost its disk" in docs/operations/membership.md
                """)
        case .lostVote(let member) where options.restoresVotes:
            report(
                .warning,
                """
                \(member: member) has no vote: it restarted with a different data directory. Its vote is \
                restored when it has caught up. That needs a quorum of the other voters; without one, see \
                docs/operations/disaster.md
                """)
        case .lostOwnVote:
            report(
                .error,
                """
                this member has no vote: its data directory is not the one it joined the cluster with, so \
                its earlier votes are lost. It follows the leader and serves only serializable reads. If the \
                original directory still exists as it was when the member last stopped, restart the member \
                with it. Otherwise remove the member and add it again with an empty directory. See "Replace a \
                member" in docs/operations/membership.md
                """)
        case .lostVote(let member):
            report(
                .warning,
                """
                \(member: member) has no vote: it restarted with a different data directory. The cluster \
                tolerates one failure fewer until that member is restarted with its original directory or \
                replaced
                """)
        }
    }
}
