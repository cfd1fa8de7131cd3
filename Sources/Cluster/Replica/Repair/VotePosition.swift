import Automata
import Paxos

/// How far an acceptor has voted. The position of an acceptor that keeps its WAL never falls.
package struct VotePosition: Comparable, Hashable, Sendable {
    package var promised: Ballot
    /// The highest slot that was accepted at `promised`, or zero.
    package var slot: Slot

    package init(promised: Ballot = .none, slot: Slot = .zero) {
        (self.promised, self.slot) = (promised, slot)
    }

    package static func < (one: VotePosition, other: VotePosition) -> Bool {
        one.promised == other.promised ? one.slot < other.slot : one.promised < other.promised
    }

    /// Takes the next record that the replica writes.
    package mutating func note(_ record: ReplicaRecord) {
        switch record {
        case .promised(let ballot): self = max(self, VotePosition(promised: ballot))
        case .accepted(let acceptance):
            guard let slots: ClosedRange<Slot> = record.slots else { return }
            self = max(self, VotePosition(promised: acceptance.ballot, slot: slots.upperBound))
        case .started, .chosen, .floor: break
        }
    }
}

extension ReplicaDurableState {
    /// The position that the records of the WAL show.
    package var votePosition: VotePosition {
        let log: AcceptedLog = acceptor.accepted
        guard let run = log.runs.last(where: { $0.ballot == acceptor.promised }) else {
            return VotePosition(promised: acceptor.promised)
        }
        return VotePosition(
            promised: run.ballot,
            slot: log.end(of: run.ballot, after: max(log.floor, Slot(run.first.rawValue - 1))))
    }

    /// The position up to which every vote is accounted for: the WAL holds it, its slot is known to be chosen, or
    /// `LostVotes` reports it.
    package var accountedPosition: VotePosition {
        let lost: Slot = lostVotes.map { $0.includesLastWrite ? LostVotes.unbounded : $0.upTo } ?? .zero
        return VotePosition(
            promised: acceptor.promised, slot: max(votePosition.slot, storedUpTo, chosenUpTo, lost))
    }
}

extension Replica {
    /// The entry that is chosen in a slot. Nil if this process does not know it, or has trimmed it.
    package func chosenEntry(at slot: Slot) -> Entry? {
        slot > acceptor.accepted.floor && slot <= chosenUpTo ? acceptor.accepted[slot] : nil
    }
}
