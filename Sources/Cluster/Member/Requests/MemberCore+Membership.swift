import Automata
import Coordination
import Paxos
import Replica

// Changes of who the members are. They are proposals with numbers among all others', and travel in their order.
extension MemberCore {
    mutating func onChangeMembers(
        _ change: ConfigurationChange, _ client: ClientToken, _ outputs: inout [MemberOutput]
    ) {
        guard !isStopping else { return outputs.append(.answer(client, .failure(.stopped))) }
        guard proposals.count < settings.pendingRequestLimit, !backlog.isFull else {
            return outputs.append(.answer(client, .failure(.tooManyRequests)))
        }
        propose(change, .client(client), &outputs)
    }

    mutating func propose(
        _ change: ConfigurationChange, _ origin: ProposalTable.Origin, _ outputs: inout [MemberOutput]
    ) {
        let isHeld = !canReachLeader
        let number = proposals.add(
            .init(
                origin: origin, payload: Payload([]), change: change, begun: now,
                deadline: now + settings.limits.requestTimeout, isHeld: isHeld))
        if !isHeld { request(change, as: ProposalID(process: me, number: number), &outputs) }
    }

    /// Tells the cluster how this member can be reached, until the store says so.
    mutating func publishOwnAddresses() {
        guard leader != nil, !applier.hasWork, replica.configuration.isMember(me),
            supervision.lastPublished == .zero || supervision.lastPublished + .seconds(2) < now
        else { return }
        let known = applier.members.first { $0.id == me.rawValue }
        // Where others reach it somebody may have changed since it was told.
        guard
            let urls = known.flatMap({
                $0.peerURLs.isEmpty || ServiceMember.areUnreachable($0.peerURLs) ? nil : $0.peerURLs
            }) ?? settings.peerURLs,
            known?.name != settings.name || known?.peerURLs != urls
                || known?.clientURLs != settings.clientURLs
        else { return }
        supervision.lastPublished = now
        propose(
            LedgerCommand.publishMember(
                id: me.rawValue, name: settings.name, peerURLs: urls, clientURLs: settings.clientURLs),
            .publishMember)
    }

    /// Who was taken in for a vote gets it once it is there and has all that was chosen at the last beat.
    mutating func keepVotePromises(_ outputs: inout [MemberOutput]) {
        defer { supervision.chosenAtLastBeat = replica.chosenUpTo }
        guard isLeading, !isStopping, let chosenAtLastBeat: Slot = supervision.chosenAtLastBeat else {
            return
        }
        let next = applier.members.first {
            $0.awaitsVote && peers.reached.contains(ProcessID($0.id))
                && isStableEnoughToVote(ProcessID($0.id))
                && replica.mayPromote(ProcessID($0.id), having: chosenAtLastBeat)
        }
        if let next { propose(.promote(ProcessID(next.id)), .own(.promote), &outputs) }
        restoreVote(having: chosenAtLastBeat, &outputs)
    }

    /// Proposes that a voter which has caught up on a new disk votes with that disk.
    private mutating func restoreVote(having slot: Slot, _ outputs: inout [MemberOutput]) {
        guard settings.restoresVotes else { return }
        for voter in replica.configuration.voters where voter != me && peers.reached.contains(voter) {
            guard let change = replica.voteRestoration(for: voter, having: slot) else { continue }
            return propose(change, .own(.promote), &outputs)
        }
    }

    /// Behind everything that gathered before it.
    mutating func request(
        _ change: ConfigurationChange, as id: ProposalID, _ outputs: inout [MemberOutput]
    ) {
        proposeGathered(&outputs)
        step(.reconfigurationRequested(id, change), &outputs)
    }

    /// Others have told this member that it is none any more. It never applies that, which its own clients may have asked for.
    mutating func onRemoved(_ outputs: inout [MemberOutput]) {
        for pending in proposals.removeAll(asking: .remove(me)) { end(pending, .success(.done), &outputs) }
        outputs.append(.retired)
    }

    mutating func settle(_ change: AppliedBatch.Change, _ outputs: inout [MemberOutput]) {
        guard change.id.process == me, let pending = proposals.remove(change.id.number) else { return }
        end(pending, .success(.done), &outputs)
    }
}

extension ConfigurationChange {
    init(_ change: MembershipChange) {
        self =
            switch change {
            case .add(let member): .add(member, asLearner: true)
            case .promote(let member): .promote(member)
            case .remove(let member): .remove(member)
            }
    }
}
