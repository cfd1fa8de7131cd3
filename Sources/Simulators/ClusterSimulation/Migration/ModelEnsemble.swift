import Coordination
import Simulation

/// A model of ZooKeeper's or Consul's servers: a log that leaders of rising terms replicate to a majority.
///
/// Any subset of the servers may communicate at each step, which covers partitions and frozen processes. So a deposed leader
/// goes on, and a leader may count an acknowledgment after its sender has stopped.
struct ModelEnsemble {
    struct Server {
        var isRunning: Bool = true
        var mark: FenceAgent.Mark?
        var term: UInt64 = 0
        /// Each entry is its term in the upper 32 bits, and a counter.
        var log: [Int64] = []
        /// How many entries it knows to be committed. A restart forgets it.
        var committed: Int = 0
        /// Nil unless it leads: how many entries each server has acknowledged.
        var matched: [Int]?

        var last: Int64 { log.last ?? 0 }
    }

    var servers: [Server]
    private(set) var acknowledged: Set<Int64> = []
    /// The server that has lost its disk. It takes no part until the latest leader has refilled it, because the source itself
    /// could otherwise lose writes.
    private var wiped: Int?

    init(count: Int) { servers = Array(repeating: Server(), count: count) }

    var leaders: [Int] { servers.indices.filter { servers[$0].matched != nil } }
    private var running: [Int] { servers.indices.filter { servers[$0].isRunning && $0 != wiped } }
    private var quorum: Int { servers.count / 2 + 1 }

    mutating func stop(_ index: Int) {
        (servers[index].isRunning, servers[index].matched, servers[index].committed) = (false, nil, 0)
    }

    mutating func start(_ index: Int) { if servers[index].mark == nil { servers[index].isRunning = true } }

    mutating func wipe(_ index: Int) {
        guard wiped == nil, servers[index].mark == nil else { return }
        (servers[index], wiped) = (Server(isRunning: false), index)
        for leader in leaders { servers[leader].matched?[index] = 0 }
    }

    mutating func elect(_ random: inout SeededRandom) {
        let voters: [Int] = Array(random.shuffled(running).prefix(quorum))
        guard voters.count == quorum,
            let winner: Int = voters.max(by: { servers[$0].last < servers[$1].last })
        else { return }
        let term: UInt64 = (voters.map { servers[$0].term }.max() ?? 0) + 1
        for index in voters { (servers[index].term, servers[index].matched) = (term, nil) }
        servers[winner].matched = servers.map { _ in 0 }
        servers[winner].log.append(Int64(term) << 32 + 1)
    }

    /// A leader that cannot reach a quorum gives up.
    mutating func checkQuorum(of leader: Int) {
        if running.count(where: { servers[$0].term <= servers[leader].term }) < quorum {
            servers[leader].matched = nil
        }
    }

    mutating func write(at leader: Int) { servers[leader].log.append(servers[leader].last + 1) }

    mutating func replicate(from leader: Int, to follower: Int) {
        guard servers[follower].isRunning, servers[follower].term <= servers[leader].term else { return }
        let (log, term): ([Int64], UInt64) = (servers[leader].log, servers[leader].term)
        if follower == wiped {
            guard servers.allSatisfy({ $0.term <= term }) else { return }
            wiped = nil
        }
        servers[leader].matched?[follower] = log.count
        guard follower != leader else { return }
        (servers[follower].term, servers[follower].log, servers[follower].matched) = (term, log, nil)
        servers[follower].committed = max(servers[follower].committed, servers[leader].committed)
    }

    /// Returns whether a client has got a new acknowledgment.
    mutating func commit(at leader: Int) -> Bool {
        guard let count: Int = servers[leader].matched?.sorted(by: >)[quorum - 1] else { return false }
        servers[leader].committed = max(servers[leader].committed, count)
        let before: Int = acknowledged.count
        acknowledged.formUnion(servers[leader].log.prefix(count))
        return acknowledged.count > before
    }
}
