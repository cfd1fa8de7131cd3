import Automata
import Coordination

// Keeps the expiry of leases with many keys from holding up other commands. A lease can no longer be renewed while it waits here.
extension MemberCore {
    /// Call this when `glance.areExpiriesDue`.
    ///
    /// - Parameter countRows: returns how many rows the command would change, or `limit` if at least so many.
    package mutating func proposeExpiries(
        into outputs: inout [MemberOutput], countRows: (_ command: Payload, _ limit: Int) -> Int
    ) {
        defer { lookAround() }
        expiries.isDue = false
        guard heldAccount != .unmarked else { return }
        let round: (small: [LeaseID], large: [LeaseID]) = expiries.takeRound { lease, limit in
            countRows(EntryPayload.encode(LedgerCommand.revokeLease(lease).command), limit)
        }
        for command: Command in LedgerCommand.expiries(of: round.small.filter { mayExpire($0) }) {
            propose(command, .expireLeases)
        }
        for lease: LeaseID in round.large where mayExpire(lease) {
            let payload: Payload = EntryPayload.encode(LedgerCommand.expireLeases([lease]).command)
            stagingQueue.add(.init(payload: payload, source: .expiry(lease), begun: now), isLarge: true)
        }
        advanceStaging(&outputs)
        proposeGathered(&outputs)
    }

    /// Whether the decision to end the lease still holds. Every change of leader takes it back, because another
    /// leader may have renewed the lease.
    func mayExpire(_ lease: LeaseID) -> Bool {
        isLeading && leases.isEnding(lease) && !applier.ledger.migration.isReadOnly
    }
}
