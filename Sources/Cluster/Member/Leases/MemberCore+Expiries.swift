import Automata
import Coordination

// Keeps the expiry of leases with many keys from holding up other commands, and long commands from making leases expire.
// A lease can no longer be renewed while it waits in the `ExpiryQueue`.
extension MemberCore {
    private static let longBatch: TimeSpan = .milliseconds(500)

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
            staging.queue.add(.init(payload: payload, source: .expiry(lease), begun: now), isLarge: true)
        }
        advanceStaging(&outputs)
        proposeGathered(&outputs)
    }

    /// Renewals wait until the leader has applied its log, so the time of a long command must not count against any lease.
    ///
    /// - Returns: whether such a command is running.
    mutating func pauseLeasesDuringLongBatch() -> Bool {
        if let (after, since) = storage.runningBatch {
            let isLong: Bool = since + Self.longBatch <= now
            if isBatchAway, after == applier.applied { return isLong }
            if isLong, isLeading { leases.extendLeases(by: now.since(since), now: now) }
        }
        storage.runningBatch = isBatchAway ? (applier.applied, now) : nil
        return false
    }

    /// Whether the decision to end the lease still holds. Every change of leader takes it back, because another
    /// leader may have renewed the lease.
    func mayExpire(_ lease: LeaseID) -> Bool {
        isLeading && leases.isEnding(lease) && !applier.ledger.migration.isReadOnly
    }
}
