import Automata
import Paxos
import Replica

/// Follows this member's vote position from the records that it writes, and judges what a peer remembers of it.
struct OwnVotes: Sendable {
    enum Verdict: Hashable, Sendable {
        case intact
        /// The member has forgotten votes, and has cast none since.
        case wentBack
        /// The member has forgotten votes and has voted again, so two quorums may have missed each other.
        case votedAfterRollback
    }

    private var written: VotePosition
    /// Peers hear only of this position, so no crash takes the member behind what they remember.
    private(set) var durable: VotePosition
    private(set) var lastRecord: UInt64 = 0
    private(set) var durableRecord: UInt64 = 0
    /// One position at a time waits for its record, so that a write costs no allocation.
    private var waiting: (record: UInt64, position: VotePosition)

    init(recovered: VotePosition) { (written, durable, waiting) = (recovered, recovered, (0, recovered)) }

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

    /// Compares a mark with the start that followed its run. The present position would not do, because a member that
    /// went back and voted again soon passes the mark.
    ///
    /// - Parameter starts: Oldest first. The last is that of this run.
    func verdict(on mark: VoteMark, starts: [VoteMark]) -> Verdict {
        let next: Int? = starts.lastIndex { $0.run == mark.run }.map { $0 + 1 }
        // A machine can be reverted together with its memory.
        if next == starts.count { return durable < mark.position ? .wentBack : .intact }
        // A run that is not listed was either before all that are, or has been forgotten.
        guard starts[next ?? 0].position < mark.position else { return .intact }
        let resumed: VotePosition = starts[next ?? starts.count - 1].position
        // A forgotten run may have voted beyond its mark, because a witness that crashes loses the latest reports. Any vote
        // since this start or beyond the mark is therefore on another branch.
        let hasVoted: Bool = next == nil ? min(resumed, mark.position) < written : resumed < written
        return hasVoted ? .votedAfterRollback : .wentBack
    }
}
