import Automata
import ChubbyProtocol
import Testing

@testable import Coordination

@Suite("Extreme values in commands and imports") struct ExtremeValueTests {
    private let snapshotID = UniqueID(high: 1, low: 1)

    private func row(_ key: String, _ value: [UInt8] = [], lockIndex: UInt64 = 0) -> SnapshotRow {
        var record = CatalogKey(value: value)
        record.lockIndex = lockIndex
        return SnapshotRow(table: 1, key: bytes(key), value: record.tableValue)
    }

    @Test(
        "a snapshot with the highest LockIndex is refused, and one that is already in the log cannot be locked"
    )
    func lockIndex() throws {
        let rows = [row("lock", lockIndex: .max)]
        #expect(throws: StoreError.self) { try CatalogReader.check(rows) }
        let catalog = try Catalog()
        try catalog.apply(.restore(SnapshotPart(of: snapshotID, from: 0, rows, isLast: true)))
        try catalog.apply(.register(CatalogRegistration(CatalogNode(name: "n", address: ""))))
        #expect(try catalog.put("lock", "", .acquired(by: try catalog.session())) == .lockIndexExhausted)
    }

    @Test("a snapshot with an undecodable row or overflowing row numbers changes nothing")
    func badSnapshots() throws {
        let catalog = try Catalog()
        try catalog.put("kept", "1")
        let rows = [row("a"), SnapshotRow(table: 2, key: [], value: [0xFF])]
        #expect(
            try catalog.apply(.restore(SnapshotPart(of: snapshotID, from: 0, rows, isLast: true)))
                == .unreadableSnapshot)
        #expect(
            try catalog.apply(.restore(SnapshotPart(of: snapshotID, from: .max, rows, isLast: true)))
                == .noSuchPlace)
        #expect(try catalog.names("") == ["kept"])
    }

    @Test("deadlines saturate at the end of the cluster's clock")
    func deadlines() throws {
        let catalog = try Catalog()
        let endless = try catalog.session(delay: .seconds(1), ttl: .max)
        try catalog.put("lock", "", .acquired(by: endless))
        try catalog.apply(.tellTime(from: 0, to: .max - 1, seen: .max))
        #expect(try catalog.key("lock")?.session == endless)
        var registration = CatalogRegistration(CatalogNode(name: "n", address: ""))
        registration.checks = [CatalogCheck(id: "c")]
        (registration.checks[0].span, registration.checks[0].status) = (.max, CatalogCheck.passing)
        try catalog.apply(.register(registration))
        try catalog.apply(.endSession(endless))
        try catalog.apply(.tellTime(from: .max - 1, to: .max - 1, seen: .max))
        #expect(try catalog.read { try $0.delay(of: bytes("lock")) }?.left == .milliseconds(1))
        #expect(try catalog.read { try $0.checks(of: "n") }.map(\.deadline) == [.max])
    }

    @Test(
        "the cell refuses a write to a malformed path", arguments: ["/a\0b", "a\0", "a/b", "//a", "/a/", ""])
    func malformedCellPath(_ path: String) throws {
        let harness = try SpaceHarness()
        let begin = CellCommand.Action.beginEpoch(
            member: 1, master: "", key: CellKey(), rules: CellRules(), leaseMillis: 1)
        try harness.apply(CellCommand(begin, in: 0).command)
        let change = NodeWrite.Change.create(
            isDirectory: false, isEphemeral: false, contents: [], access: nil)
        let write = NodeWrite(path: CellPath(bytes: bytes(path)), instance: 1, change: change)
        let outcome = try harness.apply(CellCommand(.write(write), in: 1).command)
        #expect(
            outcome as? CellOutcome == .refused(CellRefusal(.invalid, "the path is not a valid node name")))
    }

    @Test("a numbered write without a session does not create the session 0")
    func numberedWriteWithoutSession() throws {
        let harness = try SpaceHarness()
        let write = NodeWrite(path: .root, instance: 1, change: .delete, session: 0, number: 1)
        try harness.apply(CellCommand(.write(write), in: 0).command)
        let outcome = try harness.apply(CellCommand(.endSessions([0], haveFailed: false), in: 0).command)
        #expect(outcome as? CellOutcome == .freed([]))
    }

    @Test("an event with a negative index decodes")
    func negativeEventIndex() throws {
        var event = CatalogEvent(name: "e", chance: 1)
        event.happen(as: .min, at: .min)
        #expect(
            try CatalogCommand(decoding: CatalogCommand.fire(event).encoded(), version: 1) == .fire(event))
    }

    @Test("imports refuse numbers that a later command could not increment")
    func imports() throws {
        try MemoryStore().write { transaction in
            var history = HistoryImport()
            let put = Change(.put, [1], of: .keyValue, at: 2, created: 2, version: 1)
            var (late, old) = (put, put)
            (late.revision, old.version) = (.max, .max)
            #expect(throws: CheckpointError.self) { try history.add(late, sub: 0, to: transaction) }
            #expect(throws: CheckpointError.self) { try history.add(old, sub: 0, to: transaction) }
            #expect(throws: CheckpointError.self) { try history.add(put, sub: .max, to: transaction) }
            #expect(throws: CheckpointError.self) {
                try history.add(LeaseID(1), seconds: .max, to: transaction)
            }
            #expect(throws: CheckpointError.self) {
                try history.set(rulesEnabled: true, revision: .max, in: transaction)
            }
            #expect(throws: CheckpointError.self) {
                try history.finish(revision: .max, compactedAt: -1, in: transaction)
            }
            var tree = TreeImport()
            var stat = NodeStat()
            (stat.createTime, stat.modTime) = (.min, .max)
            let node = TreeImport.Node(.persistent, stat, access: AccessEntry.open, data: nil)
            #expect(throws: CheckpointError.self) { try tree.add(node, at: bytes("/a"), to: transaction) }
            #expect(throws: CheckpointError.self) { try tree.finish(revision: .max, in: transaction) }
        }
    }

    @Test("deleting a tree holds no value in the draft and merges with earlier operations")
    func deleteTree() throws {
        let catalog = try Catalog()
        for key in ["a", "t/1", "t/3", "t/5", "u"] { try catalog.put(key, "value") }
        try catalog.read { reader in
            var draft = KeyDraft(reader.reader)
            for key in ["t/0", "t/3", "t/4", "t/9", "v"] { try draft.set(bytes(key), CatalogKey(value: [])) }
            try draft.removeTree(bytes("t/"), within: nil)
            #expect(draft.entries.map { text($0.key) } == ["t/0", "t/1", "t/3", "t/4", "t/5", "t/9", "v"])
            #expect(draft.entries.filter { $0.after != nil }.map { text($0.key) } == ["v"])
            #expect(draft.entries.compactMap { $0.before?.value } == [[], [], []])
        }
    }

    @Test("a restore that needs several drafts records each key once, in order, at one revision")
    func largeRestore() throws {
        let harness = try SpaceHarness()
        let large = [UInt8](repeating: 1, count: 1 << 20)
        try harness.apply(
            CatalogCommand.key(.put(bytes("b0"), value: [], flags: 0, .none), fence: nil).command)
        let rows = [row("c", large), row("b", large), row("a", large), row("b", [2])]
        try harness.apply(
            CatalogCommand.restore(SnapshotPart(of: snapshotID, from: 0, rows, isLast: true)).command)
        #expect(harness.events.map { text(Array($0.key.dropFirst())) } == ["a", "b", "c", "b0"])
        #expect(harness.events.allSatisfy { $0.revision == 3 })
        #expect(try harness.store.read { try CatalogReader($0).key(bytes("b")) }?.value == [2])
    }
}
