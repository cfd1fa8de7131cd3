import Automata
import Member
import Paxos
import Replica
import Simulation

/// The old copies of members' disks in one run.
struct Rollbacks {
    struct Copy {
        let process: ProcessID
        let name: DiskID
        let contents: SimulatedDisk
        let files: VoteFiles.Files
        /// The copy holds no vote after this position.
        let position: VotePosition
        /// The members that are down since the copy was taken, and so lack what it lacks.
        let away: [ProcessID]
    }

    /// The copy to which its member is rolled back next.
    var coming: Copy?
    /// The members that run on an old copy under its disk ID.
    var unnoticed: [ProcessID] = []
}

// Members that come back on an old copy of their disk, in the cases in which the cluster guarantees to notice in time.
extension MemberRun {
    /// Takes a copy, or rolls its member back to it. Returns the time until the next step, or nil to leave that to chance.
    mutating func rollBack() throws(Violation) -> TimeSpan? {
        try reconnect()
        guard let copy: Rollbacks.Copy = rollbacks.coming.take() else { return takeCopy() }
        let (process, configuration) = (copy.process, judge.membership.configuration)
        guard roster.canSpare(process, of: configuration), disks.disk(of: process) == copy.name else {
            return nil
        }
        let others: [ProcessID] = configuration.voters.filter { $0 != process }
        let witnesses: [ProcessID] = others.filter { other in
            guard let voteFiles else { return true }
            let record: VoteRecord? = voteFiles[disks.disk(of: other)].record
            return record?.position(of: process, on: copy.name).map { $0 > copy.position } ?? false
        }
        // A snapshot of the device cannot be told from a restart, so every voter must be a witness. A copy of the
        // files waits until one is heard.
        guard configuration.isPhase2Quorum((witnesses + [process]).sorted()) else { return nil }
        let isSnapshot: Bool = witnesses == others && copy.away.isEmpty && random.coin()
        for other: ProcessID in others
        where !copy.away.contains(other) && (!copy.away.isEmpty || random.coin()) {
            takeDown(other, for: .milliseconds(UInt64(random.number(in: 500...4_000))))
        }
        takeDown(process, for: .milliseconds(UInt64(random.number(in: 0...100))))
        cluster.attach(copy.contents, to: process)
        voteFiles?[copy.name] = VoteFiles.Files(record: copy.files.record, isCopy: !isSnapshot)
        witness.forget(process)
        votes.forget(process)
        roster.loseVote(process, start: .empty)
        rollbacks.unnoticed.append(process)
        statistics.note(isSnapshot ? .rolledBackToSnapshot : .rolledBackToCopy)
        return nil
    }

    /// A new connection between two members begins a check, which must accuse nobody that has kept its votes.
    private mutating func reconnect() throws(Violation) {
        let pair: [ProcessID] = Array(random.shuffled(up).prefix(2))
        guard pair.count == 2 else { return }
        try submit(.connected(pair[1]), to: pair[0])
        try submit(.connected(pair[0]), to: pair[1])
    }

    private mutating func takeCopy() -> TimeSpan? {
        let process: ProcessID = random.element(plan.voters)
        guard knowsFormation(process), roster.canSpare(process, of: judge.membership.configuration),
            let replica: Replica = cluster[process]?.member?.replica
        else { return nil }
        let span: TimeSpan = .milliseconds(UInt64(random.number(in: 1_200...3_000)))
        let others: [ProcessID] = random.shuffled(plan.voters.filter { $0 != process })
        let away: [ProcessID] = random.coin() ? [] : Array(others.prefix((plan.voters.count - 1) / 2))
        let name: DiskID = disks.disk(of: process)
        let last: Slot = replica.chosenUpTo.advanced(
            by: replica.acceptedEntries(after: replica.chosenUpTo).count)
        rollbacks.coming = Rollbacks.Copy(
            process: process, name: name, contents: cluster.disk(of: process).copied(),
            files: voteFiles?[name] ?? VoteFiles.Files(),
            position: VotePosition(promised: replica.ballot, slot: last),
            away: away)
        for other: ProcessID in away { takeDown(other, for: span) }
        return span
    }

    /// Gives the member's disk a new ID, as the server does before it restarts.
    mutating func onWentBack(_ process: ProcessID) throws(Violation) {
        guard rollbacks.unnoticed.contains(process) else {
            throw Violation(.recovery, "\(process) gives up its vote, although it has forgotten none")
        }
        rollbacks.unnoticed.removeAll { $0 == process }
        takeDown(process, for: .milliseconds(UInt64(random.number(in: 0...100))))
        let record: VoteRecord? = voteFiles?[disks.disk(of: process)].record
        disks.replace(process)
        let name: DiskID = disks.disk(of: process)
        var disk: SimulatedDisk = cluster.disk(of: process)
        var identity: [UInt8] = []
        identity.appendLittleEndian(name.rawValue)
        disk.overwrite(
            cell: MemberIdentity.cell, with: identity + (disk.cell(MemberIdentity.cell) ?? []).dropFirst(8))
        cluster.attach(disk, to: process)
        voteFiles?[name] = VoteFiles.Files(record: record)
        witness.forget(process)
        votes.forget(process)
        roster.replaceDisk(of: process)
        statistics.note(.rollbackNoticed)
    }

    /// A copy whose last write was torn is repaired like any other such WAL, after which its member lacks no vote.
    mutating func noteRepairOfCopy(_ process: ProcessID, writing record: ReplicaRecord) {
        guard case .accepted(let marker) = record, marker.repairRole == .finished else { return }
        rollbacks.unnoticed.removeAll { $0 == process }
    }

    func checkPromise(ofCopy process: ProcessID, reportsLostVotes: Bool) throws(Violation) {
        guard !reportsLostVotes, rollbacks.unnoticed.contains(process) else { return }
        throw Violation(.acceptance, "\(process) promises from an old copy of its disk")
    }
}
