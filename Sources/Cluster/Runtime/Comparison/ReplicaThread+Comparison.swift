import Automata
import Coordination
import Member
import Paxos

// The host's part in comparing the members' stores.
extension ReplicaThread {
    /// Hashes the store as it is at this moment, in the background.
    func takeDigest(at slot: Slot) {
        guard let view = try? store.openView() else { return }
        hasher.begin(view, at: slot, families: options.families, host: inbox)
    }

    func onStoresCompared(at slot: Slot, areEqual: Bool) {
        instruments.comparisons.record(areEqual: areEqual)
        if areEqual { return report(.info, "the stores of all members are equal at \(slot, as: "slot")") }
        report(.error, "the members' stores differ at \(slot, as: "slot"); see docs/operations/damage.md")
    }

    func onOutvoted() {
        guard !isStopped else { return }
        let cause: String = "this member's store differs from the majority's. Check its disk and memory"
        guard options.canRestart else {
            return onFailure("\(cause), and start the member with an empty data directory")
        }
        do {
            try OutvotedStore(slot: member.applier.applied, witnesses: member.witnesses).write(to: directory)
            onFailure(cause)
        } catch {
            onFailure("\(cause). Cannot schedule the repair: \(error)")
        }
    }
}
