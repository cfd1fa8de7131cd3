import Automata
import Paxos
import Replica

/// Checks that no member forgets what it has made durable without knowing so.
///
/// A forgotten vote loses data only if the right members fail at the right time. This checker does not wait for that: after
/// each start, every vote must be in the WAL, be known as committed, or lie within the member's `LostVotes`.
struct VoteJudge {
    private struct Voter {
        /// Written and not yet durable in this life. The first has the number `durable` + 1.
        var pending: [ReplicaRecord] = []
        var durable: UInt64 = 0
        var promised: Ballot = .none
        var incarnation: UInt64 = 0
        var hasWrittenStart: Bool = false
        /// The ballot of the last durable acceptance in each slot, from slot 1.
        var votes: [Ballot] = []
        /// The slots whose votes the WAL lacked at the start, and which have not been written since.
        var lost: [Slot] = []

        subscript(slot: Slot) -> Ballot {
            get { slot.rawValue <= votes.count ? votes[Int(slot.rawValue) - 1] : .none }
            set {
                votes += repeatElement(.none, count: max(0, Int(slot.rawValue) - votes.count))
                votes[Int(slot.rawValue) - 1] = newValue
            }
        }

        mutating func note(_ record: ReplicaRecord) {
            switch record {
            case .started(let number, _): incarnation = max(incarnation, number)
            case .promised(let ballot): promised = max(promised, ballot)
            case .accepted(let acceptance):
                for offset: Int in acceptance.entries.indices {
                    self[acceptance.first.advanced(by: offset)] = acceptance.ballot
                }
            case .chosen, .floor: break
            }
        }

        mutating func makeDurable(upTo record: RecordNumber) {
            guard record.rawValue > durable else { return }
            let count: Int = min(Int(record.rawValue - durable), pending.count)
            for index: Int in 0..<count { note(pending[index]) }
            pending.removeFirst(count)
            durable += UInt64(count)
        }

        mutating func write(_ record: ReplicaRecord) {
            pending.append(record)
            if !lost.isEmpty, let slots: ClosedRange<Slot> = record.slots {
                lost.removeAll(where: slots.contains)
            }
        }
    }

    private var voters: [ProcessID: Voter] = [:]

    /// The member has lost its whole WAL.
    mutating func forget(_ process: ProcessID) { voters[process] = nil }

    mutating func onDurable(_ process: ProcessID, upTo record: RecordNumber) {
        voters[process]?.makeDurable(upTo: record)
    }

    mutating func onStarted(_ process: ProcessID, from records: [ReplicaRecord], storedUpTo stored: Slot)
        throws(Violation)
    {
        var found = Voter()
        var bound: LostVotes?
        var chosen: Slot = stored
        for record: ReplicaRecord in records {
            found.note(record)
            if case .chosen(let slot) = record { chosen = max(chosen, slot) }
            guard case .accepted(let acceptance) = record else { continue }
            chosen = max(chosen, acceptance.chosenUpTo)
            acceptance.repairRole?.update(&bound)
        }
        var voter: Voter = voters[process] ?? Voter()
        (voter.pending, voter.durable, voter.lost, voter.hasWrittenStart) = ([], 0, [], false)
        guard found.promised >= voter.promised else {
            throw Violation(.acceptance, "\(process) has forgotten its promise of \(voter.promised)")
        }
        for index: Int in voter.votes.indices {
            let (slot, vote): (Slot, Ballot) = (Slot(UInt64(index + 1)), voter.votes[index])
            guard found[slot] < vote else { continue }
            guard slot > chosen || slot > stored && found[slot] == .none else {
                // Any ballot will do for a committed value. Without one, the member depends on its store.
                if found[slot] > .none { voter[slot] = found[slot] }
                continue
            }
            guard let bound, bound.includesLastWrite || slot <= bound.upTo && vote <= bound.ballot else {
                throw Violation(.acceptance, "\(process) has forgotten its vote in \(slot) at \(vote)")
            }
            voter.lost.append(slot)
        }
        voters[process] = voter
    }

    mutating func onWrote(_ process: ProcessID, _ record: ReplicaRecord) throws(Violation) {
        voters[process, default: Voter()].write(record)
        guard case .started(let number, _) = record, voters[process]?.hasWrittenStart == false else { return }
        voters[process]?.hasWrittenStart = true
        guard number > voters[process]?.incarnation ?? 0 else {
            throw Violation(.acceptance, "\(process) uses the start number \(number) again")
        }
    }

    func check(_ process: ProcessID, reportsLostVotes: Bool) throws(Violation) {
        guard !reportsLostVotes, let slot: Slot = voters[process]?.lost.first else { return }
        throw Violation(.acceptance, "\(process) does not report that it has lost its vote in \(slot)")
    }

    /// The member no longer reports lost votes, so none of them may count for a slot that it does not know as committed.
    mutating func onRepairEnded(
        _ process: ProcessID, promised: Ballot, chosenUpTo chosen: Slot, _ witness: AcceptanceWitness
    ) throws(Violation) {
        guard var voter: Voter = voters[process] else { return }
        for slot: Slot in voter.lost {
            let vote: Ballot = voter[slot]
            guard slot <= chosen || vote < promised && witness.ballot(thatChose: slot) != vote else {
                throw Violation(
                    .acceptance, "\(process) ends its repair without its vote in \(slot) at \(vote)")
            }
            voter[slot] = .none
        }
        voter.lost = []
        voters[process] = voter
    }
}

extension MemberRun {
    mutating func judgeVotes(of process: ProcessID, writing record: ReplicaRecord) throws(Violation) {
        try votes.onWrote(process, record)
        guard case .accepted(let marker) = record, marker.repairRole == .finished,
            let replica: Replica = cluster[process]?.member?.replica
        else { return }
        try votes.onRepairEnded(process, promised: replica.ballot, chosenUpTo: replica.chosenUpTo, witness)
    }
}
