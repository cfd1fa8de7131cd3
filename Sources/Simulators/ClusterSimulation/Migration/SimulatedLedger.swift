import Coordination

/// One side of a `MigrationRun`: a cluster whose replication is taken for granted.
struct SimulatedLedger {
    let store = MemoryStore()
    private var ledger: Ledger

    init() throws { ledger = try store.read { try Ledger(from: $0) } }

    mutating func apply(_ command: Command) throws -> any SpaceOutcome {
        let store: MemoryStore = store
        return try store.write { (transaction: any OrderedTransaction) in
            var turn = Turn(in: transaction)
            try ledger.settle(in: &turn)
            return try ledger.apply(command, in: &turn)
        }
    }

    /// Whether the write was accepted.
    mutating func put(_ key: [UInt8]) throws -> Bool {
        if case KeyValueOutcome.put = try apply(
            KeyValueCommand.put(PutOperation(key: key, value: [])).command)
        {
            return true
        }
        return false
    }

    func holds(_ key: [UInt8]) throws -> Bool {
        try store.read { try KeyValueReader($0).range(RangeQuery(range: KeyRange(key: key))).count == 1 }
    }

    func digests() throws -> [String] { try store.read { try StandbySlot.digests(of: $0).map(\.hash) } }

    func entries(after position: UInt64, byteLimit: Int) throws -> (last: UInt64, items: [MigrationItem]) {
        try store.read { (reader: any OrderedReader) in
            guard let slot: StandbySlot = try StandbySlot.read(from: reader) else { return (0, []) }
            return (slot.last, try slot.entries(after: position, byteLimit: byteLimit, in: reader))
        }
    }
}
