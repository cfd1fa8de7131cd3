import Automata
import Member
import Paxos
import Testing

@testable import Coordination

@Suite("Response budget") struct ResponseBudgetTests {
    private static let value: [UInt8] = [UInt8](repeating: 7, count: 1000)
    /// The cost of one result with a key of two bytes.
    private static let resultBytes: Int = 2 + 1000 + ResponseBudget.overheadBytesPerResult

    private func filledPair(fitting results: Int) throws -> LedgerPair {
        let pair = try LedgerPair(limitBytes: results * Self.resultBytes)
        for key in ["k1", "k2", "k3"] {
            try pair.apply(KeyValueCommand.put(PutOperation(key: bytes(key), value: Self.value)).command)
            try pair.apply(
                CatalogCommand.key(.put(bytes(key), value: Self.value, flags: 0, .none), fence: nil).command)
        }
        return pair
    }

    private func transaction(ranges: Int, writes: Bool) -> KeyValueTransaction {
        var transaction = KeyValueTransaction()
        transaction.success = Array(repeating: .range(RangeQuery(range: keys("k", "l"))), count: ranges)
        if writes { transaction.success.append(.put(PutOperation(key: bytes("x"), value: []))) }
        return transaction
    }

    @Test("an etcd response that fits exactly is complete, and a larger one leaves the writes applied")
    func etcdTransaction() throws {
        let pair = try filledPair(fitting: 6)
        let fitting = try pair.apply(
            KeyValueCommand.transaction(transaction(ranges: 2, writes: true)).command)
        #expect(LedgerPair.readResultBytes(in: fitting) == pair.limitBytes)
        let oversized = try pair.apply(
            KeyValueCommand.transaction(transaction(ranges: 3, writes: true)).command)
        let applied = KeyValueOutcome.transaction(.init(succeeded: true, answers: []), revision: 9)
        #expect(oversized as? KeyValueOutcome == .responseTooLarge(applied))
        #expect(oversized.operation == "transactions_total")
        #expect(pair.consequences.changes.map(\.key) == [bytes("x")])
        try pair.requireEqualStores()
    }

    @Test("a deletion whose previous values do not fit still deletes every key")
    func previousValues() throws {
        var delete = DeleteOperation(range: keys("k", "l"))
        delete.previousKeyValue = true
        let outcome = try filledPair(fitting: 2).apply(KeyValueCommand.delete(delete).command)
        #expect(
            outcome as? KeyValueOutcome == .responseTooLarge(.deleted(count: 3, previous: [], revision: 8)))
    }

    @Test("a Consul transaction whose results do not fit is applied, and a failed one reports its failure")
    func consulTransaction() throws {
        let pair = try filledPair(fitting: 5)
        let reads = [TransactionOperation](repeating: .key(.getTree(bytes("k"))), count: 2)
        let outcome = try pair.apply(
            CatalogCommand.transaction(reads + [.key(.deleteTree(bytes("k1")))]).command)
        #expect(outcome as? CatalogOutcome == .responseTooLarge)
        #expect(pair.consequences.changes.count == 1)
        let failing = reads + reads + [.key(.get(bytes("k1"), orEmpty: false))]
        #expect(
            try pair.apply(CatalogCommand.transaction(failing).command) as? CatalogOutcome
                == .failedTransaction([.init(operation: 4, refusal: .key(.absent))]))
    }

    @Test("read-only transactions have the same limit")
    func readOnly() throws {
        let budget = ResponseBudget(limitBytes: 6 * Self.resultBytes)
        try filledPair(fitting: 1).answering.store.read { view throws in
            let reader = KeyValueReader(view)
            #expect(
                try reader.readOnly(transaction(ranges: 2, writes: false), budget: budget).answers.count == 2)
            let oversized = transaction(ranges: 3, writes: false)
            #expect(throws: KeyValueRefusal.responseTooLarge) {
                try reader.readOnly(oversized, budget: budget)
            }
            #expect(throws: KeyValueRefusal.responseTooLarge) { try reader.plan(oversized, budget: budget) }
            let reads = [TransactionOperation](repeating: .key(.getTree([])), count: 3)
            #expect(try CatalogReader(view).outcome(of: reads, budget: budget) == .responseTooLarge)
        }
    }

    private func batch(
        of commands: [(id: ProposalID, command: Command)], awaiting awaited: AwaitedProposals,
        on store: MemoryStore
    ) throws -> AppliedBatch {
        var applier = try store.read { try Applier(from: $0) }
        applier.awaited = awaited
        applier.enqueue(
            first: applier.applied.next, commands.map { .payload($0.id, EntryPayload.encode($0.command)) })
        return try store.write { try applier.batch(in: $0) }
    }

    @Test("the applier builds read results only for the pending proposals of its own process")
    func awaitedProposals() throws {
        let command = KeyValueCommand.transaction(transaction(ranges: 1, writes: true)).command
        let commands = [(1, 9), (1, 10), (2, 10), (1, 11)].map {
            (id: ProposalID(process: ProcessID($0), number: $1), command: command)
        }
        let store = try filledPair(fitting: 1).answering.store
        let results = try batch(of: commands, awaiting: .numbers(10..<11, of: ProcessID(1)), on: store)
            .results
        #expect(
            results.map { LedgerPair.readResultBytes(in: $0.outcome) } == [0, 3 * Self.resultBytes, 0, 0])
    }

    @Test("a batch ends early when small commands have large responses or record large changes")
    func batchSize() throws {
        let harness = try SpaceHarness()
        try harness.apply(
            KeyValueCommand.put(PutOperation(key: bytes("k"), value: .init(repeating: 1, count: 1 << 20))))
        var put = PutOperation(key: bytes("k"), value: [])
        put.ignoreValue = true
        let expectations: [(command: KeyValueCommand, entries: Int)] = [
            (.transaction(transaction(ranges: 1, writes: true)), 8), (.put(put), 32),
        ]
        for (command, entries) in expectations {
            let commands = (0..<100).map {
                (id: ProposalID(process: ProcessID(1), number: $0), command: command.command)
            }
            #expect(try batch(of: commands, awaiting: .all, on: harness.store).entries == entries)
        }
    }
}
