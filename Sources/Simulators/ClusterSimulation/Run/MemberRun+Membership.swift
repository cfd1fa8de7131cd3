import Automata
import Member
import Paxos
import Simulation

// Members that come and go: what operators ask for while faults strike.
extension MemberRun {
    mutating func changeMembers() throws(Violation) {
        guard shelter == nil, !up.isEmpty, let (change, joining) = drawnChange() else { return }
        if let joining {
            roster.begin(joining)
            cluster.start(joining)
            try onNews()
        }
        let process = clients.pick(up)
        try submit(clients.change(change, at: process, knowing: judge.known, at: cluster.now), to: process)
        // Every second one is taken in for a vote.
        if case .add(let member, asLearner: true, _) = change, member.rawValue % 2 == 0 {
            try submit(
                clients.promiseVote(to: member, at: process, knowing: judge.known, at: cluster.now),
                to: process)
        }
    }

    /// Whether somebody follows whom the leader is to give a vote.
    func isVoteOwed(by leader: ProcessID) -> Bool {
        let known = cluster[leader]?.member?.applier.members ?? []
        let configuration = judge.membership.configuration
        let isVoteLost: Bool = members.contains { cluster[$0]?.member?.replica.hasLostItsVote == true }
        if plan.host.member.restoresVotes, isVoteLost { return true }
        return configuration.learners.contains { learner in
            // Flexible quorums fit one number of voters only.
            !roster.voteless.contains(learner) && (try? configuration.applying(.promote(learner))) != nil
                && known.contains { $0.id == learner.rawValue && $0.awaitsVote }
        }
    }

    /// A change, and who is to be started for it. A new member has an empty disk, of which a voter's name is told.
    private mutating func drawnChange() -> (ConfigurationChange, joining: ProcessID?)? {
        let configuration = judge.membership.configuration
        switch plan.troubles.changes {
        case .none: return nil
        case .any: return drawnChange(of: configuration)
        case .repairs:
            let learner = configuration.learners.first
            guard let old = configuration.voters.first(where: { roster.voteless.contains($0) }) else {
                return learner == nil ? drawnSpare().map { (.add($0, asLearner: true), $0) } : nil
            }
            if let learner, random.coin() { return (.replace(old, with: learner), nil) }
            return drawnSpare().map { (.replace(old, with: $0, disk: disks.disk(of: $0)), $0) }
        }
    }

    private mutating func drawnChange(
        of configuration: Configuration
    ) -> (ConfigurationChange, joining: ProcessID?)? {
        let (voters, learners) = (configuration.voters, configuration.learners)
        switch random.index(plan.protocolStress == nil ? 7 : 9) {
        case 7, 8:
            let phase2 = random.number(in: 1...voters.count)
            let flexible = QuorumSystem.flexible(phase1: voters.count + 1 - phase2, phase2: phase2)
            return (.setQuorums(random.coin() ? .majority : flexible), nil)
        case 0: return drawnSpare().map { (.add($0, asLearner: true), $0) }
        case 1: return drawnSpare().map { (.add($0, asLearner: false, disk: disks.disk(of: $0)), $0) }
        case 2: return voters.count > 1 ? (.remove(drawnVoter(voters)), nil) : nil
        case 3: return learners.isEmpty ? nil : (.remove(random.element(learners)), nil)
        case 4:
            let old = random.element(voters)
            return drawnSpare().map { (.replace(old, with: $0, disk: disks.disk(of: $0)), $0) }
        case 5 where !learners.isEmpty:
            return (.replace(random.element(voters), with: random.element(learners)), nil)
        default: return learners.isEmpty ? nil : (.promote(random.element(learners)), nil)
        }
    }

    /// Whoever leads more often than another.
    private mutating func drawnVoter(_ voters: [ProcessID]) -> ProcessID {
        let leader = voters.first { cluster[$0]?.member?.replica.isLeader == true }
        let any = random.element(voters)
        return random.chance(300_000) ? leader ?? any : any
    }

    private mutating func drawnSpare() -> ProcessID? { roster.takeSpare() }

    /// The linked processes that are up answer in turn, by the second, whatever the network does.
    mutating func answerWithRoster(_ process: ProcessID, from links: [ProcessID]) {
        let asked = links.filter { cluster.processes.contains($0) && cluster.isUp($0) }
        guard !asked.isEmpty else { return }
        let other = asked[Int(cluster.now.since(.zero).wholeSeconds) % asked.count]
        guard let roster = cluster.inspect(other, { $0.place.roster }) else { return }
        _ = cluster.submit(.roster(roster), to: process)
    }

    // MARK: what is worth coming by

    /// Who began on an empty disk as a member to be has applied what the cluster had.
    mutating func noteCaughtUp(_ process: ProcessID) {
        guard !plan.voters.contains(process), !plan.learners.contains(process),
            cluster.incarnation(of: process) == 1
        else { return }
        statistics.note(.newMemberCaughtUp)
    }

    mutating func noteRead(at process: ProcessID) {
        if judge.membership.configuration.isLearner(process) { statistics.note(.readAtLearner) }
    }

    // MARK: judging

    /// Once for each change, when somebody has applied it first.
    mutating func noteChanges(by process: ProcessID) {
        guard judge.membership.changes > notedChanges else { return }
        notedChanges = judge.membership.changes
        for member in roster.onNewDisks
        where judge.membership.configuration.disk(of: member) == disks.disk(of: member) {
            roster.regainVote(member)
        }
        guard let point = judge.membership.latestChange else { return statistics.note(.quorumsChanged) }
        statistics.note(point)
        let now = judge.membership.configuration
        if point == .memberReplaced, roster.voteless.contains(where: { judge.membership.wasRemoved($0) }) {
            statistics.note(.votelessReplaced)
        }
        if let lastLeader, !now.isMember(lastLeader) { statistics.note(.leaderRemoved) }
        lastLeader = nil
    }

    mutating func onRetired(_ process: ProcessID) throws(Violation) {
        guard witness.removed.contains(process) else {
            throw Violation(.invariant, "\(process) was removed by nobody")
        }
        statistics.note(.retired)
        statistics[.retirements] += 1
        roster.retire(process)
        cluster.stop(process)
        lose(process)
    }

    /// The state that a member shows after a step must fit together, and never go back within one life.
    mutating func look(at process: ProcessID) throws(Violation) {
        let seen = cluster.inspect(process) { host in
            (
                host.member?.replica.ballot, host.member?.replica.chosenUpTo, host.member?.replica.isLeader,
                host.member?.brokenInvariants.first
            )
        }
        guard case (let ballot?, let chosen?, let isLeader?, let broken)? = seen else { return }
        if let broken { throw Violation(.invariant, "\(process): \(broken)") }
        try witness.check(claim: chosen, of: process)
        clients.shown = max(clients.shown, chosen)
        if let old = shown.updateValue((ballot, chosen), forKey: process),
            ballot < old.ballot || chosen < old.chosen
        {
            throw Violation(
                .invariant, "\(process) went back from \(old.ballot), \(old.chosen) to \(ballot), \(chosen)")
        }
        guard isLeader else { return }
        if unmounted.replacement?.process == process, cluster[process]?.member?.replica.hasLostItsVote == true
        {
            throw Violation(.invariant, "\(process) leads with a disk that its configuration has replaced")
        }
        if ballot > lastLeading {
            lastLeading = ballot
            statistics[.elections] += 1
        }
        lastLeader = process
        try judge.membership.judgeLead(of: process)
    }
}
