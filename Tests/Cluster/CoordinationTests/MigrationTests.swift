import Testing

@testable import Coordination

@Suite("The ledger in a migration") struct MigrationTests {
    @discardableResult
    private func apply(_ command: MigrationCommand, to harness: SpaceHarness) throws -> MigrationOutcome {
        try #require(try harness.apply(command.command) as? MigrationOutcome)
    }

    private func follower() throws -> SpaceHarness {
        let harness = try SpaceHarness()
        var start = MigrationCommand(.start)
        start.record.phase = .following
        try #require(try apply(start, to: harness) == .done(0))
        return harness
    }

    private func copy(_ items: [MigrationItem], to harness: SpaceHarness) throws {
        var command = MigrationCommand(.apply)
        command.bytes = MigrationBatch(items).encoded
        try #require(try apply(command, to: harness) == .done(0))
    }

    private func digests(_ harness: SpaceHarness) throws -> [String] {
        try harness.store.read { try StandbySlot.digests(of: $0).map(\.hash) }
    }

    @Test(
        "a standby that applies the primary's log has its data, also where alarms refused commands",
        arguments: GeneratedCommandTests.StateMachine.allCases)
    func standby(of machine: GeneratedCommandTests.StateMachine) throws {
        for seed: UInt64 in 1...3 {
            let (primary, standby) = (try SpaceHarness(), try follower())
            var attach = MigrationCommand(.attach)
            attach.slot.limitBytes = .max
            try apply(attach, to: primary)
            var values = BoundaryValues(seed: seed)
            for number in 0..<200 {
                if number % 50 >= 40, number % 5 == 0 {
                    let alarm = Alarm(member: 1, kind: number < 100 ? .noSpace : .corrupt)
                    try primary.apply(LedgerCommand.setAlarm(alarm, raised: number % 50 == 40))
                }
                try primary.apply(
                    try primary.store.read { try GeneratedCommandTests.next(machine, from: &values, in: $0) })
            }
            let items = try primary.store.read {
                try #require(try StandbySlot.read(from: $0)).entries(after: 0, byteLimit: .max, in: $0)
            }
            try copy(items, to: standby)
            #expect(try digests(standby) == digests(primary), "seed \(seed)")
            #expect(standby.ledger.revision == primary.ledger.revision && standby.ledger.alarms.isEmpty)
        }
    }

    @Test("copied events give the history of their source", arguments: 1...5 as ClosedRange<UInt64>)
    func events(seed: UInt64) throws {
        let (source, target) = (try SpaceHarness(), try follower())
        var commands = RandomCommands(seed: seed)
        for _ in 0..<300 {
            try source.apply(
                commands.command(
                    revision: source.ledger.revision, compactRevision: source.ledger.compactRevision))
            var events = KeyValueCopy()
            for event in source.events { try events.add(event) }
            // A repeated batch changes nothing.
            try copy([events.item, events.item], to: target)
        }
        #expect(target.allEvents == source.allEvents && !source.allEvents.isEmpty)
        #expect(try target.list("a", "z") == source.list("a", "z"))
        for lease in try source.read({ try $0.leases() }) {
            #expect(
                try target.read { try $0.keys(of: lease.id) } == source.read { try $0.keys(of: lease.id) })
        }
    }

    @Test("a staged batch takes effect with its last part, and only under the latest claim")
    func staging() throws {
        let target = try follower()
        var events = KeyValueCopy()
        try events.add(Change(.put, bytes("a"), bytes("1"), of: .keyValue, at: 70, created: 5, version: 3))
        let batch = MigrationBatch([events.item], position: 70).encoded
        var (first, last) = (MigrationCommand(.stage), MigrationCommand(.apply, number: 1))
        (first.bytes, last.bytes) = (Array(batch.prefix(5)), Array(batch.dropFirst(5)))
        #expect(try apply(last, to: target) == .refused("a part of the batch is missing"))
        try apply(first, to: target)
        #expect(target.ledger.revision == 1)

        var claim = MigrationCommand(.claim)
        claim.record.follower = 9
        try apply(claim, to: target)
        #expect(try apply(last, to: target) == .refused("another follower has taken over"))
        last.record.follower = 9
        try apply(last, to: target)
        #expect(try target.list("a") == ["a=1@70"])
    }

    @Test("a following cluster refuses writes and expiries, also after a restart, but not a restored one")
    func readOnly() throws {
        let target = try SpaceHarness(store: try follower().store)
        #expect(try target.put("a") == .refused(.ledger(.readOnly), revision: 1))
        #expect(
            try target.apply(LedgerCommand.expireLeases([LeaseID(1)])) == .refused(.readOnly, revision: 1))
        #expect(
            try target.apply(LedgerCommand.setAlarm(Alarm(member: 1, kind: .noSpace), raised: true))
                == .done(revision: 1))

        try target.store.write { try NewBeginning.begin(in: $0) }
        #expect(try SpaceHarness(store: target.store).put("a") == .put(previous: nil, revision: 2))
    }

    @Test("znodes are copied in any order, and count as if they had been created here")
    func znodes() throws {
        let (target, session) = (try follower(), SessionID(1 << 56 | 7))
        func node(owner: SessionID? = nil, children: Int64 = 0) -> TreeImport.Node {
            var stat = NodeStat()
            (stat.createRevision, stat.modRevision, stat.owner, stat.childCount) = (
                1 << 32, 1 << 32, owner, children
            )
            var node = TreeImport.Node(
                owner == nil ? .persistent : .ephemeral, stat, access: AccessEntry.open, data: [1, 2])
            node.createdChildren = 5 * children
            return node
        }
        var tree = TreeCopy()
        try tree.set(node(owner: session), at: bytes("/a/lock"))
        try tree.set(node(owner: session), at: bytes("/a/gone"))
        try tree.set(node(children: 1), at: bytes("/a"))
        tree.set(session, milliseconds: 4000, password: [1])
        try tree.set(nil, at: bytes("/a/gone"))
        try copy([tree.item, tree.item], to: target)
        var end = TreeCopy()
        try end.finish(zxid: 1 << 32 + 9)
        try copy([end.item], to: target)

        #expect(target.ledger.revision == 1 << 32 + 9)
        try target.store.read { (reader: any OrderedReader) throws in
            let stored = TreeReader(reader)
            #expect(try stored.ephemerals(of: session) == [bytes("/a/lock")])
            #expect(try stored.totals() == (6, 1, 4))
            #expect(try LedgerReader(reader).allLeases().map(\.id) == [session.lease(over: 1)])
            #expect(try TreeCopy.holds(node(children: 1), at: bytes("/a"), in: reader))
            #expect(try !TreeCopy.holds(node(children: 2), at: bytes("/a"), in: reader))
        }
    }
}
