import Glibc
import Testing

@testable import Coordination

/// Sends generated commands with boundary values through encoding, decoding and `apply`.
///
/// `SYNOD_GENERATED_COMMANDS` sets the number of commands per state machine, and `SYNOD_GENERATED_SEED` the
/// first seed. Each seed starts from an empty store. With `SYNOD_GENERATED_TRACE=1` the test prints each seed
/// before it runs, which identifies the seed of a trap.
@Suite("Generated commands") struct GeneratedCommandTests {
    enum StateMachine: CaseIterable { case keyValues, leases, users, zooKeeper, consul, chubby }

    private static let commandsPerSeed: UInt64 = 250
    /// A few of the generated values exceed this limit together.
    private static let responseLimitBytes: Int = 16 << 10

    private static func setting(_ name: String) -> UInt64? {
        getenv(name).flatMap { UInt64(String(cString: $0)) }
    }

    @Test(
        "no command traps or throws, and the answering member agrees with a follower",
        arguments: StateMachine.allCases)
    func boundaries(of machine: StateMachine) throws {
        let count = Self.setting("SYNOD_GENERATED_COMMANDS") ?? 2000
        let firstSeed = Self.setting("SYNOD_GENERATED_SEED") ?? 1
        var (applied, changing, oversized): (UInt64, UInt64, UInt64) = (0, 0, 0)
        for seed in firstSeed... {
            guard applied < count else { break }
            if Self.setting("SYNOD_GENERATED_TRACE") == 1 {
                print("\(machine): seed \(seed)")
                fflush(nil)
            }
            var values = BoundaryValues(seed: seed)
            let pair = try LedgerPair(limitBytes: Self.responseLimitBytes)
            do {
                for _ in 0..<Self.commandsPerSeed {
                    let command = try pair.answering.store.read {
                        try Self.next(machine, from: &values, in: $0)
                    }
                    let outcome = try pair.apply(command)
                    applied += 1
                    if Self.hasEffect(outcome, pair.consequences, on: machine) { changing += 1 }
                    if case .responseTooLarge? = outcome as? KeyValueOutcome { oversized += 1 }
                    if case .responseTooLarge? = outcome as? CatalogOutcome { oversized += 1 }
                }
                try pair.requireEqualStores()
            } catch {
                Issue.record("\(machine), seed \(seed), command \(applied % Self.commandsPerSeed): \(error)")
                return
            }
        }
        print("\(machine): \(applied) commands, \(changing) with an effect, \(oversized) oversized responses")
        guard count >= 2000 else { return }
        #expect(changing * 20 >= applied, "the generator must produce commands that succeed")
        if machine == .keyValues || machine == .consul { #expect(oversized > 0) }
    }

    private static func hasEffect(
        _ outcome: any SpaceOutcome, _ consequences: Consequences, on machine: StateMachine
    ) -> Bool {
        switch machine {
        case .users: if case .done? = outcome as? UserOutcome { true } else { false }
        case .leases: !consequences.leases.isEmpty
        default: !consequences.changes.isEmpty
        }
    }

    static func next(
        _ machine: StateMachine, from values: inout BoundaryValues, in reader: any OrderedReader
    ) throws -> Command {
        let revision = try LedgerReader(reader).revision()
        switch machine {
        case .keyValues:
            if values.chance(5) { return try logged(values.ledgerCommand(), &values) }
            return try logged(values.keyValueCommand(at: revision), &values)
        case .leases:
            if values.chance(30) { return try logged(values.keyValueCommand(at: revision), &values) }
            if values.chance(90) { return try logged(values.ledgerCommand(), &values) }
            let leases = values.list(upTo: 3) {
                LeaseID($0.identifier(), of: SpaceID(rawValue: UInt8($0.below(7))))
            }
            return try logged(FamilyLeaseExpiry(leases: leases), &values)
        case .users:
            let command: Command =
                switch values.below(10) {
                case 0: try logged(values.ledgerCommand(), &values)
                case 1, 2: try logged(values.keyValueCommand(at: revision), &values)
                default: try logged(values.userCommand(), &values)
                }
            guard values.chance(90) else { return command }
            let user = ActingUser(name: values.userName(), rulesRevision: values.signed(mostly: .max))
            return ActingCommand(command, by: user).encoded
        case .zooKeeper:
            // The mirror writes etcd keys, which etcd's clients may change too.
            if values.chance(3) { return try logged(values.keyValueCommand(at: revision), &values) }
            if values.chance(97) { return try logged(try values.treeCommand(in: reader), &values) }
            let (session, attachment) = try values.treeSession(in: reader)
            return try logged(FamilyLeaseExpiry(leases: [session.lease(over: attachment)]), &values)
        case .consul: return try logged(try values.catalogCommand(in: reader), &values)
        case .chubby: return try logged(try values.cellCommand(in: reader), &values)
        }
    }

    /// Checks that the command survives encoding. Sometimes returns a mutated encoding that still decodes.
    private static func logged<Kind: SpaceCommand>(_ command: Kind, _ values: inout BoundaryValues) throws
        -> Command
    {
        var logged = command.command
        try #require(try Kind(decoding: logged.payload, version: logged.version) == command)
        guard values.chance(25) else { return logged }
        let payload = values.mutated(logged.payload)
        if (try? Kind(decoding: payload, version: logged.version)) != nil { logged.payload = payload }
        return logged
    }
}
