import Automata
import Paxos
import Replica
import Simulation

// Disks that are lost, as a whole or in part: never more than a quorum can do without, so that nothing
// that was acknowledged may be lost.
extension MemberRun {
    enum LostPart {
        case everything, log, store
    }

    /// What a lost disk may cost shows when those who come back beside it are those who knew less. So in every second
    /// case as many as a quorum can spare are away first, and those who stayed go down when the disk is lost.
    ///
    /// - Returns: when to call it again, where that is not left to chance.
    mutating func loseDisk() -> TimeSpan? {
        guard shelter == nil else {
            comingLoss = nil
            return nil
        }
        if let (process, part, away) = comingLoss {
            comingLoss = nil
            for other in plan.voters where other != process && !away.contains(other) {
                takeDown(other, for: .milliseconds(UInt64(random.number(in: 500...4_000))))
            }
            lose(part, of: process, for: .milliseconds(UInt64(random.number(in: 0...100))))
            return nil
        }
        let process = random.element(plan.voters)
        let part = random.element([.everything, .log, .store, .store] as [LostPart])
        guard isRunning(process), roster.canSpare(process, of: judge.membership.configuration) else {
            return nil
        }
        guard random.coin() else {
            lose(part, of: process, for: .milliseconds(UInt64(random.number(in: 0...3_000))))
            return nil
        }
        let others = random.shuffled(plan.voters.filter { $0 != process })
        let away = Array(others.prefix((plan.voters.count - 1) / 2))
        let span = TimeSpan.milliseconds(UInt64(random.number(in: 300...2_000)))
        for other in away { takeDown(other, for: span) }
        comingLoss = (process, part, away)
        return span
    }

    func isRunning(_ process: ProcessID) -> Bool {
        roster.present.contains(process) && !roster.mayRefuse(process)
            && unmounted.replacement?.process != process
    }

    mutating func takeDown(_ process: ProcessID, for span: TimeSpan) {
        guard cluster.isUp(process) else { return }
        cluster.crash(process, restartingAfter: span)
        lose(process)
    }

    mutating func lose(_ part: LostPart, of process: ProcessID, for span: TimeSpan) {
        guard isRunning(process), roster.canSpare(process, of: judge.membership.configuration) else { return }
        takeDown(process, for: span)
        switch part {
        case .everything:
            unmounted.lost = mountedDisk(of: process)
            replaceDisk(of: process, after: span)
        case .log:
            // One whose cluster was not formed yet has promised nothing, and begins its log.
            let isFormed = knowsFormation(process)
            cluster.wipe(process, .directory(SimulatedLogDirectory.path), restartingAfter: span)
            votes.forget(process)
            roster.loseVote(process, start: isFormed ? .refused : .doubtful)
        case .store:
            guard knowsFormation(process) else { return }
            cluster.wipe(process, .directory(SimulatedStore.directory), restartingAfter: span)
            stores.noteDamage(of: process)
        }
    }

    /// The member is given an empty disk, on which it begins under its old name.
    mutating func replaceDisk(of process: ProcessID, after span: TimeSpan) {
        cluster.wipe(process, .everything, restartingAfter: span)
        disks.replace(process)
        witness.forget(process)
        votes.forget(process)
        stores.forget(process)
        roster.replaceDisk(of: process)
        roster.loseVote(process, start: .empty)
        lose(process)
    }

    // MARK: starts

    func knowsFormation(_ process: ProcessID) -> Bool {
        cluster.disk(of: process).cell(MemberIdentity.cell).map { $0.count > 8 } ?? false
    }

    /// A first voter whose disk the formation does not name has no vote.
    mutating func onBegan(_ process: ProcessID, _ formation: Formation) {
        let isFounder = formation.isFounder(process, disks.disk(of: process))
        if formation.configuration.isVoter(process), !isFounder { witness.ignore(process) }
    }

    mutating func onRefusedStart(_ process: ProcessID, _ reason: String) throws(Violation) {
        guard roster.mayRefuse(process) else {
            throw Violation(.recovery, "\(process) refused to start: \(reason)")
        }
        statistics[.refusedStarts] += 1
        let isLogGone = !cluster.disk(of: process).cachedFiles.paths.contains {
            $0.hasPrefix(SimulatedLogDirectory.path)
        }
        statistics.note(isLogGone ? .logMissed : .damageRefused)
        // As an operator does who has no copy of what was lost.
        replaceDisk(of: process, after: .milliseconds(UInt64(random.number(in: 100...2_000))))
    }

    mutating func onStarted(_ process: ProcessID) throws(Violation) {
        guard !roster.mustRefuse(process) else {
            throw Violation(
                .recovery, "\(process) started with a log in which something is missing or damaged")
        }
        roster.noteStarted(process)
        guard cluster[process]?.member?.replica.hasLostItsVote == true else { return }
        witness.ignore(process)
        statistics.note(.diskLost)
    }
}
