import Automata
import Paxos
import Replica

/// Why the members of a cluster may hold different acknowledged writes. Only an operator can choose between them.
public enum LogConflict: Hashable, Sendable {
    /// These two members hold different chosen entries in one slot.
    case differentEntries(Slot, ProcessID, ProcessID)
    /// This member has voted after it had forgotten votes. Only release 0.5 raises this, and it is not taken from a peer.
    case votedAfterRollback(ProcessID, witness: ProcessID)
}

/// How far one disk of a member has durably voted.
struct VoteMark: Hashable, Sendable {
    let disk: DiskID?
    /// The challenge of the report. A member of release 0.5 sends the ID of its run there, and needs it back.
    let run: UInt64
    let position: VotePosition
}

/// What a member keeps of its `VoteMemory` across restarts. An older or missing record accuses nobody falsely.
package struct VoteRecord: Hashable, Sendable {
    struct Peer: Hashable, Sendable {
        let process: ProcessID
        var mark: VoteMark
    }

    /// How many disks of peers are kept. The oldest is dropped first.
    static let limit: Int = 64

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
        if peers[index].mark.position <= mark.position { peers[index].mark = mark }
    }
}

/// What one member tells another about the votes of both; see `VoteMemory`.
public struct VoteReport: Hashable, Sendable {
    var disk: DiskID?
    var challenge: UInt64
    /// A durable position of the sender. It is nil during a check, because release 0.5 would let it replace a higher mark.
    package var position: VotePosition?
    /// The receiver's latest challenge. It shows that the sender accounts for the mark that came with it, and that
    /// `remembered` is not older than the challenge.
    var response: UInt64?
    /// What the sender remembers of the receiver's disk.
    var remembered: VoteMark?
    /// The sender waits for the end of a check, or has a higher position to tell.
    var wantsReply: Bool
    var landmarks: Landmarks
    var conflict: LogConflict?
}
