import Automata
import Coordination
import Member
import Paxos

// Finds large commands, and prepares the one that the member has staged.
extension ReplicaThread {
    func isLarge(_ payload: Payload) -> Bool {
        countRows(of: .forCommand(in: payload), upTo: SizeProbe.largeRows) == SizeProbe.largeRows
    }

    /// A read error happens again when the command is applied, and is handled there.
    func countRows(of probe: SizeProbe?, upTo limit: Int) -> Int {
        guard let probe else { return 0 }
        return (try? store.read { try probe.countRows(upTo: limit, in: $0) }) ?? 0
    }

    /// The store and the applier are in the same state only while no batch is on the apply thread.
    func followStaging() {
        guard member.glance.stagingAttempt != preparer.attempt, !member.isBatchAway else { return }
        guard let attempt: Slot = member.applier.staged?.attempt else { return preparer.cancel() }
        let transaction: (any StagingTransaction & Sendable)? = try? store.beginStaging()
        let (applier, me): (Applier, ProcessID) = (member.applier, member.replica.settings.process)
        preparer.begin(attempt, host: inbox) { [prefixes = quotaState.prefixes] (allowance: WorkAllowance) in
            guard let transaction else { return nil }
            return try applier.prepareStaged(
                as: me, in: MeteredTransaction(transaction, prefixes: prefixes), within: allowance)
        }
    }
}
