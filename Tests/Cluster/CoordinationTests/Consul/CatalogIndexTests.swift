import Automata
import Testing

@testable import Coordination

@Suite("Consul's indexes after a restore or a cutover") struct CatalogIndexTests {
    private let harness: SpaceHarness
    private let holder = UniqueID(high: 7, low: 1)

    init() throws {
        harness = try SpaceHarness()
        try apply(.register(CatalogRegistration(CatalogNode(name: "n", address: "10.0.0.1"))))
        try apply(.createSession(holder, CatalogSession(node: "n")))
    }

    @discardableResult private func apply(_ command: CatalogCommand) throws -> CatalogOutcome {
        try #require(try harness.apply(command.command) as? CatalogOutcome)
    }

    /// Nil if the write succeeds.
    @discardableResult private func put(_ name: String, _ condition: KeyOperation.Condition = .none) throws
        -> KeyRefusal?
    {
        let operation: KeyOperation = .put(Array(name.utf8), value: [], flags: 0, condition)
        guard case .refusedKey(let refusal, _) = try apply(.key(operation, fence: nil)) else { return nil }
        return refusal
    }

    private func key(_ name: String) throws -> CatalogKey {
        try #require(try harness.store.read { try CatalogReader($0).key(Array(name.utf8)) })
    }

    /// Every key was created at index 500 and changed at index 900 of the source.
    private func imported(
        _ name: String, _ state: KeyIndexImport.Key.State, lockIndex: UInt64, age: UInt64 = 0
    ) throws -> KeyIndexImport.Key? {
        let key = KeyIndexImport.Key(
            Array(name.utf8), state, created: 500, modified: 900, lockIndex: lockIndex)
        return try #require(key).delayed(changedAgoMilliseconds: age)
    }

    private var lastPart: SnapshotPart {
        let rows: [SnapshotRow] = [
            SnapshotRow(key: Array("saved".utf8), value: [], flags: 0, lockIndex: 1),
            SnapshotRow(CatalogNode(name: "n", address: "10.0.0.1")),
            SessionRestore.row(for: .createSession(holder, CatalogSession(node: "n"))),
        ]
        return SnapshotPart(of: UniqueID(high: 1, low: 2), from: 0, rows, isLast: true)
    }

    @Test("a restore raises the tokens of saved keys, and of keys that only the lost history had")
    func restoreJumps() throws {
        let jump = RevisionJump(toClockAt: 1_800_000_000_000)
        _ = try harness.apply(SessionRestore(nil, jump: jump).command)
        _ = try harness.apply(SessionRestore(lastPart, jump: jump).command)
        for name in ["saved", "unsaved"] {
            #expect(try put(name, .acquired(by: holder)) == nil)
            #expect(try key(name).lockIndex > jump.counter(after: 0))
            #expect(try key(name).modified > jump.revision(after: 0))
        }
    }

    @Test("a restore in the log of release 0.5 raises nothing")
    func earlierVersion() throws {
        _ = try harness.apply(
            Command(space: .catalog, version: 3, payload: CatalogCommand.restore(lastPart).encoded()))
        #expect(try key("saved").lockIndex == 1 && key("saved").modified == 4)
    }

    @Test("a key keeps the source's indexes, and its next change gets a higher one")
    func keepsIndexes() throws {
        try put("plain")
        try put("held", .acquired(by: holder))
        let keys = try [imported("plain", .free, lockIndex: 0), imported("held", .held, lockIndex: 6)]
        _ = try harness.apply(KeyIndexImport(keys.compactMap(\.self)).command)
        let held: CatalogKey = try key("held")
        #expect(held.created == 500 && held.modified == 900 && held.lockIndex == 6 && held.session == holder)
        #expect(try put("plain", .index(899)) == .staleIndex && put("plain", .index(900)) == nil)
        #expect(try put("held", .released(by: holder)) == nil && put("held", .acquired(by: holder)) == nil)
        #expect(try key("held").modified > 900 && key("held").lockIndex == 7)
    }

    @Test("only keys that may have lost a holder within the longest lock-delay are delayed")
    func delaysLocks() throws {
        for name in ["plain", "recent", "old", "orphaned"] { try put(name) }
        let keys = try [
            imported("plain", .free, lockIndex: 0), imported("recent", .free, lockIndex: 2, age: 45_000),
            imported("old", .free, lockIndex: 2, age: 60_000),
            imported("orphaned", .held, lockIndex: 2, age: 60_000),
            imported("deleted", .deleted, lockIndex: 0),
            imported("forgotten", .deleted, lockIndex: 0, age: 60_000),
        ]
        _ = try harness.apply(KeyIndexImport(keys.compactMap(\.self)).command)
        let delay = try harness.store.read { try CatalogReader($0).delay(of: Array("recent".utf8)) }
        #expect(delay?.left == .seconds(15))
        #expect(try key("orphaned").modified > 900 && key("orphaned").lockIndex == 2)
        for name in ["recent", "orphaned", "deleted"] {
            #expect(try put(name, .acquired(by: holder)) == .delayed)
        }
        for name in ["plain", "old", "forgotten"] { #expect(try put(name, .acquired(by: holder)) == nil) }
    }
}
