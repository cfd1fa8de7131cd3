import Automata
import Testing

@testable import Coordination

/// A catalog on a ledger of its own.
final class Catalog {
    private let harness: SpaceHarness

    init() throws {
        harness = try SpaceHarness()
        try apply(.register(CatalogRegistration(CatalogNode(name: "n", address: "10.0.0.1"))))
    }

    static func bytes(_ text: String) -> [UInt8] { Array(text.utf8) }

    @discardableResult func apply(_ command: CatalogCommand) throws -> CatalogOutcome {
        // What is in the log is what members execute.
        #expect(try CatalogCommand(decoding: command.encoded(), version: 1) == command)
        return try #require(try harness.apply(command.command) as? CatalogOutcome)
    }

    func read<R>(_ body: (CatalogReader) throws -> R) throws -> R {
        try harness.store.read { try body(CatalogReader($0)) }
    }

    /// Nil where it succeeds.
    @discardableResult func put(
        _ key: String, _ value: String, _ condition: KeyOperation.Condition = .none, fence: UInt64? = nil
    ) throws -> KeyRefusal? {
        let operation = KeyOperation.put(Self.bytes(key), value: Self.bytes(value), flags: 0, condition)
        if case .refusedKey(let refusal, _) = try apply(.key(operation, fence: fence)) { return refusal }
        return nil
    }

    @discardableResult func delete(_ key: String, index: Int64? = nil) throws -> KeyRefusal? {
        let operation = KeyOperation.delete(Self.bytes(key), index: index.map { UInt64($0) })
        if case .refusedKey(let refusal, _) = try apply(.key(operation, fence: nil)) { return refusal }
        return nil
    }

    func key(_ key: String) throws -> CatalogKey? { try read { try $0.key(Self.bytes(key)) } }

    func names(_ prefix: String) throws -> [String] {
        var names: [String] = []
        try read {
            try $0.visitTree(Self.bytes(prefix)) { name, _ in
                names.append(String(decoding: name, as: UTF8.self))
            }
        }
        return names
    }

    private var sessions: UInt64 = 0

    func session(
        delay: TimeSpan = .zero, ttl: UInt64 = 0, _ behavior: CatalogSession.Behavior = .release
    ) throws -> UniqueID {
        sessions += 1
        let id = UniqueID(high: 7, low: sessions)
        var session = CatalogSession(node: "n")
        (session.lockDelay, session.span, session.behavior) = (delay, ttl, behavior)
        try apply(.createSession(id, session))
        return id
    }
}

@Suite("Keys of the catalog") struct CatalogKeyTests {
    @Test("a write that changes nothing has no index, and a deletion has one")
    func indexes() throws {
        let catalog = try Catalog()
        try catalog.put("a", "1")
        let first = try #require(try catalog.key("a"))
        #expect(first.created == first.modified)
        try catalog.put("a", "1")
        #expect(try catalog.key("a") == first)
        try catalog.put("a", "2")
        let second = try #require(try catalog.key("a"))
        #expect(second.created == first.created && second.modified > first.modified)
        try catalog.delete("a")
        let index = try catalog.read { try $0.keysIndex() }
        #expect(try catalog.key("a") == nil && index > second.modified)
        try catalog.delete("a")
        #expect(try catalog.read { try $0.keysIndex() } == index)
    }

    @Test("an index that is not the key's refuses a write and a deletion, and 0 creates")
    func compared() throws {
        let catalog = try Catalog()
        #expect(try catalog.put("a", "1", .index(7)) == .staleIndex)
        #expect(try catalog.put("a", "1", .index(0)) == nil)
        #expect(try catalog.put("a", "2", .index(0)) == .staleIndex)
        let index = try #require(try catalog.key("a")).modified
        #expect(try catalog.delete("a", index: index + 1) == .staleIndex)
        #expect(try catalog.put("a", "2", .index(UInt64(index))) == nil)
        #expect(try catalog.delete("a", index: 0) == .staleIndex)
        #expect(try catalog.delete("a", index: try #require(try catalog.key("a")).modified) == nil)
        #expect(try catalog.delete("a", index: 99) == nil, "nothing is there to be changed")
    }

    @Test("the number of holders never falls, and fences whoever held the key before")
    func fencing() throws {
        let catalog = try Catalog()
        let (first, second) = (try catalog.session(), try catalog.session())
        #expect(try catalog.put("lock", "", .acquired(by: first)) == nil)
        #expect(try catalog.key("lock")?.lockIndex == 1)
        #expect(try catalog.put("lock", "x", .acquired(by: first)) == nil)
        #expect(try catalog.key("lock")?.lockIndex == 1, "it is the holder already")
        #expect(try catalog.put("lock", "", .acquired(by: second)) == .held)
        try catalog.put("lock", "by nobody")
        #expect(try catalog.key("lock")?.lockIndex == 1 && catalog.key("lock")?.session == first)
        #expect(try catalog.put("lock", "", .released(by: second)) == .notHeld)
        #expect(try catalog.put("lock", "", .released(by: first)) == nil)
        #expect(try catalog.put("lock", "", .acquired(by: second)) == nil)
        #expect(try catalog.put("lock", "late", fence: 1) == .fenced)
        #expect(try catalog.put("lock", "in time", fence: 2) == nil)
        try catalog.delete("lock")
        try catalog.put("lock", "again")
        #expect(try catalog.key("lock")?.lockIndex == 2)
        #expect(try catalog.put("lock", "", .acquired(by: first)) == nil)
        #expect(try catalog.key("lock")?.lockIndex == 3)
        #expect(try catalog.put("lock", "", .acquired(by: UniqueID(high: 1, low: 1))) != nil)
    }

    @Test("who held a lock may not write when its next holder has gone, and the key with him")
    func fencedWhenGone() throws {
        let catalog = try Catalog()
        let (first, second) = (try catalog.session(), try catalog.session(.delete))
        try catalog.put("lock", "1", .acquired(by: first))
        try catalog.put("lock", "1", .released(by: first))
        try catalog.put("lock", "2", .acquired(by: second))
        try catalog.apply(.endSession(second))
        #expect(try catalog.key("lock") == nil)
        #expect(try catalog.put("lock", "1", fence: 1) == .fenced)
        #expect(try catalog.put("lock", "2", fence: 2) == nil)
    }

    @Test("a transaction takes effect as a whole, sees its own writes, and tells every failure")
    func transactions() throws {
        let catalog = try Catalog()
        func bytes(_ text: String) -> [UInt8] { Catalog.bytes(text) }
        try catalog.put("t/a", "1")
        let outcome = try catalog.apply(
            .transaction([
                .key(.put(bytes("t/b"), value: [1], flags: 7, .none)),
                .key(.get(bytes("t/b"), orEmpty: false)), .key(.delete(bytes("t/a"), index: nil)),
                .key(.getTree(bytes("t/"))), .key(.checkAbsence(bytes("t/a"))),
            ]))
        guard case .transaction(let all) = outcome else {
            Issue.record("\(outcome)")
            return
        }
        let results = all.compactMap { if case .key(let result) = $0 { result } else { nil } }
        #expect(results.map(\.key) == [bytes("t/b"), bytes("t/b"), bytes("t/b")])
        #expect(
            results.map(\.showsValue) == [false, true, true] && results.allSatisfy { $0.record.flags == 7 })
        let failed = try catalog.apply(
            .transaction([
                .key(.put(bytes("t/undone"), value: [], flags: 0, .none)), .key(.checkAbsence(bytes("t/b"))),
                .key(.get(bytes("t/none"), orEmpty: false)), .key(.checkIndex(bytes("t/b"), 1)),
            ]))
        guard case .failedTransaction(let failures) = failed else {
            Issue.record("\(failed)")
            return
        }
        #expect(failures.map(\.operation) == [1, 2, 3] && failures[0].refusal == .key(.present))
        #expect(try catalog.names("t/") == ["t/b"])
        // Consul 1.7.3 dies of this, and of its log again.
        try catalog.apply(
            .transaction([.key(.put([], value: [], flags: 0, .none)), .key(.deleteTree([]))]))
        try catalog.put("after", "")
        #expect(try catalog.names("") == ["after"])
    }

    @Test("no number of holders falls by a key that comes and goes within a transaction")
    func fencedInTransactions() throws {
        let catalog = try Catalog()
        let (lock, session) = (Catalog.bytes("lock"), try catalog.session())
        for _ in 0..<3 {
            try catalog.put("lock", "", .acquired(by: session))
            try catalog.put("lock", "", .released(by: session))
        }
        let put = { (condition: KeyOperation.Condition) in
            TransactionOperation.key(.put(lock, value: [], flags: 0, condition))
        }
        let delete = TransactionOperation.key(.delete(lock, index: nil))
        try catalog.apply(.transaction([delete, put(.none)]))
        #expect(try catalog.key("lock")?.lockIndex == 3)
        #expect(try catalog.put("lock", "late", fence: 2) == .fenced)
        try catalog.apply(.transaction([delete, put(.acquired(by: session)), delete]))
        #expect(try catalog.put("lock", "late", fence: 3) == .fenced)
        try catalog.apply(.transaction([delete, put(.acquired(by: session)), delete]))
        try catalog.apply(.transaction([put(.acquired(by: session)), delete]))
        try catalog.put("lock", "", .acquired(by: session))
        #expect(try catalog.key("lock")?.lockIndex == 7)
    }

    @Test("who waits for a key hears of its deletion, though that is forgotten at once")
    func forgottenAtOnce() throws {
        let catalog = try Catalog()
        let names = (0..<30_000).map { Catalog.bytes("k/\($0)") }
        try catalog.apply(.transaction(names.map { .key(.put($0, value: [], flags: 0, .none)) }))
        let before = try catalog.read { try $0.keysIndex() }
        try catalog.apply(.key(.deleteTree(Catalog.bytes("k/")), fence: nil))
        #expect(try catalog.read { try $0.deletion(of: names[0]) } > before)
        #expect(try catalog.read { try $0.forgottenDeletions() } > before)
    }

    @Test("what was deleted is forgotten in the end, and no number of holders falls by it")
    func forgotten() throws {
        let catalog = try Catalog()
        let session = try catalog.session()
        try catalog.put("lock", "", .acquired(by: session))
        try catalog.delete("lock")
        for number in 0..<60 {
            let keys = (0..<500).map { Catalog.bytes("k\(number)/\($0)") }
            try catalog.apply(.transaction(keys.map { .key(.put($0, value: [], flags: 0, .none)) }))
            try catalog.apply(.key(.deleteTree(Catalog.bytes("k\(number)/")), fence: nil))
        }
        var count = 0
        try catalog.read { try $0.visitDeletions(below: []) { _, _, _ in count += 1 } }
        #expect(count < 25_000)
        #expect(try catalog.read { try $0.forgottenDeletions() } > 0)
        try catalog.put("lock", "", .acquired(by: session))
        #expect(try catalog.key("lock")?.lockIndex == 2)
    }
}
