import Automata
import Coordination
import Paxos
import Replica

// What is to be ordered: commands of this member's clients, and its own.
extension MemberCore {
    mutating func onRequest(
        _ request: ServiceRequest, _ client: ClientToken, _ outputs: inout [MemberOutput]
    ) {
        // As long as it leads it counts the time of all sessions, those of its own clients among them.
        if isStopping {
            guard case .renewLeases = request else {
                return outputs.append(.answer(client, .failure(.stopped)))
            }
        }
        switch request {
        case .command(let payload), .restoringCommand(let payload): onCommand(payload, client, &outputs)
        // Another cluster accepts writes and counts the time of leases.
        case .linearizableRead where applier.ledger.migration.isFenced:
            outputs.append(.answer(client, .failure(.readOnly)))
        case .renewLease(let lease) where applier.ledger.migration.isReadOnly(lease.space),
            .leaseTimeToLive(let lease) where applier.ledger.migration.isReadOnly(lease.space):
            outputs.append(.answer(client, .failure(.readOnly)))
        case .linearizableRead: reads.arrived.append(.client(client))
        case .read(let revision):
            revisionWaiters.add(client, revision, until: now + settings.limits.requestTimeout)
            answerRevisionWaiters(&outputs)
        case .renewLease(let lease): ask(.renew(lease), by: .client(client), &outputs)
        case .leaseTimeToLive(let lease): ask(.timeToLive(lease), by: .client(client), &outputs)
        case .renewLeases(let leases):
            renew(leases, &outputs)
            outputs.append(.answer(client, .success(.done)))
        case .moveLeader(let target): onMoveLeader(target, client, &outputs)
        case .changeMembers(let change): onChangeMembers(ConfigurationChange(change), client, &outputs)
        case .compactionFinished(let revision): storage.compaction.add(revision, client)
        case .abandon(let tokens):
            dropLateCommands(tokens, of: client.port, &outputs)
            outputs.append(.answer(client, .success(.done)))
        case .defragment: onDefragment(client, &outputs)
        }
    }

    private mutating func onCommand(
        _ payload: Payload, _ client: ClientToken, _ outputs: inout [MemberOutput]
    ) {
        guard isWithinPendingLimits(payload) else {
            return outputs.append(.answer(client, .failure(.tooManyRequests)))
        }
        if !holdBack(payload, of: client) { onAdmittedCommand(payload, client, &outputs) }
    }

    mutating func onAdmittedCommand(
        _ payload: Payload, _ client: ClientToken, _ outputs: inout [MemberOutput]
    ) {
        guard payload.count <= settings.limits.commandBytes else {
            return outputs.append(.answer(client, .failure(.commandTooLarge)))
        }
        guard isUnderstoodByAll(payload) else {
            return outputs.append(.answer(client, .failure(.notUnderstoodByAll)))
        }
        // A command that may need room is not let into the log while there is none.
        if storage.space.isWanting, takesRoom(payload) {
            guard isDiskDispensable, !storage.space.isOverQuota else {
                if isShortageCertain || isLeadingWithoutBacklog { raiseNoSpaceAlarm(&outputs) }
                return outputs.append(.answer(client, refusing(payload, .noSpace)))
            }
            guard admitsWhileAside(bytes: payload.count) else {
                return outputs.append(.answer(client, .failure(.tooManyRequests)))
            }
        }
        guard let (command, namesUser) = OriginEnvelope.unwrap(payload), namesUser else {
            // It may name a user too, and must not overtake that user's earlier commands.
            if !outgoing.unlisted.isEmpty, EntryPayload.hasPreconditions(payload) { proposeUnlisted() }
            return propose(payload, .client(client))
        }
        outgoing.addUnlisted(command, wrappedIn: payload, of: client)
        if outgoing.unlisted.count == OriginEnvelope.maxListLength { proposeUnlisted() }
    }

    func isWithinPendingLimits(_ payload: Payload) -> Bool {
        let waiting: Int = proposals.count + outgoing.unlisted.count + staging.queue.count
        let bytes: Int = proposals.bytes + outgoing.unlistedBytes + staging.queue.bytes + payload.count
        return waiting < settings.pendingRequestLimit && !backlog.isFull
            && (waiting == 0 || bytes <= settings.pendingBytesLimit)
    }

    /// Proposes an origin list, and its commands under the numbers that follow.
    private mutating func proposeUnlisted() {
        guard !outgoing.unlisted.isEmpty else { return }
        propose(OriginEnvelope.list(of: outgoing.unlisted.lazy.map(\.wrapped)), .own(.originList))
        for (_, command, client) in outgoing.unlisted { propose(command, .client(client)) }
        outgoing.removeUnlisted()
    }

    func takesRoom(_ payload: Payload) -> Bool {
        (try? EntryPayload.withCommand(in: payload) { applier.ledger.takesRoom($0, version: $1, of: $2) })
            ?? true
    }

    private func refusing(_ payload: Payload, _ refusal: LedgerRefusal) -> Result<ServiceAnswer, ServiceError>
    {
        Result {
            let outcome = try EntryPayload.withCommand(in: payload) {
                applier.ledger.refuse($0, version: $1, of: $2, refusal)
            }
            return .outcome(outcome, slot: applier.applied.rawValue)
        }.mapError { .internalFailure("\($0)") }
    }

    mutating func propose(_ command: some SpaceCommand, _ purpose: OwnProposal) {
        propose(command.command, purpose)
    }

    mutating func propose(_ command: Command, _ purpose: OwnProposal) {
        propose(EntryPayload.encode(command), .own(purpose))
    }

    private mutating func propose(_ payload: Payload, _ origin: ProposalTable.Origin) {
        let isHeld = !canReachLeader
        let number = proposals.add(
            .init(
                origin: origin, payload: payload, begun: now, deadline: now + settings.limits.requestTimeout,
                isHeld: isHeld))
        guard !isHeld else { return }
        var proposal: Proposal = Proposal(id: ProposalID(process: me, number: number), payload: payload)
        if case .own(.expireLeases) = origin { proposal.isBoundToLeader = true }
        outgoing.proposals.append(proposal)
    }

    /// A proposal that is lost on the way to the leader is not sent again, so that it waits here until there is a way.
    var canReachLeader: Bool {
        guard let leader else { return false }
        return leader == me || peers.reached.contains(leader)
    }

    /// Everything that gathered goes to the replica at once.
    mutating func proposeGathered(_ outputs: inout [MemberOutput]) {
        proposeUnlisted()
        if !outgoing.proposals.isEmpty {
            let gathered = outgoing.proposals
            outgoing.proposals = []
            outgoing.proposals.reserveCapacity(min(gathered.count, 1024))
            step(.proposed(gathered), &outputs)
        }
        requestGatheredReads(&outputs)
    }

    mutating func proposeHeld(_ outputs: inout [MemberOutput]) {
        guard !proposals.held.isEmpty, canReachLeader else { return }
        for (number, pending) in proposals.release() {
            let id = ProposalID(process: me, number: number)
            if let change = pending.change {
                request(change, as: id, &outputs)
            } else {
                outgoing.proposals.append(Proposal(id: id, payload: pending.payload))
            }
        }
        proposeGathered(&outputs)
    }

    mutating func onReached(_ processes: [ProcessID], _ outputs: inout [MemberOutput]) {
        peers.reached = processes
        proposeHeld(&outputs)
    }

    // MARK: outcomes

    /// When nothing was proposed, the proposal waits for a leader or its time; when the outcome is unknown, it may
    /// still be applied, and nothing proposes it again.
    mutating func onProposalRefused(
        _ id: ProposalID, _ refusal: Refusal, _ outputs: inout [MemberOutput]
    ) {
        guard id.process == me else { return }
        switch refusal {
        case .noLeader, .notLeader:
            if case .own(.expireLeases) = proposals[id.number]?.origin {
                // Only a leader may end a lease, and the next one knows better which has been renewed.
                _ = proposals.remove(id.number)
            } else if case .own(.autopilot) = proposals[id.number]?.origin {
                // The next leader decides from its own observations.
                _ = proposals.remove(id.number)
            } else {
                proposals.hold(id.number)
            }
        case .unsuitable:
            guard let pending = proposals.remove(id.number) else { return }
            end(pending, .failure(.unsuitableChange), &outputs)
        case .changeInProgress:
            guard let pending = proposals.remove(id.number) else { return }
            end(pending, .failure(pending.change == nil ? .tooManyRequests : .changeInProgress), &outputs)
        case .busy, .timedOut:
            guard let pending = proposals.remove(id.number) else { return }
            end(pending, .failure(.tooManyRequests), &outputs)
        // What was sent to this process's leader is refused before another one is known.
        case .outcomeUnknown: proposals.markDoubtful(id.number, with: leader ?? me)
        }
    }

    mutating func settle(_ result: AppliedBatch.Result, _ outputs: inout [MemberOutput]) {
        guard result.id.process == me, let pending = proposals.remove(result.id.number) else { return }
        end(pending, .success(.outcome(result.outcome, slot: result.slot.rawValue)), &outputs)
    }

    func end(
        _ pending: ProposalTable.Pending, _ result: Result<ServiceAnswer, ServiceError>,
        _ outputs: inout [MemberOutput]
    ) {
        if case .own(.originList) = pending.origin { return }
        if case .failure = result { outputs.append(.report(.proposalFailed)) }
        if case .client(let client) = pending.origin { outputs.append(.answer(client, result)) }
    }

    /// How much longer than the request timeout a client waits for a command that is chosen but not yet applied.
    private static let applyTimeout: TimeSpan = .seconds(300)

    /// Ends what has waited for as long as anything may.
    mutating func endLate(_ outputs: inout [MemberOutput]) {
        // A chosen command takes effect for certain, so its client waits for the outcome while the store is at work.
        let isApplying: Bool = (isBatchAway || glance.isBatchDue) && !storage.space.isStoreFull
        let expired: [ProposalTable.Pending] = proposals.removeExpired(at: now, grace: Self.applyTimeout) {
            [applier, me] in isApplying ? applier.queuedProposals(of: me) : []
        }
        for pending in expired {
            end(
                pending,
                .failure(timeoutError(begun: pending.begun, isDoubtful: pending.lostWith != nil)), &outputs)
        }
        // Whoever could say more has gone, and a client need not wait for the end of its time to hear that.
        for pending in proposals.removeAbandoned(unless: { peers.reached.contains($0) }) {
            end(pending, .failure(.timedOutLeaderFailure), &outputs)
        }
        for read in reads.removeExpired(at: now) {
            outputs.append(.report(.readsFailed(read.waiters.count)))
            end(read, timeoutError(begun: read.begun, isDoubtful: false), &outputs)
        }
        // A write that was proposed long after its client gave up could overwrite that client's next one.
        let held: [ClientToken] = staging.queue.take { [now, settings] in
            !$0.isLarge && $0.begun + settings.limits.requestTimeout < now
        }.compactMap(\.client)
        for client in revisionWaiters.takeLate(at: now) + transfer.removeLate(at: now) + held {
            outputs.append(.answer(client, .failure(.timedOut)))
        }
    }

    /// What a client whose time is over is told about the likely reason.
    private func timeoutError(begun: Instant, isDoubtful: Bool) -> ServiceError {
        if isDoubtful || leadership.changed(about: begun, within: settings.electionTimeout) {
            return .timedOutLeaderFailure
        }
        if let leader {
            let isCutOff = leader == me ? !replica.hasRecentQuorum(at: now) : !peers.reached.contains(leader)
            if isCutOff { return .timedOutConnectionLost }
        }
        return .timedOut
    }

    /// Answers everybody who waits, for the last time.
    public mutating func finish(into outputs: inout [MemberOutput]) {
        isStopping = true
        defer { lookAround() }
        proposeUnlisted()
        for pending in proposals.removeAll() { end(pending, .failure(.stopped), &outputs) }
        for read in reads.removeAll() { end(read, .stopped, &outputs) }
        for case .client(let client) in reads.arrived { outputs.append(.answer(client, .failure(.stopped))) }
        reads.arrived = []
        stopLeases(&outputs)
        let waiting: [ClientToken] =
            storage.compaction.takeAll() + transfer.takeAll() + revisionWaiters.takeAll()
            + storage.renewal.takeWaiters()
            + staging.queue.takeAll().compactMap(\.client)
        for client in waiting {
            outputs.append(.answer(client, .failure(.stopped)))
        }
    }
}
