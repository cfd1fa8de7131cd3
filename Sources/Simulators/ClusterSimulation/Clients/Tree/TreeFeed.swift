import Automata
import Coordination
import Member
import Paxos
import Simulation

/// One watcher of the whole tree, from which a member's process tells its clients what has changed.
struct TreeFeed {
    /// Other watchers have ports below.
    static let firstPort: UInt64 = 1 << 32
    private static let watcher = WatcherID(1)

    let process: ProcessID
    let port: UInt64
    /// The first revision of which it was not told.
    var next: Int64
    /// Delivered and not consumed.
    private var batches: [Int] = []

    init(process: ProcessID, port: UInt64, next: Int64) {
        self.process = process
        self.port = port
        self.next = next
    }

    private var specification: WatchSpecification {
        var specification = WatchSpecification(range: KeyRange(key: [0], end: []), startRevision: next)
        specification.space = .tree
        return specification
    }

    func begin() -> TreeClients.Asked {
        (process, .watchers(.ask([.watch(specification, Self.watcher)], port: port)))
    }

    mutating func consume() -> [TreeClients.Asked] {
        guard !batches.isEmpty else { return [] }
        let consumed = batches.map { WatchRequest.consumed(bytes: $0, Self.watcher) }
        batches = []
        return [(process, .watchers(.ask(consumed, port: port)))]
    }

    /// - Returns: how many changes it was told of.
    mutating func onDelivery(_ delivery: ServiceDelivery, _ judge: WatchJudge) throws(Violation) -> Int {
        // So much of the tree's history is kept that nobody here falls behind it.
        guard case .events(_, let batch) = delivery else {
            throw Violation(.watch, "\(delivery) for who watches the tree from \(next) on")
        }
        try judge.judge(batch, specification, next: next)
        next = batch.revision + 1
        batches.append(batch.bytes)
        return batch.events.count
    }
}

extension TreeClients {
    mutating func onDelivered(
        _ process: ProcessID, _ port: UInt64, _ deliveries: [ServiceDelivery], _ members: MemberJudge
    ) throws(Violation) {
        guard let place = feeds.firstIndex(where: { $0.port == port && $0.process == process }) else {
            return
        }
        let judge = WatchJudge(members)
        for delivery in deliveries { events += try feeds[place].onDelivery(delivery, judge) }
    }
}
