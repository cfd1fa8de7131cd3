import Automata
import Paxos

/// Ends a WAL repair. The entries themselves arrive through ordinary catch-up or phase 1.
extension Replica {
    /// Whether this member may have accepted something that its WAL no longer holds.
    package var isRepairingLog: Bool { if case .some = lostVotes { true } else { false } }

    /// Runs at the end of each step during a repair. The record follows those of the entries that made it true.
    mutating func finishRepairIfDue(_ outputs: inout [ReplicaOutput]) {
        guard let lost: LostVotes = lostVotes,
            lost.isObsolete(chosenUpTo: chosenUpTo) || hasChosenOwnProposal || isReady
        else { return }
        lostVotes = nil
        persist(repairMarker(.finished), &outputs)
    }

    /// The record that ends a pending repair without the lost votes, for a member that becomes a cluster of its own.
    package var recordAbandoningRepair: ReplicaRecord? { isRepairingLog ? repairMarker(.finished) : nil }

    /// Like `acceptedEntries(after:)`, but continues past the lost entries, for which it has no-ops.
    package func readableEntries(after slot: Slot) -> [Entry] {
        acceptor.accepted.entries(from: slot.next, through: acceptor.accepted.last, bytesLimit: .max)
    }

    func repairMarker(_ role: RepairRole) -> ReplicaRecord {
        .marker(promised: acceptor.promised, last: acceptor.accepted.last, role: role)
    }

    /// The end of the slots after `slot` that hold what this member last accepted there, as far as it knows.
    func endOfIntactEntries(after slot: Slot) -> Slot {
        let log: AcceptedLog = acceptor.accepted
        guard let lost: LostVotes = lostVotes else { return log.last }
        var end: Slot = max(slot, chosenUpTo, hintedUpTo)
        while end < log.last {
            let ballot: Ballot = log.ballot(at: end.next)
            guard ballot > .none, end >= lost.upTo || ballot >= lost.ballot else { break }
            end = log.end(of: ballot, after: end)
        }
        return end
    }
}
