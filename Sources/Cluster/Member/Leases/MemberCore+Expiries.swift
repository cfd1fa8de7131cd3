import Automata
import Coordination

// Keeps the expiry of leases with many keys from holding up other commands.
// A lease can no longer be renewed while it waits in the `ExpiryQueue`.
extension MemberCore {
    /// Call this when `glance.areExpiriesDue`.
    ///
    /// - Parameter countKeys: returns the number of a lease's keys, or `limit` if it has at least so many.
    package mutating func proposeExpiries(
        into outputs: inout [MemberOutput], countKeys: (_ lease: LeaseID, _ limit: Int) -> Int
    ) {
        defer { lookAround() }
        expiries.isDue = false
        let round: (small: [LeaseID], large: [LeaseID]) = expiries.takeRound(
            except: staging.heldAccount, countKeys: countKeys)
        for command: Command in LedgerCommand.expiries(of: round.small.filter { mayExpire($0) }) {
            propose(command, .expireLeases)
        }
        for lease: LeaseID in round.large where mayExpire(lease) {
            let payload: Payload = EntryPayload.encode(LedgerCommand.expiries(of: [lease])[0])
            staging.queue.add(.init(payload, from: .expiry(lease), isLarge: true, at: now))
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
