import Automata
import Testing

@testable import Coordination

@Suite("Bulk deletion of a tree of Consul keys") struct BulkTreeDeletionTests {
    private func bytes(_ text: String) -> [UInt8] { Array(text.utf8) }

    private func fill(_ names: [String], in store: JournaledStore, valueBytes: Int = 1) throws {
        let value = [UInt8](repeating: 7, count: valueBytes)
        try store.apply(
            CatalogCommand.transaction(names.map { .key(.put(bytes($0), value: value, flags: 0, .none)) }))
    }

    private func read<R>(_ store: JournaledStore, _ body: (CatalogReader) throws -> R) throws -> R {
        try store.store.read { try body(CatalogReader($0)) }
    }

    @Test("clients see the same keys, locks and indexes as after a deletion key by key")
    func sameEffect() throws {
        let deletion = BulkTreeDeletion(prefix: bytes("t/"))
        let names = ["s", "t", "t0"] + (0..<2_000).map { "t/\($0)" }
        let results = try [deletion.command, deletion.keyByKey.command].map { command in
            let store = try JournaledStore()
            let session = UniqueID(high: 1, low: 1)
            try store.apply(
                CatalogCommand.register(CatalogRegistration(CatalogNode(name: "n", address: "a"))))
            try store.apply(CatalogCommand.createSession(session, CatalogSession(node: "n")))
            try fill(names, in: store, valueBytes: 1_000)
            let lock = KeyOperation.put(bytes("t/1500"), value: [], flags: 0, .acquired(by: session))
            try store.apply(CatalogCommand.key(lock, fence: nil))
            let outcome = try store.apply([store.wrap(command, by: "ann")])[0] as? CatalogOutcome
            #expect(outcome == .done(index: store.revision))
            // This would find a held key that no longer exists.
            try store.apply(CatalogCommand.endSession(session))
            let keys = try read(store) { reader in
                try names.map(bytes).map {
                    "\(try reader.key($0)?.modified ?? -reader.deletion(of: $0)) \(try reader.lockIndex(of: $0))"
                }
            }
            return (keys: keys, journal: try store.lines())
        }
        let areEqual = results[0] == results[1]
        #expect(areEqual)
        #expect(results[0].keys[3 + 1500] == "-6 1")
    }

    @Test("it can be undone, whether or not the member has just restarted", arguments: [false, true])
    func undo(restarts: Bool) throws {
        let store = try JournaledStore()
        try fill((0..<2_000).map { "t/\($0)" }, in: store, valueBytes: 1_000)
        let before = store.revision
        if restarts { try store.restart() }
        try store.apply(BulkTreeDeletion(prefix: bytes("t/")))
        try fill(["later"], in: store)
        let plan = try store.store.read {
            try PlannedUndo(UndoPlan.Request(prefix: bytes("t/"), revision: before), of: .catalog, in: $0)
        }
        #expect(plan.steps.count == 2_000 && plan.skipped.isEmpty)
        #expect(try store.journal { try $0.coverage(of: [.catalog]).after } == 1)
    }

    @Test("the change history stays within its size")
    func journalSize() throws {
        let store = try JournaledStore(bytes: 1_000_000)
        for _ in 0..<4 {
            try fill((0..<2_000).map { "t/\($0)" }, in: store, valueBytes: 1_000)
            try store.apply(BulkTreeDeletion(prefix: bytes("t/")))
            #expect(try store.journalBytes() <= 1_000_000)
            #expect(try store.lines(after: store.revision - 1).count == 2_000)
        }
    }

    @Test("it raises the floor of deletions, unless there is nothing to delete")
    func floor() throws {
        let store = try JournaledStore()
        try fill(["a/1", "b/1"], in: store)
        try store.apply(BulkTreeDeletion(prefix: bytes("a/")))
        let deleted = store.revision
        try fill(["b/2"], in: store)
        try store.apply(BulkTreeDeletion(prefix: bytes("a/")))
        #expect(store.revision == deleted + 1)
        #expect(try read(store) { try $0.forgottenDeletions() } == deleted)
    }

    @Test("no LockIndex falls when later deletions drop the tombstones below the floor")
    func droppedTombstones() throws {
        let store = try JournaledStore()
        let session = UniqueID(high: 1, low: 1)
        try store.apply(CatalogCommand.register(CatalogRegistration(CatalogNode(name: "n", address: "a"))))
        try store.apply(CatalogCommand.createSession(session, CatalogSession(node: "n")))
        try fill((0..<600).map { "old/\($0)" } + (0..<600).map { "new/\($0)" }, in: store)
        try store.apply(CatalogCommand.key(.deleteTree(bytes("old/")), fence: nil))
        let locks = (0..<600).map { bytes("t/\($0)") }
        try store.apply(
            CatalogCommand.transaction(
                locks.map { .key(.put($0, value: [], flags: 0, .acquired(by: session))) }))
        try store.apply(BulkTreeDeletion(prefix: bytes("t/")))
        try store.apply(CatalogCommand.key(.deleteTree(bytes("new/")), fence: nil))
        var tombstones = 0
        try read(store) { try $0.visitDeletions(below: []) { _, _, _ in tombstones += 1 } }
        #expect(tombstones == 600)
        #expect(try store.store.read { try CatalogState(from: $0).goneKeys } == 600)
        #expect(try read(store) { reader in try locks.allSatisfy { try reader.lockIndex(of: $0) == 1 } })
    }

    @Test("its change concerns exactly the watchers whose range overlaps the tree", arguments: UInt64(1)...5)
    func watchers(seed: UInt64) {
        var random = SeededNumbers(seed: seed)
        func name() -> [UInt8] {
            (0..<Int.random(in: 0...3, using: &random)).map { _ in [0, 1, 255].randomElement(using: &random)!
            }
        }
        var index = WatcherIndex()
        let watched = (0..<200).map { number in
            (name: name(), isPrefix: number % 2 == 0, kind: number % 5 == 0 ? CatalogKind.session : .key)
        }
        let ranges = watched.map { $0.isPrefix ? $0.kind.range(of: $0.name) : $0.kind.name($0.name) }
        for (handle, range) in ranges.enumerated() {
            index.add(UInt64(handle), range: range, of: .catalog)
            index.add(UInt64(1_000 + handle), range: range, of: handle % 2 == 0 ? .unmarked : .cell)
        }
        for _ in 0..<40 {
            let prefix = name()
            let key = BulkTreeDeletion(prefix: prefix).change.key
            let expected = watched.indices.filter {
                let (name, isPrefix, kind) = watched[$0]
                return kind == .key && (name.starts(with: prefix) || isPrefix && prefix.starts(with: name))
            }
            var handles: [WatcherIndex.Handle] = []
            index.match(key, of: .catalog, into: &handles)
            #expect(handles.map { Int($0) }.sorted() == expected)
            let concerned = key.withUnsafeBytes { key in
                ranges.indices.filter { ranges[$0].isConcerned(byChangeOf: key, of: .catalog) }
            }
            #expect(concerned == expected)
        }
    }
}
