import Coordination
import Testing

@Suite("Nodes of the tree") struct TreeNodeTests {
    private let tree: TreeHarness

    init() throws { tree = try TreeHarness() }

    @Test("what a node's stat tells of its changes and of its children's")
    func stat() throws {
        tree.time = 5000
        try tree.create("/a", "12")
        var expected = NodeStat()
        (expected.createRevision, expected.modRevision, expected.childRevision) = (2, 2, 2)
        (expected.createTime, expected.modTime, expected.dataCount) = (5000, 5000, 2)
        #expect(try tree.stat("/a") == expected)

        tree.time = 6000
        #expect(try tree.set("/a", "123") == tree.stat("/a"))
        (expected.modRevision, expected.modTime, expected.version, expected.dataCount) = (3, 6000, 1, 3)
        #expect(try tree.stat("/a") == expected)

        tree.time = 7000
        try tree.change(.setAccess(bytes("/a"), [AccessEntry(.all, .anyone)], version: nil))
        expected.accessVersion = 1
        #expect(try tree.stat("/a") == expected)

        try tree.create("/a/b")
        try tree.create("/a/c", kind: .ephemeral)
        (expected.childRevision, expected.childVersion, expected.childCount) = (6, 2, 2)
        #expect(try tree.stat("/a") == expected)
        #expect(try tree.stat("/a/c").owner == tree.client.session)
        try tree.delete("/a/b")
        (expected.childRevision, expected.childVersion, expected.childCount) = (7, 3, 1)
        #expect(try tree.stat("/a") == expected)
        // What is below a child is none of its parent's.
        try tree.create("/a/d")
        try tree.create("/a/d/e")
        #expect(try tree.stat("/a").childRevision == 8)
    }

    @Test("no data are kept apart from empty ones")
    func noData() throws {
        try tree.change(.create(.init(path: bytes("/a"), data: nil)))
        #expect(try tree.node("/a")?.data == nil)
        try tree.create("/a/b")
        #expect(try tree.node("/a")?.data == nil)
        try tree.set("/a", "")
        #expect(try tree.node("/a")?.data == [])
        try tree.change(.setData(bytes("/a"), nil, version: 1))
        let node = try #require(try tree.node("/a"))
        #expect(node.data == nil && node.stat.dataCount == 0)
    }

    @Test("a read without data tells their length")
    func withoutData() throws {
        try tree.create("/a", "123")
        let node = try #require(try tree.read { try $0.node(at: bytes("/a"), withData: false) })
        #expect(node.data == [] && node.stat.dataCount == 3)
    }

    @Test("sequential names count the children that a node ever had, whatever they are called")
    func sequential() throws {
        try tree.create("/q")
        #expect(try tree.create("/q/x-", isSequential: true) == "/q/x-0000000000")
        try tree.create("/q/other")
        #expect(try tree.create("/q/y-", kind: .ephemeral, isSequential: true) == "/q/y-0000000002")
        try tree.delete("/q/x-0000000000")
        #expect(try tree.create("/q/", isSequential: true) == "/q/0000000003")
        #expect(try tree.create("/", isSequential: true) == "/0000000001")
        // One that was made anew begins anew.
        for child in try tree.children("/q") { try tree.delete("/q/" + child) }
        try tree.delete("/q")
        try tree.create("/q")
        #expect(try tree.create("/q/x-", isSequential: true) == "/q/x-0000000000")
    }

    @Test("operations together see each other's effects, take effect at one revision, or not at all")
    func together() throws {
        let operations: [TreeOperation] = [
            .create("/a"), .create(.init(path: bytes("/a/n"), isSequential: true)),
            .create(.init(path: bytes("/a/n"), isSequential: true)),
            .setData(bytes("/a"), bytes("1"), version: 0),
            .check(bytes("/a"), version: 1), .delete(bytes("/a/n0000000000"), version: nil),
        ]
        let refused = try tree.change(operations + [.check(bytes("/a"), version: 0)])
        #expect(refused == .refused(.badVersion, operation: 6, revision: 0))
        #expect(try tree.node("/a") == nil && tree.space.ledger.revision == 1)

        guard case .changed(let answers, let revision) = try tree.change(operations) else {
            Issue.record("refused")
            return
        }
        #expect(revision == 2 && tree.space.ledger.revision == 2 && answers.count == 6)
        #expect(answers[4...] == [.done, .done])
        let kinds = ["created /a", "created /a/n0000000000", "created /a/n0000000001", "dataChanged /a"]
        #expect(try tree.changes == kinds + ["deleted /a/n0000000000"])
        let stat = try tree.stat("/a")
        #expect(
            stat.version == 1 && stat.childVersion == 3 && stat.childCount == 1 && stat.childRevision == 2)
    }

    @Test("a node that goes and comes within one command is a new one")
    func replaced() throws {
        try tree.create("/a", "old", kind: .ephemeral)
        try tree.create("/b")
        try tree.create("/b/c")
        let outcome = try tree.change([
            .delete(bytes("/a"), version: nil), .create("/a", "new", kind: .container), .create("/a/x"),
            .delete(bytes("/b/c"), version: nil), .delete(bytes("/b"), version: nil), .create("/b"),
        ])
        #expect(outcome.refusal == nil)
        let node = try #require(try tree.node("/a"))
        #expect(node.stat.owner == nil && node.data == bytes("new") && node.stat.childVersion == 1)
        #expect(try tree.stat("/b").childVersion == 0)
        #expect(try tree.read { try $0.ephemerals(of: tree.client.session) }.isEmpty)
        #expect(try tree.read { try $0.totals() } == (nodes: 7, ephemerals: 0, dataBytes: 3))
    }

    @Test("what only was checked leaves no trace")
    func onlyChecked() throws {
        try tree.create("/a")
        let before = try tree.space.dump()
        #expect(try tree.change([.check(bytes("/a"), version: 0)]) == .changed([.done], revision: 2))
        #expect(try tree.change([]) == .changed([], revision: 2))
        #expect(try tree.space.dump() == before)
    }

    @Test("a version on the wire has 32 bits")
    func versions() throws {
        try tree.create("/a")
        try tree.set("/a", "", version: 1 << 32)
        #expect(throws: TreeRefusal.badVersion) { try tree.set("/a", "", version: 1 << 32) }
    }

    @Test("whose clock is behind makes no node older than it was made")
    func clocks() throws {
        tree.time = 5000
        try tree.create("/a")
        tree.time = 4000
        #expect(try tree.set("/a", "").modTime == 5000)
        tree.time = .min
        try tree.create("/b")
        #expect(try tree.stat("/b").createTime == 0)
    }

    // MARK: nodes that go by themselves

    @Test("whoever looks after containers and timed nodes finds them, and takes away those that are due")
    func collected() throws {
        for path in ["/never", "/used", "/busy"] { try tree.create(path, kind: .container) }
        for path in ["/used/a", "/busy/a"] { try tree.create(path) }
        try tree.delete("/used/a")
        try tree.create("/timed", kind: .timed(100))
        try tree.create("/parent", kind: .timed(100))
        try tree.create("/parent/a")
        var found: [[UInt8]] = []
        try tree.read { reader in
            try reader.visitPassing {
                found.append($0)
                return true
            }
        }
        #expect(found.map(text) == ["/busy", "/never", "/parent", "/timed", "/used"])

        let all = found + [bytes("/none"), bytes("/zookeeper"), bytes("/busy/a"), []]
        func due(at time: Int64, limit: Int = 9) throws -> [String] {
            try tree.read { try $0.due(at: time, limit: limit).map(text) }
        }
        #expect(try due(at: 1100) == ["/used"])
        #expect(try due(at: 1101) == ["/timed", "/used"])
        #expect(try due(at: 1101, limit: 1) == ["/timed"])

        let revision = try tree.read { try $0.revision() }
        #expect(try tree.apply(.collect(all, at: 1100)) == .changed([], revision: revision + 1))
        #expect(try tree.changes == ["deleted /used"])
        #expect(try tree.apply(.collect(all, at: 1100)) == .changed([], revision: revision + 1))
        #expect(tree.space.events.isEmpty)
        try tree.apply(.collect(all, at: 1101))
        #expect(try tree.changes == ["deleted /timed"])
        // One whose last child went in the same command may go with it.
        try tree.delete("/parent/a")
        try tree.create("/outer", kind: .container)
        try tree.create("/outer/inner", kind: .container)
        try tree.create("/outer/inner/a")
        try tree.delete("/outer/inner/a")
        try tree.apply(.collect([bytes("/outer/inner"), bytes("/outer")], at: 0))
        #expect(try tree.changes == ["deleted /outer/inner", "deleted /outer"])
    }

    @Test("the time of a timed node is one that ZooKeeper knows", arguments: [Int64.min, 0, 1 << 40, .max])
    func spans(milliseconds: Int64) throws {
        let create = TreeOperation.Create(path: bytes("/n"), access: [], kind: .timed(milliseconds))
        #expect(throws: TreeRefusal.badArguments) { try tree.change(.create(create)) }
        try tree.create("/n", kind: .timed((1 << 40) - 1))
    }

    @Test("a timed node that is written to has its time anew")
    func timedAgain() throws {
        try tree.create("/timed", kind: .timed(100))
        tree.time = 1090
        try tree.set("/timed", "")
        try tree.apply(.collect([bytes("/timed")], at: 1190))
        #expect(try tree.node("/timed") != nil)
        try tree.apply(.collect([bytes("/timed")], at: 1191))
        #expect(try tree.node("/timed") == nil)
    }
}
