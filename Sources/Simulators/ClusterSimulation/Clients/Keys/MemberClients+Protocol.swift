import Automata
import Coordination
import Member
import Paxos
import Simulation

// The requests of a run that stresses the protocol. Most commands change nothing, so that stores stay small
// and the run spends its time in the log.
extension MemberClients {
    mutating func request(
        to process: ProcessID, under stress: ProtocolPlan, handingOverTo voters: [ProcessID], revision: Int64,
        knowing floor: Slot, at now: Instant
    ) -> MemberRequest {
        let draw = random.below(1_000)
        if draw < stress.handoversPerMille, !voters.isEmpty {
            let target = random.element(voters)
            return ask(process, .handover, floor, now) { _ in .moveLeader(to: target) }
        }
        if draw < 400 { return read(at: process, knowing: floor, at: now) }
        if let bytes = stress.links.largeValue, random.below(1_000) < stress.links.largePerMille {
            return filler(of: bytes, at: process, floor, now)
        }
        switch draw {
        case ..<410:
            return ask(process, floor, now) { _ in (.otherCommand, .compact(revision: max(1, revision - 5))) }
        case ..<520: return put(to: process, knowing: floor, at: now)
        default:
            let count = random.chance(200_000) ? random.number(in: 1...8) : 1
            return .together(
                (0..<count).map { _ in
                    let bytes = random.chance(20_000) ? random.number(in: 1_000...5_000) : random.index(40)
                    return filler(of: bytes, at: process, floor, now)
                })
        }
    }

    /// Deletes a key of about so many bytes that no client ever puts.
    mutating func filler(of bytes: Int, at process: ProcessID, _ floor: Slot, _ now: Instant) -> MemberRequest
    {
        ask(process, floor, now) { client in
            let key = Array("f\(client.token)".utf8) + repeatElement(UInt8(ascii: "."), count: bytes)
            return (.filler, .delete(DeleteOperation(range: KeyRange(key: key))))
        }
    }
}
