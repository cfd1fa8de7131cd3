import Automata
import Coordination
import LayeredStore
import Member
import Paxos
import Simulation

// Finds large commands and leases, and prepares the command that the member has staged.
extension MemberHost {
    func isLarge(_ payload: Payload) -> Bool {
        countRows(of: .forCommand(in: payload), upTo: SizeProbe.largeRows) == SizeProbe.largeRows
    }

    private func countRows(of probe: SizeProbe?, upTo limit: Int) -> Int {
        keeper.isSuspended
            ? 0 : min(limit, store.layers.countRows(of: probe, upTo: limit) * settings.rowWeight)
    }

    mutating func proposeExpiriesWhenDue(_ outputs: inout [Output]) {
        guard member!.glance.areExpiriesDue else { return }
        let host: MemberHost = self
        member!.proposeExpiries(into: &self.outputs) { host.countRows(of: .forLease($0), upTo: $1) }
        carryOutAll(&outputs)
    }

    mutating func followStaging(_ outputs: inout [Output]) {
        guard member!.glance.stagingAttempt != preparation?.attempt, !member!.isBatchAway, !hasFailed else {
            return
        }
        preparation = member!.applier.staged.map { ($0.attempt, keeper.isSuspended ? nil : try? prepare()) }
        outputs.append(.setTimer(.prepared, after: .zero ... .milliseconds(100)))
    }

    private func prepare() throws -> PreparedCommand? {
        try member!.applier.prepareStaged(as: settings.replica.process, in: store.layers.beginStaging())
    }

    mutating func onPrepared(_ outputs: inout [Output]) {
        guard let (attempt, result) = preparation else { return }
        preparation = (attempt, nil)
        if result != nil { pass(.commandPrepared, &outputs) }
        tell(.prepared(result, attempt: attempt), &outputs)
    }
}
