/// A given hold-back queue of ISIS. Its continuations are the orders in which it can be delivered.
struct ISISQueue: Continuations {
    struct Entry {
        let name: String
        var number: Int
        /// Nil if an agreed priority is given without its proposer.
        var proposer: Int?
        var isAgreed: Bool

        var rank: (Int, Int) { (number, proposer ?? 0) }
        var priority: String { "\(number)" + (proposer.map { ".\($0)" } ?? "") }
        var text: String { "\(name) \(priority) \(isAgreed ? "agreed" : "proposed")" }
    }

    let owner: Int
    /// The numbers of all processes in ascending order, if they are known.
    let group: [Int]?
    var highest: Int = 0
    private(set) var waiting: [Entry] = []
    private(set) var delivered: [Entry] = []
    /// The lowercased names of the messages whose agreed priority has not arrived.
    private(set) var unsettled: Set<String> = []

    init(owner: Int, group: [Int]?) { (self.owner, self.group) = (owner, group) }

    mutating func add(_ name: String, _ priority: (number: Int, proposer: Int?), isAgreed: Bool, line: Int)
        throws
    {
        let entry = Entry(
            name: name, number: priority.number, proposer: priority.proposer ?? (isAgreed ? nil : owner),
            isAgreed: isAgreed)
        guard !(waiting + delivered).contains(where: { $0.name.isSame(as: name) }),
            waiting.count < RunLimits.queueLength
        else {
            throw RunError(
                line,
                "cannot add \(name): a queue has each message once, and at most \(RunLimits.queueLength) messages"
            )
        }
        for other in waiting where other.rank == entry.rank {
            throw RunError(
                line,
                "\(other.name) and \(name) have the same priority; add their proposers, like \(entry.number).1 and \(entry.number).2"
            )
        }
        waiting.insert(entry, at: waiting.count { $0.rank < entry.rank })
        highest = max(highest, entry.number)
        if !isAgreed { unsettled.insert(name.lowercased()) }
    }

    mutating func agree(_ name: String, _ priority: (number: Int, proposer: Int?), line: Int) throws {
        guard unsettled.remove(name.lowercased()) != nil,
            let place = waiting.firstIndex(where: { $0.name.isSame(as: name) })
        else {
            throw RunError(line, "the queue has no message \(name) with a proposed priority")
        }
        guard (priority.number, priority.proposer ?? .max) >= waiting[place].rank else {
            throw RunError(
                line,
                "this run is impossible: the agreed priority of \(name) is below the proposal \(waiting[place].priority)"
            )
        }
        try add(waiting.remove(at: place).name, priority, isAgreed: true, line: line)
    }

    /// Narrows the search with what another process knows about a message.
    mutating func learn(_ entry: Entry) {
        waiting = waiting.map { $0.name.isSame(as: entry.name) ? entry : $0 }
    }

    mutating func deliver() -> [String] {
        let ready = [Entry](waiting.prefix(while: \.isAgreed))
        waiting.removeFirst(ready.count)
        delivered += ready
        return ready.map(\.name)
    }

    // MARK: Possible orders

    var start: [Entry] { [] }
    func key(of order: [Entry]) -> [Int] {
        order.compactMap { entry in waiting.firstIndex { $0.name == entry.name } }
    }
    func outcome(of order: [Entry]) -> String? {
        order.count == waiting.count ? (delivered + order).map(\.name).listed : nil
    }

    /// Each next message gets the lowest priority that it can have, which leaves the most choices for the rest.
    func successors(of order: [Entry]) -> [[Entry]] {
        let rest: [Entry] = waiting.filter { entry in !order.contains { $0.name == entry.name } }
        return rest.compactMap { candidate in
            var entry: Entry = candidate
            let fixed: [Entry] = rest.filter { $0.isAgreed && $0.name != candidate.name }
            if let last = order.last, entry.rank <= last.rank {
                let others: [Int] = (group ?? [last.rank.1 + 1, last.rank.1 + 2]).filter { $0 != owner }
                guard !entry.isAgreed, let lowest = others.first else { return nil }
                let tied: Int? = others.first { $0 > last.rank.1 }
                (entry.number, entry.proposer) = (last.number + (tied == nil ? 1 : 0), tied ?? lowest)
            }
            return fixed.allSatisfy { $0.rank > entry.rank } ? order + [entry] : nil
        }
    }
}
