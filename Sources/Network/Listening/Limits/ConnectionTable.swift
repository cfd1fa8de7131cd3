import Synchronization

/// Shares the connections and the buffer memory of a process among its clients. All event loops use it.
///
/// Usage is counted by source, which is one address at one listener. When a resource runs out, the source
/// that uses most of it pays: it loses its newest connection to a client that has fewer, or its largest
/// connection when memory is short. Fixed shares would not do, because a few sources could fill them all.
final class ConnectionTable: Sendable {
    struct Source: Hashable, Sendable {
        let listener: ObjectIdentifier
        let address: String
    }

    /// `isAccepting` says that a listener is the caller, so no connection's handlers are on this thread's
    /// stack.
    typealias Eviction = @Sendable (ResourceLimit, _ isAccepting: Bool) -> Void

    /// One admitted connection. The table's lock guards the variables.
    final class Entry: @unchecked Sendable {
        let source: Source
        fileprivate let evict: Eviction
        fileprivate var number: UInt64 = 0
        fileprivate var bytes: Int = 0
        fileprivate var isListed: Bool = false

        /// - Parameter evict: closes the connection. It is called at most once, on any thread.
        init(_ source: Source, evict: @escaping Eviction) {
            self.source = source
            self.evict = evict
        }
    }

    private struct Usage {
        /// Never empty, and ordered by number, so the newest entry is the last.
        var entries: [Entry] = []
        var bytes: Int = 0
    }

    private struct State {
        var sources: [Source: Usage] = [:]
        var listeners: [ObjectIdentifier: Int] = [:]
        var count: Int = 0
        var bytes: Int = 0
        var lastNumber: UInt64 = 0

        mutating func insert(_ entry: Entry) {
            lastNumber += 1
            (entry.number, entry.isListed) = (lastNumber, true)
            sources[entry.source, default: Usage()].entries.append(entry)
            listeners[entry.source.listener, default: 0] += 1
            count += 1
        }

        mutating func remove(_ entry: Entry) {
            guard entry.isListed, var usage = sources.removeValue(forKey: entry.source) else { return }
            entry.isListed = false
            // One address may have tens of thousands of connections, so this is a binary search.
            var (low, high) = (0, usage.entries.count - 1)
            while low < high {
                let middle = (low + high) / 2
                if usage.entries[middle].number < entry.number { low = middle + 1 } else { high = middle }
            }
            usage.entries.remove(at: low)
            usage.bytes -= entry.bytes
            if !usage.entries.isEmpty { sources[entry.source] = usage }
            listeners[entry.source.listener, default: 0] -= 1
            count -= 1
            bytes -= entry.bytes
        }
    }

    private let limits: ResourceLimits
    private let state: Mutex<State> = Mutex(State())

    init(_ limits: ResourceLimits) { self.limits = limits }

    var count: Int { state.withLock { $0.count } }
    var bufferedBytes: Int { state.withLock { $0.bytes } }

    /// Adds a connection, if necessary in place of another. Returns the limit that refuses it, or nil.
    func admit(_ entry: Entry, isAccepting: Bool) -> ResourceLimit? {
        let (refusal, displaced) = state.withLock { state -> (ResourceLimit?, Entry?) in
            let own = state.sources[entry.source]?.entries.count ?? 0
            guard own < limits.connectionsPerAddress else { return (.connectionsPerAddress, nil) }
            var displaced: Entry?
            if state.count >= limits.connections {
                guard let victim = victim(for: entry.source, having: own, in: state) else {
                    return (.connections, nil)
                }
                state.remove(victim)
                displaced = victim
            }
            state.insert(entry)
            return (nil, displaced)
        }
        displaced?.evict(.connections, isAccepting)
        return refusal
    }

    /// Each listener is guaranteed a sixteenth of the connections, so that a flood from many addresses on one
    /// API leaves room on the others.
    private func victim(for source: Source, having own: Int, in state: State) -> Entry? {
        let guaranteed = max(1, limits.connections / 16)
        let isBelowGuarantee = state.listeners[source.listener, default: 0] < guaranteed
        var victim: Entry?
        var most = 0
        for (other, usage) in state.sources where usage.entries.count > most {
            let isHeavier = usage.entries.count > own + 1
            let mustYield =
                other.listener == source.listener
                ? isHeavier
                : state.listeners[other.listener, default: 0] > guaranteed && (isHeavier || isBelowGuarantee)
            if mustYield { (victim, most) = (usage.entries.last, usage.entries.count) }
        }
        return victim
    }

    /// Records how many bytes a connection buffers, and evicts connections while the total is above the
    /// limit. Returns false if this connection is evicted, now or earlier.
    func setBytes(_ bytes: Int, of entry: Entry) -> Bool {
        let (isListed, evicted) = state.withLock { state -> (Bool, [Entry]) in
            guard entry.isListed else { return (false, []) }
            state.sources[entry.source]?.bytes += bytes - entry.bytes
            state.bytes += bytes - entry.bytes
            entry.bytes = bytes
            var evicted: [Entry] = []
            while state.bytes > limits.bufferedBytes,
                let largest = state.sources.values.max(by: { $0.bytes < $1.bytes })?.entries
                    .max(by: { $0.bytes < $1.bytes })
            {
                // The caller can drop its bytes at once, while another connection closes a little later.
                let isOwn = entry.isListed && entry.source == largest.source && 2 * bytes >= largest.bytes
                state.remove(isOwn ? entry : largest)
                evicted.append(isOwn ? entry : largest)
            }
            return (entry.isListed, evicted)
        }
        for victim in evicted { victim.evict(.bufferedBytes, false) }
        return isListed
    }

    /// Does nothing for a connection that was refused, evicted or removed before.
    func remove(_ entry: Entry) { state.withLock { $0.remove(entry) } }
}
