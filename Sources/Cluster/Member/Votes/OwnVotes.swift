import Automata
import Paxos
import Replica

/// Follows this member's vote position from the records that it writes.
struct OwnVotes: Sendable {
    /// The member accounts for every vote of its earlier runs up to here.
    private(set) var atStart: VotePosition
    private var written: VotePosition
    /// Peers hear only of this position, so no crash takes the member behind what they remember.
    private(set) var durable: VotePosition
    private(set) var lastRecord: UInt64 = 0
    private(set) var durableRecord: UInt64 = 0
    /// One position at a time waits for its record, so that a write costs no allocation.
    private var waiting: (record: UInt64, position: VotePosition)

    init(_ recovered: ReplicaDurableState) {
        let position: VotePosition = recovered.votePosition
        (atStart, written, durable, waiting) = (
            recovered.accountedPosition, position, position, (0, position)
        )
    }

    mutating func note(_ record: ReplicaRecord) {
        lastRecord += 1
        written.note(record)
    }

    mutating func onDurable(upTo record: UInt64) {
        durableRecord = max(durableRecord, record)
        guard waiting.record <= record else { return }
        durable = lastRecord <= record ? written : waiting.position
        waiting = (lastRecord, written)
    }

    /// The bound of a WAL repair can lie beyond every real vote, and would then hide a later revert. After the repair, the
    /// member's log covers those votes itself.
    mutating func dropLostVotes(chosenUpTo: Slot) {
        atStart = min(atStart, VotePosition(promised: written.promised, slot: max(written.slot, chosenUpTo)))
    }
}
