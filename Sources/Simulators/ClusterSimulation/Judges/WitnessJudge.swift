import Automata
import Member
import Paxos

/// Checks that a copy is never counted as a second witness for its source.
///
/// Nothing can have confirmed a store before the first comparison after it was installed. In that comparison, no member
/// may count both the receiver and the sender of the checkpoint.
struct WitnessJudge {
    enum Event: Hashable {
        /// The member has hashed its store; `source` is set for the first digest after it installed a checkpoint.
        case hashed(Slot, source: ProcessID?)
        case counted([ProcessID], at: Slot)
    }

    private var lastHashed: [ProcessID: Slot] = [:]
    private var copies: [(slot: Slot, member: ProcessID, source: ProcessID)] = []

    mutating func note(_ event: Event, of process: ProcessID) throws(Violation) {
        switch event {
        case .hashed(let slot, let source):
            // A member that hashes a slot again may have reported it from another store.
            copies.removeAll { $0.member == process && $0.slot == slot }
            guard lastHashed[process, default: .zero] < slot else { return }
            lastHashed[process] = slot
            if let source { copies.append((slot, process, source)) }
        case .counted(let witnesses, let slot):
            for copy in copies
            where copy.slot == slot && witnesses.contains(copy.member) && witnesses.contains(copy.source) {
                throw Violation(
                    .invariant,
                    "\(process) counts \(copy.member) and its source \(copy.source) as two witnesses at \(slot)"
                )
            }
        }
    }
}
