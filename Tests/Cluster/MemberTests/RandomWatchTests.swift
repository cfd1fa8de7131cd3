import Coordination
import Member
import Simulation
import Testing

@Suite("Watches in random runs") struct RandomWatchTests {
    @Test("a watch gets each of its events once and in order, with any limits and however late the hub runs")
    func everyEventOnce() throws {
        var (events, compactions, slowSteps): (Int, Int, Int) = (0, 0, 0)
        for seed: UInt64 in 1...60 {
            var run = try RandomWatchRun(seed: seed)
            for _ in 0..<250 {
                try run.step()
                if run.world.hub.counts.slow > 0 { slowSteps += 1 }
            }
            try run.finish()
            (events, compactions) = (events + run.events, compactions + run.compactions)
        }
        #expect(events > 2_000 && compactions > 10 && slowSteps > 500, "the runs reach too little")
    }
}

/// Opens random watches at a hub with small limits, and compares what they get with the history of the store. Like the
/// watch thread of a server, the hub hears of writes late or not at all, and reads a store that is ahead of it.
private struct RandomWatchRun {
    private struct Watch {
        let specification: WatchSpecification
        /// The first revision that the client has not had.
        var next: Int64
        /// The sizes of the batches that the client has not consumed.
        var unconsumed: [Int] = []
    }

    private(set) var world: WatchWorld
    private(set) var (events, compactions): (Int, Int) = (0, 0)
    private let context: Comment
    private var random: SeededRandom
    private var history: [Change] = []
    private var unpublished: [AppliedEvents] = []
    private var pendingSlice: HistorySlice?
    /// By ID. A watch that has ended is nil.
    private var watches: [Watch?] = []
    /// The watches of each progress request, by token.
    private var progressRequests: [[Int]] = []

    init(seed: UInt64) throws {
        var random = SeededRandom(seed: seed)
        var settings = WatchHub.Settings()
        // An event counts for about 70 bytes.
        settings.watcherLimitBytes = random.element([2 << 20, 400, 150])
        settings.portLimitBytes = random.element([32 << 20, 1_000, 400])
        settings.sliceBytes = random.element([512 << 10, 200, 1])
        settings.sliceRevisions = random.element([4_096, 10, 0])
        (self.random, world, context) = (random, try WatchWorld(settings), "seed \(seed)")
    }

    private var head: Int64 { world.ledger.revision }
    private var open: [Int] { watches.indices.filter { watches[$0] != nil } }

    mutating func step() throws {
        switch random.index(100) {
        case ..<25: try write()
        case ..<45 where !unpublished.isEmpty: try tell(.applied(unpublished.removeFirst()))
        case 45..<47: try skipUnpublished()
        case 47..<65: try readHistory()
        case 65..<72 where open.count < 6: try openWatch()
        case 72..<86 where !open.isEmpty: try consume(random.element(open))
        case 86..<92: try requestProgress(of: open.filter { _ in random.coin() }, upTo: nil)
        case 92..<97: try requestProgress(of: open.filter { _ in random.coin() }, upTo: revisionNearHead())
        case 97... where !open.isEmpty:
            let id: Int = random.element(open)
            watches[id] = nil
            try request(.cancel(WatcherID(UInt64(id))))
        default: break
        }
    }

    /// Lets the hub and the clients catch up. No event may be missing afterwards.
    mutating func finish() throws {
        try skipUnpublished()
        for _ in 0..<2_000 {
            try readHistory()
            for id: Int in open { try consume(id) }
            if world.hub.counts.synced == world.hub.counts.watchers { break }
        }
        try #require(world.hub.counts.synced == open.count, context)
        for case let watch? in watches { try #require(due(watch, through: head) == [], context) }
    }

    // MARK: Steps

    private mutating func write() throws {
        let keys: [String] = random.shuffled(["a", "b", "c", "d"])
        var both = KeyValueTransaction()
        both.success = keys.prefix(2).map { .put(PutOperation(key: Array($0.utf8), value: [])) }
        let commands: [KeyValueCommand] = [put(keys[0]), put(keys[1]), delete(keys[2]), .transaction(both)]
        let first: KeyValueCommand =
            random.chance(40_000) ? .compact(revision: revisionNearHead()) : random.element(commands)
        let applied: AppliedEvents =
            try random.coin() ? world.apply(first) : world.apply(first, random.element(commands))
        history += applied.events
        unpublished.append(applied)
    }

    private mutating func revisionNearHead() -> Int64 { max(1, head + Int64(random.number(in: -6...2))) }

    private mutating func skipUnpublished() throws {
        unpublished = []
        try tell(.missed(through: head))
    }

    private mutating func readHistory() throws {
        if let slice: HistorySlice = pendingSlice.take() { try tell(.historyRead(slice)) }
        if world.hub.isHistoryDue { pendingSlice = try world.slice() }
    }

    private mutating func openWatch() throws {
        let start: Int64 = random.element([0, revisionNearHead(), Int64(random.number(in: 1...Int(head)))])
        let ranges: [KeyRange] = [everything, KeyRange(key: [97]), KeyRange(key: [98], end: [100])]
        var specification = WatchSpecification(range: random.element(ranges), startRevision: start)
        specification.wantsPrevious = random.coin()
        specification.withoutPuts = random.chance(100_000)
        specification.withoutDeletes = random.chance(100_000)
        specification.isOneShot = random.chance(150_000)
        watches.append(Watch(specification: specification, next: start > 0 ? start : head + 1))
        try request(.watch(specification, WatcherID(UInt64(watches.count - 1))))
    }

    private mutating func consume(_ id: Int) throws {
        guard let bytes: Int = watches[id]?.unconsumed.popLast() else { return }
        try request(.consumed(bytes: bytes, WatcherID(UInt64(id))))
    }

    private mutating func requestProgress(of ids: [Int], upTo revision: Int64?) throws {
        let (watchers, token) = (ids.map { WatcherID(UInt64($0)) }, UInt64(progressRequests.count))
        progressRequests.append(ids)
        try request(
            revision.map { .toldUpTo($0, watchers, token: token) } ?? .progress(watchers, token: token))
    }

    private mutating func request(_ request: WatchRequest) throws {
        try tell(.requested([request], port: WatchWorld.port, head: head))
    }

    // MARK: Checks

    private mutating func tell(_ input: WatchInput) throws {
        _ = world.tell(input)
        for delivery: ServiceDelivery in world.delivered {
            switch delivery {
            case .events(let id, let batch): try onEvents(batch, for: Int(id.rawValue))
            case .watchCompacted(let id, let revision):
                let watch: Watch = try #require(watches[Int(id.rawValue)], context)
                try #require(watch.next < revision && revision <= world.ledger.compactRevision, context)
                (watches[Int(id.rawValue)], compactions) = (nil, compactions + 1)
            case .progress(let token, let revision):
                for id: Int in progressRequests[Int(token)] {
                    guard let watch: Watch = watches[id] else { continue }
                    try #require(revision <= max(head, watch.next - 1), context)
                    try #require(due(watch, through: revision) == [], context)
                }
            default: Issue.record("a watch gets \(delivery)")
            }
        }
    }

    private mutating func onEvents(_ batch: WatchBatch, for id: Int) throws {
        var watch: Watch = try #require(watches[id], context)
        var expected: [Change] = due(watch, through: batch.revision)
        // A compaction may have removed the previous value.
        for (index, event) in zip(expected.indices, batch.events)
        where event.previous == nil && event.revision <= world.ledger.compactRevision {
            expected[index].previous = nil
        }
        try #require(!expected.isEmpty && batch.events == expected && batch.revision <= head, context)
        let outstanding: Int = watch.unconsumed.reduce(batch.bytes, +)
        try #require(watch.unconsumed.isEmpty || outstanding <= world.hub.settings.watcherLimitBytes, context)
        watch.next = batch.revision + 1
        watch.unconsumed.append(batch.bytes)
        watches[id] = watch.specification.isOneShot ? nil : watch
        events += expected.count
    }

    /// The events up to a revision that the watch has yet to get.
    private func due(_ watch: Watch, through last: Int64) -> [Change] {
        let wanted: WatchSpecification = watch.specification
        let matching: [Change] = history.filter {
            watch.next <= $0.revision && $0.revision <= last && wanted.range.contains($0.key)
                && !($0.kind == .put ? wanted.withoutPuts : wanted.withoutDeletes)
        }
        return matching.filter { !wanted.isOneShot || $0.revision == matching[0].revision }.map { event in
            var event: Change = event
            let before: Change? = history.last { $0.key == event.key && $0.revision < event.revision }
            event.previous = wanted.wantsPrevious && before?.kind == .put ? before : nil
            return event
        }
    }
}
