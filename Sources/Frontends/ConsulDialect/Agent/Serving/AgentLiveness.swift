import Automata

/// Finds the client agents whose heartbeats have stopped. Agents send them to every server, so a new leader already
/// knows who is silent, and nothing is written while all are well. It is a value without I/O or a clock.
struct AgentLiveness: Sendable {
    enum Verdict: Equatable {
        case failed(node: String)
        /// The node has been silent for so long that it is removed.
        case abandoned(node: String)
    }

    private struct Entry {
        let node: String
        /// By `clock`.
        var lastHeard: TimeSpan
        var nextVerdict: TimeSpan
    }

    static let timeout: TimeSpan = .seconds(8)
    /// Agents that cannot reach a new leader need this long to keep their nodes alive through another server.
    static let leaderGrace: TimeSpan = .seconds(4)
    /// Consul's `reconnect_timeout`.
    static let retention: TimeSpan = .seconds(72 * 3600)
    private static let retryInterval: TimeSpan = .seconds(3)
    /// A server that was frozen could not receive heartbeats, so a longer gap between ticks counts as this much.
    private static let maxStep: TimeSpan = .seconds(1)
    private static let maxVerdictsPerTick: Int = 256

    /// The time during which this server was running and in touch with a leader.
    private var clock = TimeSpan(nanoseconds: 0)
    private var lastTick: Instant?
    private var leadingSince: TimeSpan?
    private var entries: [ItemKey: Entry] = [:]

    mutating func onHeartbeat(of node: String) {
        entries[ItemKey(node)] = Entry(node: node, lastHeard: clock, nextVerdict: clock + Self.timeout)
    }

    /// The catalog says that the leader watches this node. Unless its agent has sent a heartbeat, it has been silent
    /// since this server started.
    mutating func onFound(_ node: String, isPassing: Bool) {
        var entry: Entry =
            entries[ItemKey(node)]
            ?? Entry(node: node, lastHeard: TimeSpan(nanoseconds: 0), nextVerdict: Self.timeout)
        if isPassing {
            entry.nextVerdict = min(
                entry.nextVerdict, max(entry.lastHeard + Self.timeout, clock + Self.retryInterval))
        }
        entries[ItemKey(node)] = entry
    }

    /// The catalog has the node as failed.
    mutating func onFailed(_ node: String) {
        guard let entry: Entry = entries[ItemKey(node)] else { return }
        entries[ItemKey(node)]?.nextVerdict = entry.lastHeard + Self.retention
    }

    mutating func forget(_ node: String) { entries[ItemKey(node)] = nil }

    /// Returns what the leader should do. A verdict is repeated until `onFailed` or `forget` is called.
    mutating func onTick(at now: Instant, hasLeader: Bool, isLeader: Bool) -> [Verdict] {
        if hasLeader, let lastTick { clock = clock + min(now.since(lastTick), Self.maxStep) }
        lastTick = now
        leadingSince = isLeader ? leadingSince ?? clock : nil
        let due: [(key: ItemKey, value: Entry)] = Array(
            entries.lazy.filter { [clock] in $0.value.nextVerdict <= clock }.prefix(Self.maxVerdictsPerTick))
        guard let leadingSince else {
            // As leader, it would find these in the catalog again.
            for (key, entry) in due {
                if entry.lastHeard + Self.retention <= clock {
                    entries[key] = nil
                } else {
                    entries[key]?.nextVerdict = entry.lastHeard + Self.retention
                }
            }
            return []
        }
        guard leadingSince + Self.leaderGrace <= clock else { return [] }
        return due.map { (key: ItemKey, entry: Entry) in
            entries[key]?.nextVerdict = clock + Self.retryInterval
            return entry.lastHeard + Self.retention <= clock
                ? .abandoned(node: entry.node) : .failed(node: entry.node)
        }
    }
}
