import Automata
import Paxos
import Replica
import Simulation

// Damage in WALs, and its repair. Only damage that the file format cannot show is left out.
extension MemberRun {
    /// Damages the WAL of one member, or in some cases of two at once.
    ///
    /// A lost vote matters only when its member forms a quorum with members that never had the entry. So in some cases
    /// as many members as a quorum can spare are down first, and the others go down when the damage strikes.
    ///
    /// - Returns: The time until the next step, or nil to leave that to chance.
    mutating func damageLog() throws(Violation) -> TimeSpan? {
        let away: [ProcessID]? = awayForLogDamage.take()
        guard shelter == nil else { return nil }
        let voters: [ProcessID] = random.shuffled(judge.membership.configuration.voters)
        if let away {
            let stayed: [ProcessID] = voters.filter { !away.contains($0) }
            let damaged: Int = random.chance(200_000) ? 2 : 1
            let slot = Slot(
                witness.lastChosen.rawValue - min(witness.lastChosen.rawValue, random.below(3)))
            let target: LogDamage.Target = damaged == 1 && random.coin() ? .lastRecord : .slot(slot)
            for process: ProcessID in stayed.dropFirst(damaged) {
                takeDown(process, for: .milliseconds(UInt64(random.number(in: 1_000...3_000))))
            }
            for process: ProcessID in stayed.prefix(damaged) {
                try damageLog(of: process, in: target, downFor: 0...100)
            }
        } else if random.coin() {
            let span: TimeSpan = .milliseconds(UInt64(random.number(in: 100...800)))
            let away: [ProcessID] = Array(voters.filter { !isLeading($0) }.prefix((voters.count - 1) / 2))
            for process: ProcessID in away { takeDown(process, for: span) }
            awayForLogDamage = away
            return span
        } else {
            for process: ProcessID in voters.prefix(random.chance(300_000) ? 2 : 1) {
                try damageLog(of: process, in: .any, downFor: 100...2_000)
            }
        }
        return nil
    }

    /// A promise is the last write only for a moment, so a random strike seldom finds it there.
    mutating func considerDamage(after record: ReplicaRecord, of process: ProcessID) {
        guard case .promised = record, plan.troubles.damageGap != nil, random.chance(100_000) else { return }
        promiser = process
    }

    mutating func damagePromise() throws(Violation) {
        guard let process: ProcessID = promiser.take(), shelter == nil else { return }
        try damageLog(of: process, in: .lastRecord, downFor: 0...100)
    }

    private mutating func damageLog(
        of process: ProcessID, in target: LogDamage.Target, downFor milliseconds: ClosedRange<Int>
    )
        throws(Violation)
    {
        guard isRunning(process), roster.canSpare(process, of: judge.membership.configuration) else { return }
        takeDown(process, for: .milliseconds(UInt64(random.number(in: milliseconds))))
        let files: SimulatedFiles = cluster.disk(of: process).cachedFiles
        guard !cluster.isUp(process),
            let damage = LogDamage(
                files, in: target, segmentBytes: plan.host.segmentBytes, &random)
        else { return }
        let effect: LogDamage.Effect = damage.effect(on: files, segmentBytes: plan.host.segmentBytes)
        cluster.noteDamage(of: process)
        let copy: SimulatedFiles = files.copied()
        damage.strike(copy)
        let outcome: SimulatedLog<Never>.Recovered? =
            stores.damaged.contains(process)
            ? try? SimulatedLog.recover(copy, settings(of: process), stored: bestStore)
            : try? SimulatedLog.recover(copy, settings(of: process))
        // `effect` compares with the WAL as it is now. Together with earlier damage, a strike can also erase the last
        // trace of a write. Only one flipped bit in each of the last two records is certain to leave one.
        if let earlier: [LogDamage.Kind] = tailDamage[process] {
            let isSecondFlip: Bool = earlier == [.flippedBit] && damage.kind == .flippedBit
            guard effect == .deceived || isSecondFlip && effect != .none else { return }
        }
        switch effect {
        case .deceived:
            throw Violation(
                .recovery, "\(process) does not see the damage in its log: \(damage.kind.rawValue)")
        case .erased: return
        case .none: statistics.note(.damagePassed)
        case .shortened:
            if outcome?.wasReplaced == false {
                // A last write that has vanished without a trace looks like one that was never begun.
                guard damage.kind == .flippedBit, !needsLogRepair(process) else { return }
                throw Violation(.recovery, "\(process) does not see a flipped bit in its last write")
            }
            // If every copy of a last write is damaged, that cannot be told from a power failure.
            guard !roster.present.contains(where: { $0 != process && needsLogRepair($0) }) else { return }
            statistics.note(.lastWriteDamaged)
        case .refused: break
        }
        if outcome == nil {
            roster.loseVote(
                process, start: mayStartWithLaterStore(process, damage, files) ? .doubtful : .refused)
        }
        if effect == .shortened { tailDamage[process, default: []].append(damage.kind) }
        statistics.note(damage.kind)
        damage.strike(files)
        if outcome?.wasReplaced == true, !stores.damaged.contains(process), random.coin() {
            interruptRepair(of: process, files)
        }
    }

    /// The cluster goes on while the member is down, so the store that it fetches may cover slots that its WAL has lost.
    private func mayStartWithLaterStore(_ process: ProcessID, _ damage: LogDamage, _ files: SimulatedFiles)
        -> Bool
    {
        guard stores.damaged.contains(process) else { return false }
        let copy: SimulatedFiles = files.copied()
        damage.strike(copy)
        let later = ReplicaDurableState(
            storedUpTo: Slot(judge.last.rawValue + 1_000_000), judge.membership.configuration)
        return (try? SimulatedLog<Never>.recover(copy, settings(of: process), stored: later)) != nil
    }

    /// The state of the latest store that a repair can bring now.
    private var bestStore: ReplicaDurableState {
        ReplicaDurableState(storedUpTo: judge.last, judge.membership.configuration)
    }

    /// The machine starts, and loses power at some point of replacing its WAL.
    private mutating func interruptRepair(of process: ProcessID, _ files: SimulatedFiles) {
        files.stop(afterOperations: random.index(64))
        if (try? SimulatedLog<Never>.recover(files, settings(of: process))) == nil {
            statistics.note(.logRepairInterrupted)
        }
        files.endProcess()
        _ = files.losePower()
    }

    private func settings(of process: ProcessID) -> MemberHost.Settings {
        var settings: MemberHost.Settings = plan.host
        settings.replica.process = process
        settings.keeper = plan.keeper
        settings.startTime = startClock.next(after: disks.incarnationFloor(of: process))
        return settings
    }

    /// Whether the member is repairing its WAL, or will be after its next start.
    func needsLogRepair(_ process: ProcessID) -> Bool {
        if let replica: Replica = cluster[process]?.member?.replica { return replica.isRepairingLog }
        var state: LostVotes?
        do {
            _ = try SimulatedLog<Never>(
                cluster.disk(of: process).cachedFiles.copied(), segmentBytes: plan.host.segmentBytes,
                keepsUnreadableLastWrite: true
            ) { record in
                if case .accepted(let acceptance) = record { acceptance.repairRole?.update(&state) }
            }
        } catch {
            return true
        }
        return state != nil
    }

    /// Whether the members are right to wait although all faults have stopped.
    var mayLackIntactCopy: Bool {
        guard !members.contains(where: stores.awaited.contains) else { return false }
        return IntactCopyCheck.justifiesWaiting(
            roster.present.compactMap { process in
                guard let replica: Replica = cluster[process]?.member?.replica else { return nil }
                // A removed process tells nobody of the configuration that it knows.
                let known: Configuration = members.contains(process) ? replica.configuration : .unknown
                var member = IntactCopyCheck.Member(process, on: disks.disk(of: process), in: known)
                member.hasLostItsVote = replica.hasLostItsVote
                member.lostVotesUpTo = replica.lostVotes?.upTo
                return member
            })
    }
}

/// Stands in for the wall clock from which a server numbers its starts when its WAL has lost the count.
final class StartClock {
    private var time: UInt64 = 0

    /// A server reads the same clock for the first start on a new disk, so the time is never below that `floor`.
    func next(after floor: UInt64) -> UInt64 {
        time += 1_000
        return floor + time
    }
}
