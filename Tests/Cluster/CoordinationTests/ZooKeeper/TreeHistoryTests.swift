import Member
import Testing

@testable import Coordination

@Suite("What history knows of the tree") struct TreeHistoryTests {
    @Test("changes come back from history as they were told")
    func roundTrip() throws {
        let tree = try TreeHarness()
        let access = [
            AccessEntry([.read, .administer], ClientIdentity("digest", "a:b")), AccessEntry(.all, .anyone),
        ]
        try tree.create("/a", "data", access: access)
        try tree.space.put("k")
        try tree.change(.setAccess(bytes("/a"), [AccessEntry(.all, .anyone)], version: nil))
        try tree.set("/a", "new")
        try tree.create("/e", kind: .ephemeral)
        try tree.delete("/a")
        var found: [Change] = []
        _ = try tree.space.store.read {
            try LedgerReader($0).changes(
                from: 1, through: 9, byteLimit: 1 << 20, matching: { space, _ in space == .tree },
                into: &found)
        }
        let changes = try found.map { try TreeChange($0) }
        #expect(found == tree.space.allEvents.filter { $0.space == .tree })
        #expect(changes.map(\.kind) == [.created, .accessChanged, .dataChanged, .created, .deleted])
        #expect(changes.map(\.revision) == [2, 4, 5, 6, 7])
        #expect(changes[0].access == access && changes[0].path == bytes("/a"))
        #expect(found.map(\.kind) == [.put, .put, .put, .put, .delete])
    }

    @Test("watchers of the tree are told its changes, from now on or from the past, and others are not")
    func watchers() throws {
        let service = try MemoryService()
        let deliveries = Deliveries()
        let port = service.openPort { deliveries.append($0) }
        func watch(_ watcher: UInt64, _ space: SpaceID, from start: Int64 = 0) {
            var specification = WatchSpecification(
                range: KeyRange(key: TreePath.root, end: []), startRevision: start)
            specification.space = space
            port.watch(specification, watcher: WatcherID(watcher))
        }
        func submit(_ command: some SpaceCommand) { port.submit(.command(command.command), token: 0) }
        let client = TreeActor(session: SessionID(1), attachment: 1)
        watch(1, .tree)
        watch(2, .keyValue)
        submit(TreeCommand.openSession(milliseconds: 1000, password: []))
        submit(TreeCommand.change(TreeChangeRequest([.create("/a"), .create("/a/b")], by: client, at: 0)))
        submit(KeyValueCommand.put(PutOperation(key: bytes("/k"), value: [])))
        submit(TreeCommand.change(TreeChangeRequest([.create("/e", kind: .ephemeral)], by: client, at: 0)))
        submit(TreeCommand.closeSession(client.session, attachment: 1))
        port.flush()
        watch(3, .tree, from: 4)
        port.flush()
        var told: [UInt64: [String]] = [:]
        for case .events(let watcher, let batch) in deliveries.take() {
            for event in batch.events {
                let text =
                    try event.space == .tree
                    ? "\(TreeChange(event).kind) \(text(event.key))@\(TreeChange(event).revision)"
                    : "\(event.kind) \(text(event.key))@\(event.revision)"
                told[watcher.rawValue, default: []].append(text)
            }
        }
        let changes = ["created /a@2", "created /a/b@2", "created /e@4", "deleted /e@5"]
        #expect(told == [1: changes, 2: ["put /k@3"], 3: Array(changes[2...])])
    }

    @Test("at least the last changes of a size are kept, and at most twice as many")
    func window() {
        var window = HistoryWindow()
        var sizes: [Int64] = []
        var numbers = SeededNumbers(seed: 5)
        for revision: Int64 in 1...2000 {
            sizes.append(Int64(numbers.below(200_000)))
            let floorBefore = window.floor
            let hasMoved = window.pass(sizes.last!, at: revision)
            #expect(hasMoved == (window.floor > floorBefore))
            let kept = sizes[Int(max(window.floor - 1, 0))...].reduce(0, +)
            #expect(window.floor == 0 || kept >= HistoryWindow.least)
            #expect(kept <= 2 * HistoryWindow.least + 400_000)
        }
        #expect(window.floor > 1000)
    }

    /// Changes of a node with a long list of access take 16 KB each.
    private static let longAccess = [
        AccessEntry(.all, .anyone),
        AccessEntry(.all, ClientIdentity("digest", "u:" + String(repeating: "x", count: 16_000))),
    ]

    private func changes(_ count: Int) -> [TreeOperation] {
        [TreeOperation](repeating: .setData(bytes("/n"), [], version: nil), count: count)
    }

    @Test("what is old is given up by itself, a piece at a time, and only of the tree")
    func compaction() throws {
        let tree = try TreeHarness()
        try tree.create("/n", access: Self.longAccess)
        var first: Int64 = -1
        var floor: Int64 = -1
        for _ in 1...20 {
            for _ in 1...3 { try tree.space.put("k") }
            #expect(try tree.change(changes(100)).refusal == nil)
            floor = try tree.space.store.read { try LedgerReader($0).compactRevision(of: .tree) }
            if first < 0 { first = floor }
        }
        #expect(first > 0 && floor > first)
        let revision = tree.space.ledger.revision
        var steps = 0
        while try tree.space.removeCompacted(limit: 1) { steps += 1 }
        #expect(steps > 1)
        #expect(try !tree.space.removeCompacted(limit: 1))
        var found: [Change] = []
        _ = try tree.space.store.read {
            try LedgerReader($0).changes(
                from: 1, through: revision, byteLimit: .max, matching: { _, _ in true }, into: &found)
        }
        #expect(
            found == tree.space.allEvents.filter { $0.space == .keyValue || $0.keyValue.modRevision >= floor }
        )
        #expect(try SpaceHarness(store: tree.space.store).ledger.revision == revision)
        #expect(try tree.space.store.read { try LedgerReader($0).compactRevision(of: .keyValue) } == -1)
    }

    @Test("a watcher that needs what was given up is told so, one that begins later is served")
    func tooOld() throws {
        let service = try MemoryService()
        let deliveries = Deliveries()
        let port = service.openPort { deliveries.append($0) }
        let client = TreeActor(session: SessionID(1), attachment: 1)
        port.submit(.command(TreeCommand.openSession(milliseconds: 1000, password: []).command), token: 0)
        let create = TreeOperation.create(.init(path: bytes("/n"), access: Self.longAccess))
        for operations in [[create]] + (1...12).map({ _ in changes(200) }) {
            port.submit(
                .command(TreeCommand.change(TreeChangeRequest(operations, by: client, at: 0)).command),
                token: 0)
        }
        port.flush()
        let floor = try service.read { try LedgerReader($0).compactRevision(of: .tree) }
        #expect(floor > 2)
        _ = deliveries.take()
        for (watcher, start): (UInt64, Int64) in [(1, floor - 1), (2, floor)] {
            var specification = WatchSpecification(
                range: KeyRange(key: bytes("/"), end: []), startRevision: start)
            specification.space = .tree
            port.watch(specification, watcher: WatcherID(watcher))
        }
        port.flush()
        var ended: [WatcherID] = []
        var told: [WatcherID] = []
        for delivery in deliveries.take() {
            switch delivery {
            case .watchCompacted(let watcher, let revision):
                #expect(revision == floor)
                ended.append(watcher)
            case .events(let watcher, let batch):
                #expect(!told.isEmpty || batch.events.first?.keyValue.modRevision == floor)
                told.append(watcher)
            default: break
            }
        }
        #expect(ended == [WatcherID(1)] && Set(told) == [WatcherID(2)])
    }
}
