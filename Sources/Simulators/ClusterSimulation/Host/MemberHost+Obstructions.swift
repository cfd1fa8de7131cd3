import Automata
import Member
import Replica

/// Setbacks that a member must overcome without its clients noticing. Amid other faults any request may fail, so a
/// request that is never sent again shows only when these are the only ones.
struct Obstructions {
    /// How many forwarded proposals come back because their receiver does not lead.
    var refusedForwards: Int = 0
    /// How many requests for a read index, and how many questions about leases, are lost.
    var lostReadRequests: Int = 0
    var lostLeaseQuestions: Int = 0
}

extension MemberHost {
    /// Whether the message is withheld from its receiver.
    mutating func obstructs(_ message: PeerMessage, to receiver: ProcessID, _ outputs: inout [Output]) -> Bool
    {
        switch message {
        case .replica(.forward(let forward)) where obstructions.refusedForwards > 0:
            obstructions.refusedForwards -= 1
            pass(.forwardRefused, &outputs)
            tell(.received(.replica(forward.refused(because: .notLeader)), from: receiver), &outputs)
        case .replica(.readRequest) where obstructions.lostReadRequests > 0:
            obstructions.lostReadRequests -= 1
        case .question where obstructions.lostLeaseQuestions > 0: obstructions.lostLeaseQuestions -= 1
        default: return false
        }
        return true
    }
}
