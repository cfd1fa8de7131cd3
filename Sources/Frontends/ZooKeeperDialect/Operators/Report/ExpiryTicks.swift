import Coordination

/// What ends at the same tick, by the time of that tick.
///
/// Apache's servers look after sessions and connections once in a tick, and show operators the ticks. The times are on
/// the clock of `TrafficRecord`.
struct ExpiryTicks<Element> {
    private(set) var ticks: [(time: Int64, elements: [Element])] = []

    init(_ elements: [Element], tickTime: Int64, end: (Element) -> Int64) {
        for (time, group) in Dictionary(grouping: elements, by: { (end($0) / tickTime + 1) * tickTime })
            .sorted(
                by: { $0.key < $1.key })
        {
            ticks.append((time, group))
        }
    }

    var count: Int { ticks.reduce(0) { $0 + $1.elements.count } }
}

extension ServerReport {
    /// Those of which the leader did not say how much time they have left are as if heard just now.
    func sessionExpiry(tickTime: Int64) -> ExpiryTicks<SessionID> {
        let ends = Dictionary(
            uniqueKeysWithValues: store.sessions.map { ($0.id, $0.end ?? now + $0.milliseconds) })
        return ExpiryTicks(store.sessions.map(\.id), tickTime: tickTime) { ends[$0] ?? now }
    }

    func connectionExpiry(tickTime: Int64) -> ExpiryTicks<ConnectionReport> {
        ExpiryTicks(clients.connections, tickTime: tickTime) {
            // Who has opened no session has the time that a server gives to that.
            ($0.session == nil ? now + 10_000 : $0.counters.lastHeard + $0.sessionTimeout)
        }
    }
}
