import Automata
import Coordination
import Member
import Paxos
import Replica

/// Checks a `ReplacementScenario`. It knows the disk behind every message and record, which a member only learns from
/// what its peers say.
final class ReplacementChecker {
    /// What the checker has seen of one disk.
    struct Observations {
        /// Its committed entries have been compared with the log up to here.
        var checked: Slot = .zero
        /// When it last led, answered a heartbeat or made a promise.
        var confirmedAt: Instant = .zero
        var hasServedWrite: Bool = false
        /// The last deletion that was committed when this process first found itself over the quota.
        var deletionBeforeOverQuota: Slot?
        var leadership = Leadership(ballot: .none)
    }

    struct Leadership {
        let ballot: Ballot
        var roundStarts: [UInt64: Instant] = [:]
        /// For each disk, the start of the latest round that it has answered, and answered as a voter.
        var answered: [DiskID?: Instant] = [:]
        var voted: [DiskID?: Instant] = [:]
        /// When a peer first claimed more committed entries than this leader has.
        var contradictedAt: Instant?
    }

    var members: [ScenarioMember] = []
    /// An operator has made a quorum forget committed writes, so the members no longer agree on one log.
    var hasLostWrites: Bool = false
    private(set) var hasReportedLoss: Bool = false
    private let scheduler: ScenarioScheduler
    private var log: [Entry] = []
    /// The command in each slot of the log.
    private var commands: [Command?] = []
    private var configurations: [Configuration]
    private var proposedChanges: [ProposalID] = []
    /// By token: when each request was made, and the index of the configuration then in force.
    private var requests: [(at: Instant, configuration: Int)] = []

    init(_ first: Configuration, _ scheduler: ScenarioScheduler) {
        configurations = [first]
        self.scheduler = scheduler
    }

    /// The latest one that is committed.
    var configuration: Configuration { configurations[configurations.count - 1] }

    func nextClient() -> ClientToken {
        requests.append((scheduler.now, configurations.count - 1))
        return ClientToken(port: 1, token: UInt64(requests.count - 1))
    }

    /// Whether the disks that meet the condition are a quorum of those that the configuration names.
    private func isQuorum(in configuration: Configuration, _ condition: (ScenarioMember) -> Bool) -> Bool {
        configuration.isPhase2Quorum(
            members.filter { configuration.disk(of: $0.id) == $0.settings.disk && condition($0) }.map(\.id))
    }

    // MARK: The log

    func onStarting(_ member: ScenarioMember) {
        member.observed.checked = member.core?.applier.applied ?? .zero
        member.observed.deletionBeforeOverQuota = nil
    }

    func onStep(of member: ScenarioMember) throws {
        if member.core!.replica.isLeader { member.observed.confirmedAt = scheduler.now }
        let (checked, chosen): (Slot, Slot) = (member.observed.checked, member.core!.replica.chosenUpTo)
        guard checked < chosen, !hasLostWrites else { return }
        for entry: Entry in member.core!.replica.chosenEntries(
            after: checked, through: chosen, bytesLimit: .max)
        {
            let slot: Slot = member.observed.checked.next
            member.observed.checked = slot
            if slot.rawValue > log.count { try onCommitted(entry, in: slot, by: member) }
            guard log[Int(slot.rawValue) - 1] == entry else {
                throw Violation(.agreement, "\(member) commits another entry in \(slot)")
            }
        }
    }

    private func onCommitted(_ entry: Entry, in slot: Slot, by leader: ScenarioMember) throws {
        let isDurable: Bool = isQuorum(in: configuration) { member in
            guard case .accepted(let vote)? = member.wal.last(where: { $0.slots?.contains(slot) == true })
            else {
                return false
            }
            return vote.entries[Int(slot.rawValue - vote.first.rawValue)] == entry
        }
        guard isDurable else {
            throw Violation(
                .acceptance, "\(leader) commits \(slot), which no quorum of the configured disks holds")
        }
        var command: Command?
        switch entry {
        case .noop: break
        case .payload(_, let payload):
            command = try EntryPayload.withCommand(in: payload) {
                Command(space: $2, version: $1, payload: Array($0))
            }
        case .configuration(_, let next):
            guard next.voters.allSatisfy({ next.disk(of: $0) != nil }) else {
                throw Violation(.invariant, "a voter may vote with any disk in \(next)")
            }
            if next.voters == configuration.voters { scheduler.statistics[.diskReplacements] += 1 }
            configurations.append(next)
        }
        log.append(entry)
        commands.append(command)
    }

    // MARK: Messages and outputs

    func onReceiving(_ message: PeerMessage, from sender: ScenarioMember, at leader: ScenarioMember) {
        guard case .replica(.heartbeatAnswer(let answer)) = message,
            answer.ballot == leader.observed.leadership.ballot,
            let start: Instant = leader.observed.leadership.roundStarts[answer.round]
        else { return }
        let disk: DiskID? = sender.settings.disk
        var seen: Leadership = leader.observed.leadership
        seen.answered[disk] = max(start, seen.answered[disk] ?? start)
        if answer.standing.isVote, leader.core?.replica.configuration.disk(of: sender.id) == disk {
            seen.voted[disk] = max(start, seen.voted[disk] ?? start)
        }
        if hasLostWrites, seen.contradictedAt == nil, answer.chosenUpTo > leader.core!.replica.chosenUpTo {
            seen.contradictedAt = scheduler.now
        }
        leader.observed.leadership = seen
    }

    func check(_ output: MemberOutput, of member: ScenarioMember) throws {
        switch output {
        case .send(.replica(.heartbeat(let heartbeat)), _, _):
            if member.observed.leadership.ballot != heartbeat.ballot {
                member.observed.leadership = Leadership(ballot: heartbeat.ballot)
            }
            member.observed.leadership.roundStarts[heartbeat.round] = scheduler.now
        case .send(.replica(.heartbeatAnswer), _, _): member.observed.confirmedAt = scheduler.now
        case .send(.replica(.canvassed), _, _):
            try requireConfiguredDisk(of: member, "takes part in an election")
        case .send(.replica(.promise), _, _):
            try requireConfiguredDisk(of: member, "takes part in an election")
            // A read that waits through a reconfiguration is confirmed by phase 1 in the new configuration.
            member.observed.confirmedAt = scheduler.now
        case .answer(let client, .success(let answer)): try onAnswer(answer, to: client, at: member)
        case .persist(.accepted(let acceptance)):
            guard case .configuration(let id, let next)? = acceptance.entries.last,
                !proposedChanges.contains(id)
            else { return }
            proposedChanges.append(id)
            try onProposed(next, by: member)
        case .report(.raisesCorrupt): try onReportedLoss(by: member)
        case .report(.raisesDivergent(let outvoted?)): try onRaisingAlarm(against: outvoted, by: member)
        case .report(.raisesNoSpace):
            guard let deletion: Slot = member.observed.deletionBeforeOverQuota,
                member.core!.applier.applied < deletion
            else { return }
            throw Violation(.state, "\(member) raises NOSPACE for data that was deleted in \(deletion)")
        default: break
        }
    }

    /// A voter's new disk only follows the log until a committed configuration names it.
    private func requireConfiguredDisk(of member: ScenarioMember, _ action: String) throws {
        guard configurations[0].isVoter(member.id),
            !configurations.contains(where: { $0.disk(of: member.id) == member.settings.disk })
        else { return }
        throw Violation(.invariant, "\(member) \(action), although no configuration names that disk")
    }

    private func onAnswer(_ answer: ServiceAnswer, to client: ClientToken, at member: ScenarioMember) throws {
        let request: (at: Instant, configuration: Int) = requests[Int(client.token)]
        let isOutcome: Bool = if case .outcome = answer { true } else { false }
        // A member that is over its quota refuses a put by itself, at once.
        guard request.at < scheduler.now || !isOutcome else { return }
        try requireConfiguredDisk(of: member, "serves a client")
        if isOutcome { member.observed.hasServedWrite = true }
        guard case .ready = answer else { return }
        let isConfirmed: Bool = configurations[request.configuration...].contains { configuration in
            isQuorum(in: configuration) { $0.observed.confirmedAt >= request.at }
        }
        guard isConfirmed else {
            throw Violation(
                .linearizability, "\(member) serves a read that no quorum of the configured disks confirmed")
        }
    }

    /// A vote moves only from a silent disk to one that answers.
    private func onProposed(_ next: Configuration, by leader: ScenarioMember) throws {
        let current: Configuration = leader.core!.replica.configuration
        let seen: Leadership = leader.observed.leadership
        let timeout: TimeSpan = ReplacementScenario.electionTimeout
        for voter: ProcessID in current.voters where next.disk(of: voter) != current.disk(of: voter) {
            func require(_ condition: Bool, _ problem: String) throws {
                if !condition {
                    throw Violation(.invariant, "\(leader) replaces the disk of \(voter), \(problem)")
                }
            }
            try require(
                seen.voted[current.disk(of: voter)].map { scheduler.now.since($0) * 2 > timeout } ?? true,
                "which is still answering")
            try require(
                seen.answered[next.disk(of: voter)].map { scheduler.now.since($0) <= timeout * 3 } ?? false,
                "with one that has stopped answering")
        }
    }

    // MARK: Alarms

    /// A newer leader would explain a peer that knows more. So the alarm needs a quorum that still follows afterward.
    private func onReportedLoss(by leader: ScenarioMember) throws {
        guard let heardAt: Instant = leader.observed.leadership.contradictedAt,
            isQuorum(in: leader.core!.replica.configuration, { $0.observed.confirmedAt >= heardAt })
        else {
            throw Violation(
                .agreement, "\(leader) raises CORRUPT without proof that a committed write was lost")
        }
        hasReportedLoss = true
    }

    /// Once an alarm is lowered, only a new comparison may raise it again. Otherwise a repaired store is discarded.
    private func onRaisingAlarm(against outvoted: ProcessID, by member: ScenarioMember) throws {
        guard !hasLostWrites else { return }
        let alarm = Alarm(member: outvoted.rawValue, kind: .divergent)
        let raising: Command = LedgerCommand.setAlarm(alarm, raised: true).command
        let lowering: Command = LedgerCommand.setAlarm(alarm, raised: false).command
        var (isRaised, wasLowered): (Bool, Bool) = (false, false)
        for command: Command? in commands.prefix(Int(member.core!.applier.applied.rawValue)) {
            if command == raising { isRaised = true }
            // A repeated request to lower the alarm may be committed during the next comparison, without effect.
            if command == lowering, isRaised { (isRaised, wasLowered) = (false, true) }
            if command == ComparisonCommand.compare.command { wasLowered = false }
        }
        guard wasLowered else { return }
        throw Violation(
            .state, "\(member) raises the lowered alarm against \(outvoted) without a new comparison")
    }

    func onOverQuota(_ member: ScenarioMember) {
        guard member.observed.deletionBeforeOverQuota == nil, !hasLostWrites else { return }
        let index: Int? = commands.lastIndex(of: ReplacementScenario.deletion)
        member.observed.deletionBeforeOverQuota = Slot(UInt64(index.map { $0 + 1 } ?? 0))
    }

    func onReplacingStore(of member: ScenarioMember, from peer: ScenarioMember) throws {
        scheduler.note("\(member) replaces its store with that of \(peer)")
        guard peer.outvotedAt != nil else { return }
        throw Violation(.state, "\(member) replaces its outvoted store with the outvoted store of \(peer)")
    }
}
