import Automata
import Coordination
import Paxos
import Replica

// Carries out what `Autopilot` decides.
extension MemberCore {
    /// At every beat.
    mutating func supervise(_ outputs: inout [MemberOutput]) {
        guard !isStopping, !hasLogConflict else { return }
        let wanted: AutopilotSettings = supervision.settings
        updateParticipation(&outputs)
        declareBootstrapping(alone: wanted.bootstrapsAlone)
        guard replica.isLeader else { return }
        var autopilot: Autopilot =
            supervision.autopilot ?? Autopilot(wanted, electionTimeout: settings.electionTimeout)
        autopilot.settings = wanted
        autopilot.observe(observations, chosen: replica.chosenUpTo, at: now)
        supervision.autopilot = autopilot
        guard participation == .full, replica.canReconfigure, replica.hasAppliedInherited,
            !transfer.isHandingOver
        else { return }
        clearStaleAlarms(autopilot)
        maintainVoters(autopilot, &outputs)
        if replica.canReconfigure { followPriorities(autopilot, &outputs) }
    }

    func isAvailable(_ peer: ProcessID) -> Bool {
        peers.reached.contains(peer) && !supervision.impairedPeers.contains(peer)
    }

    func isStableEnoughToVote(_ learner: ProcessID) -> Bool {
        !supervision.settings.delaysPromotion || supervision.autopilot?.isStable(learner) == true
    }

    private var observations: [Autopilot.Observation] {
        otherMembers.map { (id: ProcessID) in
            let progress: (round: UInt64, durable: Slot) = replica.progress(of: id) ?? (0, .zero)
            return Autopilot.Observation(
                id: id, isVoter: replica.configuration.isVoter(id), isAvailable: isAvailable(id),
                answeredRound: progress.round, durable: progress.durable)
        }
    }

    /// True at most once a second, so that a proposal is rarely repeated while it is under way.
    private mutating func takeProposalTurn() -> Bool {
        guard supervision.nextProposal <= now else { return false }
        supervision.nextProposal = now + .seconds(1)
        return true
    }

    private mutating func maintainVoters(_ autopilot: Autopilot, _ outputs: inout [MemberOutput]) {
        let recorded: Int? = applier.settings[.establishedSize].flatMap { Int($0) }
        if let size: Int = autopilot.establishedSize(recorded: recorded), size != recorded {
            guard takeProposalTurn() else { return }
            propose(ClusterSettings.command(setting: .establishedSize, to: "\(size)"), .autopilot)
        } else if let dead: ProcessID = autopilot.voterToRemove(
            established: recorded, sparing: soleBootstrappers),
            takeProposalTurn()
        {
            supervision.events.append(.removesDeadVoter(dead))
            propose(.remove(dead), .own(.autopilot), &outputs)
        }
    }

    /// Such a member is never removed automatically. Only the contacts of a cluster that still lists it keep it from
    /// bootstrapping a second one when it returns empty; see `BootstrapGuard`.
    private var soleBootstrappers: [ProcessID] {
        (applier.settings[.soleBootstrappers] ?? "").split(separator: ",").compactMap { UInt64($0) }.map {
            ProcessID($0)
        }
    }

    /// Two members can overwrite each other's entry. The loser then proposes its own again.
    private mutating func declareBootstrapping(alone: Bool) {
        guard replica.configuration.voters.count > 1, replica.takesPart, canReachLeader,
            soleBootstrappers.contains(me) != alone, takeProposalTurn()
        else { return }
        let others: [ProcessID] = soleBootstrappers.filter { $0 != me && replica.configuration.isMember($0) }
        let list: String = (others + (alone ? [me] : [])).map { "\($0.rawValue)" }.joined(separator: ",")
        propose(ClusterSettings.command(setting: .soleBootstrappers, to: list), .publishMember)
    }

    /// A member that was removed, is dead or has stepped aside cannot clear its own NOSPACE alarm. If the quota is the
    /// cause, the leader raises an alarm of its own.
    private mutating func clearStaleAlarms(_ autopilot: Autopilot) {
        for alarm: Alarm in applier.ledger.alarms where alarm.kind == .noSpace {
            let owner = ProcessID(alarm.member)
            let isRemoved: Bool =
                !replica.configuration.isMember(owner) && applier.members.contains { $0.id == alarm.member }
            let isOut: Bool = autopilot.isDead(owner) || supervision.impairedPeers.contains(owner)
            guard isRemoved || isOut && !storage.space.isWanting && hasAvailableQuorum(countingSelf: true),
                takeProposalTurn()
            else { continue }
            supervision.events.append(.clearsAlarm(of: owner))
            propose(LedgerCommand.setAlarm(alarm, raised: false), .autopilot)
        }
    }

    private mutating func followPriorities(_ autopilot: Autopilot, _ outputs: inout [MemberOutput]) {
        guard !autopilot.settings.priorities.isEmpty, supervision.nextPreference <= now else { return }
        let members: [ServiceMember] = applier.members
        func priority(_ id: ProcessID) -> Int {
            autopilot.settings.priority(of: members.first { $0.id == id.rawValue }?.name ?? "")
        }
        guard let target: ProcessID = autopilot.preferredLeader(above: priority(me), priority: priority)
        else { return }
        // Each attempt pauses writes, so a preferred member that keeps losing the leadership is tried less and less often.
        let longest: TimeSpan = .seconds(300)
        let doubled: TimeSpan =
            supervision.nextPreference + longest < now ? .zero : supervision.preferencePause * 2
        let pause: TimeSpan = max(settings.electionTimeout * 5, min(doubled, longest))
        supervision.preferencePause = pause
        supervision.nextPreference = now + pause
        supervision.events.append(.prefersLeader(target))
        step(.transferRequested(to: target), &outputs)
    }

    package var logPosition: LogPosition {
        let run: (ballot: Ballot, end: Slot) = replica.undecidedRun ?? (.none, replica.chosenUpTo)
        return LogPosition(
            chosen: Int(clamping: replica.chosenUpTo.rawValue),
            promisedRound: Int(clamping: replica.ballot.round),
            accepted: Int(clamping: run.end.rawValue), acceptedRound: Int(clamping: run.ballot.round))
    }
}
