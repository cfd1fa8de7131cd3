import Coordination
import Testing

@Suite("Users and what they may do") struct UserSpaceTests {
    private let harness: SpaceHarness
    private let root = ActingUser(name: bytes("root"), rulesRevision: .max)

    /// Ann may write below `a/` and read `a/1`.
    init() throws {
        harness = try SpaceHarness()
        for command: UserCommand in [
            .addUser(bytes("root"), passwordHash: bytes("#")), .grantRole(bytes("root"), to: bytes("root")),
            .addUser(bytes("ann"), passwordHash: nil), .addRole(bytes("writer")),
            .grantPermission(KeyPermission(.write, keys("a/", "a0")), to: bytes("writer")),
            .grantPermission(KeyPermission(.read, keys("a/1")), to: bytes("writer")),
            .grantRole(bytes("writer"), to: bytes("ann")),
        ] { #expect(try apply(command) == .done(revision: 1)) }
    }

    private func apply(_ command: UserCommand, by user: ActingUser? = nil) throws -> UserOutcome {
        let command = user.map { ActingCommand(command.command, by: $0).encoded } ?? command.command
        return try #require(try harness.apply(command) as? UserOutcome)
    }

    private func rules() throws -> AccessRules { try harness.store.read { try UserReader($0).rules() } }

    private func enable() throws -> ActingUser {
        #expect(try apply(.enable(tokenKey: [7])) == .done(revision: harness.ledger.revision))
        return ActingUser(name: bytes("ann"), rulesRevision: try rules().revision)
    }

    /// What the ledger says against a command; nil where it is carried out.
    private func refusal(_ command: some SpaceCommand, by user: ActingUser?) throws -> LedgerRefusal? {
        let command = user.map { ActingCommand(command.command, by: $0).encoded } ?? command.command
        switch try harness.apply(command) {
        case KeyValueOutcome.refused(.ledger(let refusal), _): return refusal
        case LedgerOutcome.refused(let refusal, _): return refusal
        case UserOutcome.refused(.ledger(let refusal), _): return refusal
        default: return nil
        }
    }

    private func put(_ key: String, lease: Int64 = 0, previous: Bool = false) -> KeyValueCommand {
        var put = PutOperation(key: bytes(key), value: [])
        put.lease = lease
        put.previousKeyValue = previous
        return .put(put)
    }

    @Test("until the rules are enabled nobody is bound, and then everybody who is a client")
    func binding() throws {
        #expect(try refusal(put("b"), by: nil) == nil)
        let ann = try enable()
        #expect(try refusal(put("b"), by: nil) == .userMissing)
        #expect(try refusal(LedgerCommand.grantLease(LeaseID(9), seconds: 5), by: nil) == .userMissing)
        #expect(try refusal(UserCommand.disable, by: nil) == .userMissing)
        #expect(try refusal(UserCommand.disable, by: ann) == .permissionDenied)
        // Members ask for these by themselves.
        #expect(try refusal(KeyValueCommand.compact(revision: 1), by: nil) == nil)
        #expect(try refusal(LedgerCommand.expireLeases([LeaseID(9)]), by: nil) == nil)
        let alarm = Alarm(member: 1, kind: .noSpace)
        #expect(try refusal(LedgerCommand.setAlarm(alarm, raised: false), by: nil) == nil)
        #expect(try apply(.disable, by: root) == .done(revision: 2))
        #expect(try refusal(put("b"), by: nil) == nil)
    }

    @Test("each part of a command is held against what its user may do, whichever branch is taken")
    func parts() throws {
        let ann = try enable()
        #expect(try refusal(put("a/1"), by: ann) == nil && refusal(put("b"), by: ann) == .permissionDenied)
        #expect(try refusal(put("a/1", previous: true), by: ann) == nil)
        #expect(try refusal(put("a/2", previous: true), by: ann) == .permissionDenied)
        #expect(try refusal(KeyValueCommand.delete(.init(range: keys("a/", "a0"))), by: ann) == nil)
        #expect(
            try refusal(KeyValueCommand.delete(.init(range: keys("a", "a0"))), by: ann) == .permissionDenied)
        #expect(try refusal(KeyValueCommand.compact(revision: 1), by: ann) == .permissionDenied)

        var inner = KeyValueTransaction()
        inner.failure = [.range(RangeQuery(range: keys("a/2")))]
        var outer = KeyValueTransaction()
        #expect(try refusal(KeyValueCommand.transaction(outer), by: ann) == nil)
        outer.success = [.transaction(inner)]
        #expect(try refusal(KeyValueCommand.transaction(outer), by: ann) == .permissionDenied)
        outer.success = []
        outer.compares = [Compare(range: keys("a/2"), relation: .equal, operand: .version(0))]
        #expect(try refusal(KeyValueCommand.transaction(outer), by: ann) == .permissionDenied)
    }

    @Test("a lease is ended, and given to another key, only by who may write all of its keys")
    func leases() throws {
        let ann = try enable()
        #expect(try refusal(LedgerCommand.grantLease(LeaseID(5), seconds: 60), by: ann) == nil)
        #expect(try refusal(put("a/1", lease: 5), by: ann) == nil)
        #expect(try refusal(put("secret", lease: 5), by: root) == nil)
        #expect(try refusal(put("a/2", lease: 5), by: ann) == .permissionDenied)
        #expect(try refusal(LedgerCommand.revokeLease(LeaseID(5)), by: ann) == .permissionDenied)
        #expect(try refusal(LedgerCommand.revokeLease(LeaseID(5)), by: root) == nil)
        #expect(try harness.list("a", "z").isEmpty)
    }

    @Test("who was recognised by earlier rules has to be recognised again")
    func earlierRules() throws {
        let ann = try enable()
        #expect(
            try apply(.revokePermission(keys("a/", "a0"), from: bytes("writer")), by: root)
                == .done(revision: 1))
        #expect(try refusal(put("a/1"), by: ann) == .rulesChanged)
        let again = ActingUser(name: ann.name, rulesRevision: try rules().revision)
        #expect(try refusal(put("a/1"), by: again) == .permissionDenied)
    }

    @Test("the rules are in the store: a ledger that begins anew judges by them")
    func restart() throws {
        _ = try enable()
        let again = try SpaceHarness(store: harness.store)
        #expect(try again.apply(put("b")) == .refused(.ledger(.userMissing), revision: 1))
    }

    @Test("with the rules enabled nobody can take away who may change them")
    func rootStays() throws {
        #expect(try apply(.revokeRole(bytes("root"), from: bytes("root"))) == .done(revision: 1))
        #expect(try apply(.enable(tokenKey: [1])) == .refused(.rootWithoutRole, revision: 1))
        #expect(try apply(.grantRole(bytes("root"), to: bytes("root"))) == .done(revision: 1))
        _ = try enable()
        for command: UserCommand in [
            .deleteUser(bytes("root")), .revokeRole(bytes("root"), from: bytes("root")),
            .deleteRole(bytes("root")),
        ] { #expect(try apply(command, by: root) == .refused(.rootNeeded, revision: 1)) }
    }

    @Test("every command is read as it was written, and nothing else is taken for one")
    func wire() throws {
        let name = bytes("ann")
        let commands: [UserCommand] = [
            .enable(tokenKey: [1, 2]), .disable, .addUser(name, passwordHash: nil),
            .addUser(name, passwordHash: []), .deleteUser(name), .setPassword(name, hash: [3]),
            .grantRole(name, to: name), .revokeRole(name, from: []), .addRole(name), .deleteRole(name),
            .grantPermission(KeyPermission(.readWrite, keys("a", "")), to: name),
            .revokePermission(keys("a"), from: name),
        ]
        for command in commands {
            #expect(try UserCommand(decoding: command.encoded(), version: 1) == command)
            var draw = SeededNumbers(seed: 3)
            for _ in 0..<200 {
                var broken = ActingCommand(command.command, by: root).encoded
                broken.payload[draw.below(broken.payload.count)] = UInt8(draw.below(256))
                broken.payload.removeLast(draw.below(3))
                // It is carried out, refused, or the process stops rather than guess.
                _ = try? harness.apply(broken)
            }
        }
    }
}
