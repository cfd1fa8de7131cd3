import Testing

@testable import Coordination

@Suite("Revision jumps") struct RevisionJumpTests {
    /// 2027-01-15.
    private static let now: Int64 = 1_800_000_000_000

    /// Applies a jump as a restored cluster does, and returns the ledger after it.
    private func jump(_ store: MemoryStore, _ jump: RevisionJump = .init(toClockAt: now)) throws
        -> SpaceHarness
    {
        try store.write { try JumpRecord.schedule(jump, in: $0) }
        try store.write { transaction in
            var (turn, ledger) = (Turn(in: transaction), try Ledger(from: transaction))
            try ledger.settle(in: &turn)
        }
        return try SpaceHarness(store: store)
    }

    @Test("the history before each jump stays readable, and only the revisions inside are refused")
    func history() throws {
        var space = try SpaceHarness()
        var states: [(revision: Int64, pairs: [String])] = []
        var skipped: [Int64] = []
        for round: Int64 in 0..<3 {
            try space.put("key", "\(round)")
            let (before, pairs): (Int64, [String]) = (space.ledger.revision, try space.list("key"))
            space = try jump(space.store, RevisionJump(toClockAt: Self.now + round))
            states += [(before, pairs), (space.ledger.revision, pairs)]
            skipped += [before + 1, space.ledger.revision - 1]
        }
        for state in states { #expect(try space.list("key", at: state.revision) == state.pairs) }
        for revision in skipped {
            #expect(throws: KeyValueRefusal.compacted) { try space.list("key", at: revision) }
            #expect(throws: KeyValueRefusal.compacted) { try space.read { try $0.hash(at: revision) } }
        }
        #expect(space.ledger.revision - space.ledger.skipped.count(above: -1) == 7)

        try space.apply(KeyValueCommand.compact(revision: skipped[2]))
        try space.removeAllCompacted()
        #expect(throws: KeyValueRefusal.compacted) { try space.list("key", at: states[2].revision) }
        #expect(try space.list("key", at: states[3].revision) == states[3].pairs)
    }

    @Test("a command has the same effect on a member that does not know the skipped revisions")
    func commandsIgnoreSkippedRevisions() throws {
        let space = try jump(MemoryStore())
        var query = RangeQuery(range: keys("key"))
        query.revision = 50
        var transaction = KeyValueTransaction()
        transaction.success = [.range(query)]
        #expect(throws: KeyValueRefusal.compacted) { try space.read { try $0.readOnly(transaction) } }
        transaction.success.append(.put(PutOperation(key: bytes("key"), value: [])))
        try space.apply(KeyValueCommand.transaction(transaction))
        #expect(try space.list("key").count == 1)
    }

    @Test(
        "a jump raises every sequence in use, unless release 0.5 has asked for it", arguments: [true, false])
    func sequences(raises: Bool) throws {
        let tree = try TreeHarness()
        let parents: [String] = (0..<1100).map { "/\($0)" }
        for parent in parents {
            try tree.create(parent)
            try tree.create("\(parent)/id-", isSequential: true)
        }
        var wanted = RevisionJump(toClockAt: Self.now)
        wanted.raisesSequences = raises
        let restored = try TreeHarness(store: try jump(tree.space.store, wanted).store)
        let expected: String = raises ? "0097864832" : "0000000001"
        for parent in parents {
            #expect(try restored.create("\(parent)/id-", isSequential: true) == "\(parent)/id-\(expected)")
        }
    }

    @Test("repeated jumps leave a sequence room, and never make it overflow")
    func sequenceRoom() {
        let jump = RevisionJump(toClockAt: Self.now)
        #expect(RevisionJump(toClockAt: Self.now + 10_000).sequence(after: 5) >= jump.sequence(after: 5) + 9)
        var counter: Int64 = 0
        for round in 1...1000 {
            let next: Int64 = jump.sequence(after: counter)
            #expect(next >= counter && next <= Int32.max)
            if round <= 10 { #expect(next - counter > 60_000_000 && next < 1 << 30) }
            counter = next
        }
        #expect(RevisionJump(toClockAt: .max).sequence(after: 0) < 1 << 30)
        #expect(RevisionJump(toClockAt: 0).sequence(after: 0) > 30_000_000)
        #expect(jump.sequence(after: 1 << 40) == 1 << 40)
    }

    @Test("release 0.5 can read neither a pending jump nor a cutover that it would apply differently")
    func earlierRelease() throws {
        let store = MemoryStore()
        func readAsEarlierRelease() throws {
            let row: [UInt8]? = try store.read { try $0.value(of: MetaKey.jumps.bytes, in: .meta) }
            _ = try JumpRecord(decoding: (row ?? [])[...])
        }
        try store.write { try JumpRecord.schedule(RevisionJump(toClockAt: Self.now), in: $0) }
        #expect(throws: (any Error).self) { try readAsEarlierRelease() }
        _ = try jump(store)
        try readAsEarlierRelease()

        var cutover = MigrationCommand(.finish)
        cutover.jump = RevisionJump(toClockAt: Self.now)
        #expect(cutover.command.version > StagingCommand.currentVersion)
        cutover.jump?.raisesSequences = false
        #expect(MigrationCommand.versions.contains(cutover.command.version))
    }
}
