import Coordination
import Testing

@testable import LMDBStore
@testable import LayeredStore

/// A removed row stays in memory until the next flush, and every search that comes to it has to step over it.
@Suite("Removing many rows takes linear work") struct RemovedRowTests {
    enum Pattern: CaseIterable {
        case oneKey, tenKeys, lockAndUnlock, ascendingKeys, descendingKeys

        func commands(_ number: Int) -> [KeyValueCommand] {
            let key =
                switch self {
                case .oneKey, .lockAndUnlock: bytes("key")
                case .tenKeys: bytes("key\(number % 10)")
                case .ascendingKeys: bytes("key\(100_000 + number)")
                case .descendingKeys: bytes("key\(200_000 - number)")
                }
            let put = KeyValueCommand.put(PutOperation(key: key, value: []))
            if self == .oneKey || self == .tenKeys { return [put, put] }
            return [put, .delete(DeleteOperation(range: KeyRange(key: key)))]
        }
    }

    private static let count = 2_000
    private let directory = TestDirectory()

    private func apply(_ commands: [Command], to ledger: inout Ledger, in transaction: any OrderedTransaction)
        throws
    {
        var consequences = Consequences()
        for command in commands { _ = try ledger.apply(command, in: transaction, into: &consequences) }
    }

    private func rowsPassed(in store: LayeredStore) throws -> Int {
        try store.write { try #require($0 as? LayeredView).removedRowsPassed }
    }

    @Test("compaction, and writing the same keys again", arguments: Pattern.allCases, [false, true])
    func compaction(pattern: Pattern, isFlushed: Bool) throws {
        let store = try LMDBStore.open(directory.store)
        var ledger = try store.read { try Ledger(Ledger.families, from: $0) }
        let commands =
            (0..<Self.count).flatMap(pattern.commands) + [.compact(revision: Int64(2 * Self.count + 1))]
        try store.write { try apply(commands.map(\.command), to: &ledger, in: $0) }
        if isFlushed { try store.synchronize() }
        let before = try rowsPassed(in: store)
        var removed = 0
        while try store.write({ try ledger.removeCompacted(limit: 32, in: $0, removed: &removed) }) {}
        #expect(removed == 2 * Self.count - (pattern == .tenKeys ? 10 : 1))
        #expect(try rowsPassed(in: store) - before <= 3 * removed)

        let compacted = try rowsPassed(in: store)
        try store.write { transaction in
            for number in 0..<Self.count {
                let command = pattern.commands(number)[0]
                guard case .put(let put) = command else { continue }
                _ = try KeyValueReader(transaction).range(RangeQuery(range: KeyRange(key: put.key)))
                try apply([command.command], to: &ledger, in: transaction)
            }
        }
        let passedByWrites = try rowsPassed(in: store) - compacted
        // The counts of keys take a few walks. Quadratic work would be a thousand steps for each row.
        #expect(passedByWrites <= 10 * removed)
    }

    @Test("a step of compaction passes removed rows in proportion to its limit", arguments: [false, true])
    func boundedStep(isFlushed: Bool) throws {
        let (keys, rounds) = (100, 20)
        let store = try LMDBStore.open(directory.store)
        var ledger = try store.read { try Ledger(Ledger.families, from: $0) }
        let commands: [KeyValueCommand] =
            (0..<keys * rounds).map { .put(PutOperation(key: bytes("key\($0 % keys)"), value: [])) }
            + [.compact(revision: Int64(keys * rounds + 1))]
        try store.write { try apply(commands.map(\.command), to: &ledger, in: $0) }
        if isFlushed { try store.synchronize() }
        var (removed, mostPassed, isLeft) = (0, 0, true)
        while isLeft {
            let before = try rowsPassed(in: store)
            isLeft = try store.write { try ledger.removeCompacted(limit: 8, in: $0, removed: &removed) }
            mostPassed = max(mostPassed, try rowsPassed(in: store) - before)
        }
        #expect(removed == keys * (rounds - 1))
        #expect(mostPassed <= 8 * 32 + 4 * rounds)
    }

    @Test("reading and deleting a range just before compacted keys", arguments: [false, true])
    func neighboringRange(hasKey: Bool) throws {
        let store = try LMDBStore.open(directory.store)
        var ledger = try store.read { try Ledger(Ledger.families, from: $0) }
        let commands =
            (0..<Self.count).flatMap(Pattern.ascendingKeys.commands)
            + [.put(PutOperation(key: bytes(hasKey ? "jobs/1" : "a"), value: []))]
            + [.compact(revision: Int64(2 * Self.count + 2))]
        try store.write { try apply(commands.map(\.command), to: &ledger, in: $0) }
        var removed = 0
        while try store.write({ try ledger.removeCompacted(limit: 32, in: $0, removed: &removed) }) {}
        let before = try rowsPassed(in: store)
        let jobs = KeyRange(key: bytes("jobs/"), end: bytes("jobs0"))
        try store.write { transaction in
            #expect(try KeyValueReader(transaction).range(RangeQuery(range: jobs)).count == (hasKey ? 1 : 0))
            try apply(
                [KeyValueCommand.delete(DeleteOperation(range: jobs)).command], to: &ledger, in: transaction)
        }
        #expect(try rowsPassed(in: store) - before <= 10)
    }

    @Test("revoking leases", arguments: [false, true])
    func leases(isDescending: Bool) throws {
        let store = try LMDBStore.open(directory.store)
        var ledger = try store.read { try Ledger(Ledger.families, from: $0) }
        let ids = (1...Int64(Self.count)).map { isDescending ? 10_000 - $0 : $0 }
        try store.write { transaction in
            for id in ids {
                var put = PutOperation(key: bytes("key\(id)"), value: [])
                put.lease = id
                let grant = LedgerCommand.grantLease(LeaseID(id), seconds: 60)
                try apply([grant.command, KeyValueCommand.put(put).command], to: &ledger, in: transaction)
            }
            try apply(
                ids.map { LedgerCommand.revokeLease(LeaseID($0)).command }, to: &ledger, in: transaction)
        }
        #expect(ledger.revision == 2 * Self.count + 1)
        #expect(try rowsPassed(in: store) <= 3 * Self.count)
    }
}
