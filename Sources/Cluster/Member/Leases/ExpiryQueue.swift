import Automata
import Coordination

/// Expired leases whose keys have yet to be counted. It decides which of them end together.
struct ExpiryQueue: Sendable {
    /// Returns the number of a lease's keys, or `limit` if it has at least so many.
    typealias KeyCounter = (_ lease: LeaseID, _ limit: Int) -> Int

    private static let leasesPerRound: Int = 1000
    private static let keysPerRound: Int = 2000
    /// A lease with fewer keys, such as that of a lock, ends in the first round that reaches it.
    private static let fewKeys: Int = 8

    private var order: [LeaseID] = []
    private var queued = SortedChunks<LeaseID, Bool>()
    /// Whether a round may begin.
    var isDue: Bool = false

    var isEmpty: Bool { order.isEmpty }

    mutating func add(_ lease: LeaseID) {
        guard queued[lease] == nil else { return }
        queued[lease] = true
        order.append(lease)
    }

    /// Takes the leases that can end in one command, and those that are to be staged one by one.
    ///
    /// - Parameter held: the API whose leases must wait.
    mutating func takeRound(except held: SpaceID? = nil, countKeys: KeyCounter) -> (
        small: [LeaseID], large: [LeaseID]
    ) {
        let round = Array(order.prefix(Self.leasesPerRound))
        order.removeFirst(round.count)
        var (small, large, keysLeft): ([LeaseID], [LeaseID], Int) = ([], [], Self.keysPerRound)
        for lease: LeaseID in round {
            queued.remove(lease)
            guard lease.space != held else {
                add(lease)
                continue
            }
            let keys: Int = countKeys(lease, keysLeft > 0 ? SizeProbe.largeRows : Self.fewKeys)
            if keys < Self.fewKeys {
                small.append(lease)
            } else if keysLeft > 0 {
                keysLeft -= keys
                if keys < SizeProbe.largeRows { small.append(lease) } else { large.append(lease) }
            } else {
                add(lease)
            }
        }
        return (small, large)
    }
}
