import Testing

@testable import Coordination

@Suite("The ledger at a cutover") struct CutoverTests {
    private let harness: SpaceHarness

    init() throws { harness = try SpaceHarness() }

    private var record: MigrationRecord {
        get throws { try #require(try harness.store.read(MigrationRecord.read)) }
    }

    @discardableResult
    private func apply(
        _ action: MigrationCommand.Action, _ change: (inout MigrationCommand) -> Void = { _ in }
    )
        throws -> MigrationOutcome
    {
        var command = MigrationCommand(action)
        change(&command)
        return try #require(try harness.apply(command.command) as? MigrationOutcome)
    }

    @discardableResult
    private func start(into space: SpaceID?) throws -> MigrationOutcome {
        try apply(.start) { ($0.record.phase, $0.record.importedSpace) = (.following, space) }
    }

    private func finishEtcd(holding leases: Set<LeaseID>) throws {
        try start(into: nil)
        try apply(.request) { $0.record.request.isForced = true }
        var batch = MigrationBatch([], position: 1)
        (batch.sourceClusterID, batch.hold) = (77, LeaseHold(leases))
        let outcome = try apply(.finish) {
            ($0.bytes, $0.sourceTerm, $0.record.awaitsSourceEnd, $0.record.result.request) = (
                batch.encoded, 9, true, 1
            )
        }
        try #require(outcome == .done(1))
    }

    private func putConsulKey() throws -> CatalogOutcome {
        let command = CatalogCommand.key(.put(bytes("k"), value: [], flags: 0, .none), fence: nil).command
        return try #require(try harness.apply(command) as? CatalogOutcome)
    }

    private var hasConsulKey: Bool {
        get throws { try harness.store.read { try CatalogReader($0).key(bytes("k")) != nil } }
    }

    @Test("leases are held and the term continues, also after a restart, until the source is retired")
    func hold() throws {
        try finishEtcd(holding: [LeaseID(-5), LeaseID(7)])
        let restarted = try harness.store.read { try Ledger(from: $0) }
        #expect(
            restarted.termBase == 9
                && (-9...9).filter { restarted.migration.heldLeases.contains(LeaseID($0)) } == [-5, 7])
        #expect(try start(into: .catalog) != .done(0))
        try apply(.retire)
        #expect(!harness.ledger.migration.holds(LeaseID(7)) && !harness.ledger.migration.needsFollower)
    }

    @Test("a later source makes only its own API read-only, and an abort restores the earlier record")
    func merge() throws {
        try finishEtcd(holding: [])
        #expect(try start(into: .catalog) == .done(0))
        _ = try putConsulKey()
        try harness.put("etcd")
        #expect(try !hasConsulKey && harness.list("etcd").count == 1)
        #expect(harness.ledger.migration.sourceClusterID == 77)
        try apply(.abort)
        #expect(try record.phase == .finished && harness.ledger.migration.sourceClusterID == 77)
        _ = try putConsulKey()
        #expect(try hasConsulKey && start(into: .catalog) != .done(0))
    }

    @Test("late users of the source do not replace a change of the target's own")
    func users() throws {
        try finishEtcd(holding: [])
        func carry(_ role: String) throws -> MigrationOutcome {
            var users = UserCopy()
            users.roles = [(bytes(role), [])]
            var batch = MigrationBatch([try users.item(tokenKey: [1])])
            batch.accessVersion = role
            return try apply(.apply) { $0.bytes = batch.encoded }
        }
        #expect(try carry("first") == .done(1) && carry("second") == .done(1))
        try harness.apply(UserCommand.addRole(bytes("own")).command)
        #expect(try carry("third") != .done(1))
        #expect(try harness.store.read { try UserReader($0).roleNames() }.map(text) == ["own", "second"])
    }

    @Test("only commands that release 0.4 cannot apply have the later version")
    func versions() {
        #expect(
            MigrationCommand(.finish).command.version == 4 && MigrationCommand(.start).command.version == 4)
        var (start, finish) = (MigrationCommand(.start), MigrationCommand(.finish))
        (start.record.importedSpace, finish.sourceTerm) = (.tree, 1)
        for command in [start, finish, MigrationCommand(.describe), MigrationCommand(.dropBacklog)] {
            #expect(command.command.version == 5)
        }
    }
}
