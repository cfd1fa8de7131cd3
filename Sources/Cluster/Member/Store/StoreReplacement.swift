import Automata
import Coordination
import Paxos

/// Decides which checkpoints may replace a store that has lost a comparison.
package enum StoreReplacement {
    /// Why the checkpoint in `reader` cannot replace the store of a member that stopped at `outvotedAt`; nil if it can.
    package static func objection(
        toCheckpointAt slot: Slot, from sender: ProcessID, in reader: any OrderedReader, outvotedAt: Slot
    ) throws -> String? {
        guard slot >= outvotedAt else { return "it has not applied the result of the comparison yet" }
        let alarms: [Alarm] = try LedgerReader(reader).alarms()
        return alarms.contains(Alarm(member: sender.rawValue, kind: .divergent)) ? "it was outvoted too" : nil
    }
}
