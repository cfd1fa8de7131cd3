import Coordination
import Testing

@Suite("A command with preconditions") struct PreconditionTests {
    private let harness: SpaceHarness
    private let write = CatalogCommand.key(.put([97], value: [1], flags: 0, .none), fence: nil).command

    init() throws { harness = try SpaceHarness() }

    private func setPolicy(_ name: String, to text: String?) throws {
        let change: DocumentChange =
            text.map { .put(CatalogDocument(.policy, name, text: $0), index: nil) }
            ?? .remove(.policy, name, index: nil)
        try harness.apply(CatalogCommand.changeDocuments([change]).command)
    }

    private func record(_ body: (CatalogReader) throws -> Void) throws -> ReadSet {
        let reads = ReadSet()
        try harness.store.read { try body(CatalogReader($0).recording(to: reads)) }
        return reads
    }

    private func refusal(of command: Command) throws -> LedgerRefusal? {
        let before: Int64 = harness.ledger.revision
        let outcome: any SpaceOutcome = try harness.apply(command)
        let refusal: LedgerRefusal? =
            switch outcome {
            case .refused(let refusal, _) as CatalogOutcome: refusal
            case .refused(.ledger(let refusal), _) as KeyValueOutcome: refusal
            default: nil
            }
        #expect(harness.ledger.revision == before + (refusal == nil ? 1 : 0))
        return refusal
    }

    @Test(
        "is refused if a row that was read has been created, changed or deleted",
        arguments: [(nil, "new"), ("old", "new"), ("old", nil)] as [(String?, String?)])
    func changedRow(before: String?, after: String?) throws {
        let common = String(repeating: "x", count: 100)
        try setPolicy("read", to: before.map { common + $0 })
        let reads: ReadSet = try record { _ = try $0.document(.policy, "read") }
        try setPolicy("read", to: after.map { common + $0 })
        #expect(try refusal(of: write.requiring(reads.preconditions)) == .preconditionFailed)
    }

    @Test("is executed although other rows and the indexes have changed")
    func otherRows() throws {
        try setPolicy("read", to: "a")
        let reads: ReadSet = try record {
            for _ in 0..<2 { _ = try ($0.document(.policy, "read"), $0.documentsIndex(), $0.keysIndex()) }
        }
        #expect(reads.preconditions.count == 1 && !reads.hasScanned)
        try setPolicy("other", to: "b")
        #expect(try refusal(of: write.requiring(reads.preconditions)) == nil)
    }

    @Test("cannot cover a scan")
    func scan() throws {
        #expect(try record { _ = try $0.documents(.policy) }.hasScanned)
    }

    @Test("counts for the API of the command inside")
    func classification() throws {
        let entry = EntryPayload.encode(write.requiring([.responseFits]))
        #expect(try Ledger.account(of: entry) == .catalog)
        #expect(EntryPayload.hasPreconditions(entry))
        #expect(!EntryPayload.hasPreconditions(EntryPayload.encode(write.requiring([]))))
    }

    @Test("changes nothing if its response would be too large", arguments: [(60, true), (70, false)])
    func responseSize(reads: Int, fits: Bool) throws {
        let value = [UInt8](repeating: 1, count: 1 << 20)
        try harness.apply(.put(PutOperation(key: bytes("large"), value: value)))
        var transaction = KeyValueTransaction()
        // The reads count although they follow a deletion, because that is of other keys.
        transaction.success =
            [.put(PutOperation(key: bytes("a"), value: [])), .delete(DeleteOperation(range: keys("x", "y")))]
            + Array(repeating: .range(RangeQuery(range: keys("large"))), count: reads)
        try harness.apply(
            CatalogCommand.key(.put(bytes("large"), value: value, flags: 0, .none), fence: nil).command)
        let operations: [TransactionOperation] =
            [.key(.put([97], value: [], flags: 0, .none))]
            + Array(repeating: .key(.getTree(bytes("large"))), count: reads)
        for command: Command in [
            KeyValueCommand.transaction(transaction).command, CatalogCommand.transaction(operations).command,
        ] {
            #expect(try refusal(of: command.requiring([.responseFits])) == (fits ? nil : .responseTooLarge))
        }
    }

    @Test("is an error, and no crash, if it is cut off")
    func truncated() throws {
        let reads: ReadSet = try record { _ = try $0.document(.policy, "read") }
        var command: Command = write.requiring(reads.preconditions)
        while command.payload.count > write.payload.count { command.payload.removeLast() }
        while command.payload.popLast() != nil {
            #expect(throws: CommandDecodingError.self) { try harness.apply(command) }
        }
    }
}
