import Automata
import ChubbyProtocol
import Testing

@testable import Coordination

@Suite("Plans of an undo") struct UndoPlanTests {
    /// Writes to one API by paths, and reads all of its data back.
    private struct World {
        let store: JournaledStore
        let space: SpaceID
        private var actor = TreeActor(session: SessionID(1), attachment: 1)

        init(_ space: SpaceID, bytes: Int = 1 << 30) throws {
            (store, self.space) = (try JournaledStore(bytes: bytes), space)
            actor.isSuperuser = true
            try store.apply(TreeCommand.openSession(milliseconds: 1000, password: [1]))
            try store.apply(
                CellCommand(
                    .beginEpoch(member: 1, master: "", key: CellKey(), rules: CellRules(), leaseMillis: 1),
                    in: 0))
        }

        @discardableResult func change(_ operations: [TreeOperation]) throws -> Bool {
            let outcome = try store.apply(TreeCommand.change(TreeChangeRequest(operations, by: actor, at: 5)))
            if case .changed? = outcome as? TreeOutcome { return true }
            return false
        }

        @discardableResult func change(_ path: CellPath, _ change: NodeWrite.Change) throws -> Bool {
            let isCreation = if case .create = change { true } else { false }
            let instance = try store.store.read {
                try CellReader($0).stat(of: isCreation ? path.parent ?? path : path)?.instance
            }
            let outcome = try store.apply(
                CellCommand(.write(NodeWrite(path: path, instance: instance ?? 0, change: change)), in: 1))
            if case .written? = outcome as? CellOutcome { return true }
            return false
        }

        /// Nil deletes. A write that the API refuses is left out.
        func write(_ name: String, _ value: [UInt8]?) throws {
            let key = Array(name.utf8)
            switch space {
            case .keyValue:
                try store.apply(
                    value.map { KeyValueCommand.put(PutOperation(key: key, value: $0)) }
                        ?? .delete(DeleteOperation(range: KeyRange(key: key))))
            case .catalog:
                try store.apply(
                    CatalogCommand.key(
                        value.map { .put(key, value: $0, flags: UInt64($0.count), .none) }
                            ?? .deleteTree(key), fence: nil))
            case .tree:
                guard let value else {
                    _ = try change([.delete(key, version: nil)])
                    return
                }
                let access = [AccessEntry(Permissions(rawValue: 1 + Int32(value.count)), .anyone)]
                if try change([.create(.init(path: key, data: value, access: access))]) { return }
                try change([.setData(key, value, version: nil), .setAccess(key, access, version: nil)])
            default:
                let path = CellPath(bytes: key)
                guard let value else {
                    _ = try change(path, .delete)
                    return
                }
                // The master checks this before it proposes a write.
                guard try store.store.read({ try CellReader($0).stat(of: path.parent!)?.isDirectory }) == true
                else { return }
                let isDirectory = value.count < 2 && key.count < 6
                if try change(
                    path,
                    .create(
                        isDirectory: isDirectory, isEphemeral: false, contents: isDirectory ? [] : value,
                        access: nil))
                {
                    return
                }
                try change(path, .setContents(value, generation: 0))
            }
        }

        func state(of name: String) throws -> String? {
            let key = Array(name.utf8)
            return try store.store.read { view in
                switch space {
                case .keyValue:
                    try KeyValueReader(view).range(RangeQuery(range: KeyRange(key: key))).keyValues.first.map
                    { "\($0.value)" }
                case .catalog: try CatalogReader(view).key(key).map { "\($0.value) \($0.flags)" }
                case .tree: try TreeReader(view).node(at: key).map { "\($0.data ?? []) \($0.access)" }
                default:
                    try CellReader(view).stat(of: CellPath(bytes: key)).map {
                        "\($0.isDirectory) \(try CellReader(view).contents(of: CellPath(bytes: key)))"
                    }
                }
            }
        }

        func plan(_ prefix: String, to revision: Int64, _ adjust: (inout UndoPlan.Request) -> Void = { _ in })
            throws -> PlannedUndo
        {
            var request = UndoPlan.Request(prefix: Array(prefix.utf8), revision: revision)
            adjust(&request)
            return try store.store.read { try PlannedUndo(request, of: space, in: $0) }
        }

        /// Returns how many steps were refused.
        @discardableResult func run(_ plan: PlannedUndo) throws -> Int {
            try plan.steps.count { step in
                switch step.write {
                case let write as KeyValueUndoWrite:
                    var transaction = KeyValueTransaction()
                    (transaction.compares, transaction.success) = ([write.condition], [write.operation])
                    let before = store.revision
                    try store.apply(KeyValueCommand.transaction(transaction))
                    return store.revision == before
                case let operation as KeyOperation:
                    if case .transaction? = try store.apply(CatalogCommand.transaction([.key(operation)]))
                        as? CatalogOutcome
                    {
                        return false
                    }
                    return true
                case let write as TreeUndoWrite:
                    let isApplied = try write.operations.isEmpty || change(write.operations)
                    if let counter = write.counter { try store.apply(SequenceCounters([counter])) }
                    return !isApplied
                default:
                    let write = try #require(step.write as? CellUndoWrite)
                    return try !write.restorations.allSatisfy { try change($0.path, $0.change) }
                }
            }
        }
    }

    private static let spaces: [SpaceID] = [.keyValue, .tree, .catalog, .cell]
    private static let names: [String] = ["/a", "/b"].flatMap { top in
        ["", "/a", "/a/a", "/a/b", "/b", "/b/a", "/b/b"].map { top + $0 }
    }

    @Test(
        "after random writes, the keys below the prefix are as at the revision, and the others as before",
        arguments: spaces)
    func randomWrites(space: SpaceID) throws {
        var steps = 0
        for seed in UInt64(1)...25 {
            var random = SeededNumbers(seed: seed)
            let world = try World(space)
            func scramble() throws {
                for _ in 0..<80 {
                    let value: [UInt8]? =
                        Int.random(in: 0..<5, using: &random) < 2
                        ? nil : Array([1, 2, 3].prefix(.random(in: 0...3, using: &random)))
                    try world.write(Self.names.randomElement(using: &random)!, value)
                }
            }
            try scramble()
            let (revision, wanted) = (world.store.revision, try Self.names.map(world.state))
            try scramble()
            let others = try Self.names.map(world.state)
            // Small pages make the plan scan the journal several times.
            let plan = try world.plan("/a", to: revision) { if seed.isMultiple(of: 2) { $0.pageBytes = 600 } }
            steps += plan.steps.count
            #expect(try world.run(plan) == 0, "seed \(seed)")
            let expected = Self.names.indices.map { Self.names[$0].hasPrefix("/a") ? wanted[$0] : others[$0] }
            #expect(try Self.names.map(world.state) == expected, "seed \(seed)")
            #expect(try world.plan("/a", to: revision).steps.isEmpty)
        }
        #expect(steps > 40)
    }

    @Test(
        "a key that changes after the preview is skipped, and existing keys can be left alone",
        arguments: spaces)
    func laterChanges(space: SpaceID) throws {
        let world = try World(space)
        for name in ["/gone", "/kept", "/late"] { try world.write(name, [1, 1]) }
        let revision = world.store.revision
        try world.write("/gone", nil)
        for name in ["/kept", "/late", "/new"] { try world.write(name, [2, 2]) }
        let previewed = world.store.revision
        try world.write("/late", [3, 3])
        func keys(_ plan: PlannedUndo) -> [String] {
            plan.steps.map { "\($0.action) \(String(decoding: $0.key, as: UTF8.self))" }.sorted()
        }
        let plan = try world.plan("/", to: revision) { $0.previewedRevision = previewed }
        #expect(keys(plan) == ["create /gone", "delete /new", "update /kept"])
        #expect(plan.skipped.map(\.reason) == [.changedMeanwhile])
        #expect(keys(try world.plan("/", to: revision) { $0.restoresOnlyDeleted = true }) == ["create /gone"])
    }

    @Test("one revision or one key is undone alone", arguments: spaces)
    func selection(space: SpaceID) throws {
        let world = try World(space)
        for name in ["/file", "/file2"] { try world.write(name, [1, 1]) }
        let revision = world.store.revision
        try world.write("/file2", nil)
        for name in ["/file", "/later"] { try world.write(name, [2, 2]) }
        func keys(_ plan: PlannedUndo) -> [String] {
            plan.steps.map { String(decoding: $0.key, as: UTF8.self) }
        }
        #expect(keys(try world.plan("", to: revision) { $0.isSingleRevision = true }) == ["/file2"])
        #expect(keys(try world.plan("/file", to: revision) { $0.isExactKey = true }) == ["/file"])
        try world.write("/file2", [3, 3])
        let again = try world.plan("", to: revision) { $0.isSingleRevision = true }
        #expect(again.steps.isEmpty && again.skipped.map(\.reason) == [.changedAgain])
    }

    @Test("a restored parent continues its sequence numbers")
    func sequenceCounter() throws {
        let world = try World(.tree)
        let names = ["/a", "/a/1", "/a/2", "/a/3"]
        for name in names { try world.write(name, []) }
        try world.write("/a/1", nil)
        let revision = world.store.revision
        for name in names.reversed() { try world.write(name, nil) }
        #expect(try world.run(try world.plan("/a", to: revision)) == 0)
        let created = try world.store.store.read { view in
            let (reader, path) = (TreeReader(view), Array("/a".utf8))
            return try reader.tally(
                of: path, try #require(try reader.record(at: path, withData: false)).record
            ).created
        }
        #expect(created >= 3)
    }

    @Test("a caller sees only the znodes that it may read, and changes only those that it may write")
    func permissions() throws {
        struct Anybody: TreeUndoCaller {
            func may(_ permission: Permissions, by access: [AccessEntry]) -> Bool {
                access.contains { $0.permissions.contains(permission) }
            }
        }
        let world = try World(.tree)
        let nodes: [(path: [UInt8], allowed: Permissions)] = [
            (Array("/hidden".utf8), .write), (Array("/open".utf8), [.read, .write]),
            (Array("/read".utf8), .read),
        ]
        try world.change(
            nodes.map { .create(.init(path: $0.path, data: [1], access: [AccessEntry($0.allowed, .anyone)])) }
        )
        let revision = world.store.revision
        try world.change(nodes.map { .setData($0.path, [2], version: nil) })
        let plan = try world.plan("/", to: revision) { $0.caller = Anybody() }
        #expect(plan.steps.map(\.key) == [nodes[1].path])
        #expect(plan.skipped.map(\.key) == [nodes[2].path] && plan.skipped.map(\.reason) == [.permission])
    }

    @Test("the deleted parents of the prefix come back with it", arguments: [SpaceID.tree, .cell])
    func parents(space: SpaceID) throws {
        let world = try World(space)
        let names = ["/a", "/a/a", "/a/a/a", "/a/b"]
        for name in names { try world.write(name, []) }
        let revision = world.store.revision
        for name in names.reversed() { try world.write(name, nil) }
        #expect(try world.plan("/a/b/", to: revision).steps.isEmpty)
        try world.run(try world.plan("/a/a/", to: revision))
        #expect(try names.map { try world.state(of: $0) != nil } == [true, true, true, false])
    }

    @Test("nothing that belonged to a lease, a session or a lock comes back")
    func owners() throws {
        let worlds = try Self.spaces.map { try World($0) }
        let (key, session) = (Array("/a".utf8), UniqueID(high: 1, low: 1))
        var leased = PutOperation(key: key, value: [1])
        leased.lease = 7
        try worlds[0].store.apply(LedgerCommand.grantLease(LeaseID(7), seconds: 9))
        try worlds[0].store.apply(KeyValueCommand.put(leased))
        try worlds[1].change([.create(.init(path: key, kind: .ephemeral))])
        try worlds[2].store.apply(
            CatalogCommand.register(CatalogRegistration(CatalogNode(name: "n", address: "10.0.0.1"))))
        var record = CatalogSession(node: "n")
        record.nodeChecks = []
        try worlds[2].store.apply(CatalogCommand.createSession(session, record))
        try worlds[2].store.apply(
            CatalogCommand.key(.put(key, value: [1], flags: 0, .acquired(by: session)), fence: nil))
        try worlds[3].change(
            CellPath(bytes: key), .create(isDirectory: false, isEphemeral: true, contents: [1], access: nil))
        for (world, reason) in zip(worlds, [UndoPlan.SkipReason.lease, .ephemeral, .lock, .ephemeral]) {
            let revision = world.store.revision
            try world.write("/a", nil)
            let plan = try world.plan("/", to: revision)
            #expect(plan.steps.isEmpty)
            #expect(plan.skipped.map(\.reason) == [reason])
        }
    }

    @Test("a value that did not fit into the journal is reported, and not taken for an absent key")
    func largeValues() throws {
        let world = try World(.catalog, bytes: 4000)
        for name in ["/a/a", "/a/b"] { try world.write(name, [UInt8](repeating: 1, count: 2000)) }
        let revision = world.store.revision
        try world.write("/a", nil)
        let plan = try world.plan("/", to: revision)
        #expect(plan.steps.map(\.action) == [.create])
        #expect(plan.skipped.map(\.reason) == [.valueNotKept])
    }

    @Test("etcd's keys cannot return to a compacted revision")
    func compacted() throws {
        let world = try World(.keyValue)
        for value in UInt8(1)...3 { try world.write("/a", [value]) }
        try world.store.apply(KeyValueCommand.compact(revision: 3))
        #expect(throws: UndoPlan.Failure.historyStarts(at: 3)) { try world.plan("/", to: 2) }
        #expect(throws: UndoPlan.Failure.futureRevision(current: 4)) { try world.plan("/", to: 5) }
        try world.run(try world.plan("/", to: 3))
        #expect(try world.state(of: "/a") == "[2]")
    }
}
