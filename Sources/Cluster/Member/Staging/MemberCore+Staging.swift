import Automata
import Coordination
import Paxos
import Replica

// Decides when a large command is announced and proposed, and holds back the writes of its API meanwhile.
// No decision here affects safety: each only delays a proposal, or makes the members execute it without preparation.
extension MemberCore {
    private var isServing: Bool { canReachLeader && !isStopping && !hasLogConflict && participation == .full }

    mutating func onLargeCommand(_ payload: Payload, _ client: ClientToken, _ outputs: inout [MemberOutput]) {
        guard isWithinPendingLimits(payload), announcement(of: payload) != nil else {
            return step(.requested(.command(payload), by: client), at: now, into: &outputs)
        }
        staging.queue.add(.init(payload, from: .client(client), isLarge: true, at: now))
        advanceStaging(&outputs)
    }

    /// Queues a command that would conflict with the staged one, or overtake an earlier one. Returns false for any other.
    mutating func holdBack(_ payload: Payload, of client: ClientToken) -> Bool {
        guard staging.heldAccount != nil || staging.queue.count > 0,
            let account: SpaceID = try? Ledger.account(of: payload),
            account == staging.heldAccount || staging.queue.holds(account) && !Ledger.isRenewal(payload)
        else { return false }
        staging.queue.add(.init(payload, from: .client(client), isLarge: false, at: now))
        return true
    }

    /// A command waits for the request timeout even without its client, who need not wait for the response. A large one may
    /// wait longer, but only while its client does.
    mutating func dropLateCommands(_ tokens: [UInt64], of port: UInt64, _ outputs: inout [MemberOutput]) {
        let dropped: [StagingQueue.Request] = staging.queue.take {
            [now, settings] (request: StagingQueue.Request) in
            request.begun + settings.limits.requestTimeout < now
                && request.client.map { $0.port == port && tokens.contains($0.token) } == true
        }
        for client: ClientToken in dropped.compactMap(\.client) {
            outputs.append(.answer(client, .failure(.timedOut)))
        }
        advanceStaging(&outputs)
    }

    mutating func onPrepared(_ result: PreparedCommand?, _ attempt: Slot, _ outputs: inout [MemberOutput]) {
        guard attempt == staging.progress?.attempt else { return }
        applier.onPrepared(result, attempt: attempt)
        staging.progress?.finish(at: now)
        if staging.progress?.id.process != me, isServing {
            propose(StagingCommand.ready(attempt: attempt.rawValue), .staging)
        }
        advanceStaging(&outputs)
    }

    /// Call this after every batch and with every beat.
    mutating func advanceStaging(_ outputs: inout [MemberOutput]) {
        guard applier.staged != nil || staging.progress != nil || staging.queue.count > 0 else {
            return
        }
        let accountBefore: SpaceID? = staging.heldAccount
        if !isBatchAway { followStaged(&outputs) }
        // The others go on, so the sessions of our clients must not wait until we have applied it.
        if applier.hasQueuedStaged { staging.progress?.isProposed = true }
        if let number: UInt64 = staging.queue.announcement, proposals[number] == nil, !isOwnStaged {
            // If another member's announcement has replaced ours, we announce again later.
            staging.queue.announcement = nil
            if applier.staged == nil { submitCurrent(&outputs) }
        }
        if staging.heldAccount != accountBefore { expireLeases(&outputs) }
        advanceQueue(&outputs)
        proposeGathered(&outputs)
    }

    private var isOwnStaged: Bool {
        staging.queue.announcement.map { applier.staged?.id == ProposalID(process: me, number: $0) } ?? false
    }

    private mutating func followStaged(_ outputs: inout [MemberOutput]) {
        let earlier: StagingProgress? = staging.progress.take()
        guard let staged: StagedCommand = applier.staged else { return }
        var progress: StagingProgress =
            earlier.flatMap { $0.id == staged.id ? $0 : nil } ?? StagingProgress(staged, at: now)
        progress.follow(staged, at: now)
        let hasProposer: Bool =
            isOwnStaged || progress.isProposed || peers.reached.contains(staged.id.process)
        guard hasProposer, isServing, !progress.isHopeless(at: now),
            !progress.hasWaited(settings.limits.requestTimeout, at: now)
        else { return applier.forgetStaged() }
        staging.progress = progress
        guard isOwnStaged, progress.isFinished,
            otherMembers.filter(peers.reached.contains).allSatisfy(staged.ready.contains)
                || progress.hasWaited(settings.electionTimeout, at: now)
        else { return }
        staging.progress?.isProposed = true
        // The two proposals travel together, so that no other command takes the revision between them.
        proposeGathered(&outputs)
        if applier.prepared != nil, staged.revision > applier.ledger.revision + 1 {
            propose(StagingCommand.skip(to: staged.revision - 1), .staging)
        }
        submitCurrent(&outputs)
        proposeGathered(&outputs)
    }

    /// Proposes the small commands that need wait no longer, and announces the next large one.
    private mutating func advanceQueue(_ outputs: inout [MemberOutput]) {
        while true {
            for request: StagingQueue.Request in staging.queue.takeReady(except: staging.heldAccount) {
                submit(request, &outputs)
            }
            guard applier.staged == nil, staging.queue.announcement == nil,
                let next: StagingQueue.Request = staging.queue.chooseCurrent()
            else { return }
            if case .expiry(let lease) = next.source, !mayExpire(lease) {
                _ = staging.queue.takeCurrent()
            } else if let announcement: Command = announcement(of: next.payload) {
                staging.queue.announcement = proposals.numbers.upperBound
                return propose(announcement, .staging)
            } else {
                submitCurrent(&outputs)
            }
        }
    }

    private mutating func submitCurrent(_ outputs: inout [MemberOutput]) {
        if let request: StagingQueue.Request = staging.queue.takeCurrent() { submit(request, &outputs) }
    }

    /// Nil if the command cannot be staged now.
    private func announcement(of payload: Payload) -> Command? {
        guard isServing, applier.ledger.allowsStaging, isUnderstoodByAll(payload),
            !(storage.space.isWanting && takesRoom(payload)),
            payload.count <= settings.limits.commandBytes / 2
        else { return nil }
        return StagingCommand.announce(payload.withUnsafeBytes { [UInt8]($0) }).command
    }

    private mutating func submit(_ request: StagingQueue.Request, _ outputs: inout [MemberOutput]) {
        switch request.source {
        case .client(let client):
            // A restore to a point in time needs the time at which the command is proposed.
            let payload: Payload = OriginEnvelope.delay(request.payload, by: now.since(request.begun))
            let refusal: ServiceError? =
                hasLogConflict
                ? .corrupt : participation == .withdrawn ? .noLeader : isStopping ? .stopped : nil
            if let refusal { return outputs.append(.answer(client, .failure(refusal))) }
            onAdmittedCommand(payload, client, &outputs)
        case .expiry(let lease) where mayExpire(lease):
            propose(LedgerCommand.expiries(of: [lease])[0], .expireLeases)
        case .expiry: if applier.staged?.id.process == me { propose(StagingCommand.announce([]), .staging) }
        }
    }
}
