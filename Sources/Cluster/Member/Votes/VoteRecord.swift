import Automata
import Paxos
import Replica

/// Why the members of a cluster may hold different acknowledged writes. Only an operator can choose between them.
public enum LogConflict: Hashable, Sendable {
    /// These two members hold different chosen entries in one slot.
    case differentEntries(Slot, ProcessID, ProcessID)
    /// This member has voted after it had forgotten votes that the witness remembers.
    case votedAfterRollback(ProcessID, witness: ProcessID)
}

/// How far one disk of a member had durably voted in one run of its process.
struct VoteMark: Hashable, Sendable {
    let disk: DiskID?
    /// Drawn at random for each start.
    let run: UInt64
    let position: VotePosition
}

/// What a member keeps of its `VoteMemory` across restarts. An older or missing record accuses nobody falsely.
package struct VoteRecord: Hashable, Sendable {
    struct Peer: Hashable, Sendable {
        let process: ProcessID
        var mark: VoteMark
    }

    /// How many starts are kept, and how many disks of peers. The oldest is dropped first.
    static let limit: Int = 64

    /// This member's own starts, oldest first, each with the position that it accounted for.
    var starts: [VoteMark] = []
    /// One for each disk of a peer, because a disk that was replaced can come back.
    var peers: [Peer] = []
    var landmarks = Landmarks()
    /// Once set, it stays.
    package internal(set) var conflict: LogConflict?

    func mark(of process: ProcessID, on disk: DiskID?) -> VoteMark? {
        peers.first { $0.process == process && $0.mark.disk == disk }?.mark
    }

    /// How far this member remembers a peer to have voted with one of its disks.
    package func position(of process: ProcessID, on disk: DiskID?) -> VotePosition? {
        mark(of: process, on: disk)?.position
    }

    mutating func remember(_ mark: VoteMark, of process: ProcessID) {
        guard let index = peers.firstIndex(where: { $0.process == process && $0.mark.disk == mark.disk })
        else {
            peers.append(Peer(process: process, mark: mark))
            if peers.count > Self.limit { peers.removeFirst() }
            return
        }
        // The network may reorder the reports of one run.
        let known: VoteMark = peers[index].mark
        if known.run != mark.run || known.position < mark.position { peers[index].mark = mark }
    }
}

/// What one member tells another about the votes of both; see `VoteMemory`.
public struct VoteReport: Hashable, Sendable {
    var disk: DiskID?
    var run: UInt64
    /// The sender's durable position. Nil until the receiver has vouched for this run and the run is stored, so that it
    /// never replaces a mark that the sender has not checked.
    var position: VotePosition?
    /// The receiver's run that the sender heard from last. It shows that `remembered` is not from before that run.
    var receiverRun: UInt64?
    /// What the sender remembers of the receiver's disk.
    var remembered: VoteMark?
    /// The receiver has not vouched for the sender yet.
    var wantsReply: Bool
    var landmarks: Landmarks
    var conflict: LogConflict?
}
