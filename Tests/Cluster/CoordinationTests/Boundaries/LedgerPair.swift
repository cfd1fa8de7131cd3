import Coordination
import Testing

/// Two members that apply the same log. Only the first one has a client waiting for the responses.
final class LedgerPair {
    struct Member {
        let store = MemoryStore()
        var ledger: Ledger

        init() throws { ledger = try store.read { try Ledger(from: $0) } }

        mutating func apply(
            _ command: Command, budget: ResponseBudget
        ) throws -> (outcome: any SpaceOutcome, consequences: Consequences) {
            let store = store
            return try store.write { transaction in
                var turn = Turn(in: transaction)
                turn.responseBudget = budget
                try ledger.settle(in: &turn)
                let outcome = try ledger.apply(command, in: &turn)
                var removed = 0
                while turn.consequences.hasCompacted,
                    try ledger.removeCompacted(limit: 1000, in: transaction, removed: &removed)
                {}
                return (outcome, turn.consequences)
            }
        }
    }

    let limitBytes: Int
    private(set) var answering: Member
    private(set) var follower: Member
    /// The consequences of the last command.
    private(set) var consequences = Consequences()

    init(limitBytes: Int) throws {
        self.limitBytes = limitBytes
        answering = try Member()
        follower = try Member()
    }

    /// Applies the command at both members, checks that they agree, and returns the answering member's
    /// outcome.
    @discardableResult func apply(_ command: Command) throws -> any SpaceOutcome {
        let asked = try answering.apply(command, budget: ResponseBudget(limitBytes: limitBytes))
        let other = try follower.apply(command, budget: .unwanted)
        try #require(asked.outcome.withoutReadResults.isEqual(to: other.outcome))
        try #require(asked.consequences.changes == other.consequences.changes)
        try #require(asked.consequences.leases == other.consequences.leases)
        try #require(Self.readResultBytes(in: asked.outcome) <= limitBytes)
        try #require(Self.readResultBytes(in: other.outcome) == 0)
        consequences = asked.consequences
        return asked.outcome
    }

    /// Checks that the stores are equal row by row, and that a restarted member can open them.
    func requireEqualStores() throws {
        let isEqual =
            try SpaceHarness(store: answering.store).dump() == SpaceHarness(store: follower.store).dump()
        try #require(isEqual)
    }

    /// Measures the stored data in an outcome without relying on the budget's own accounting.
    static func readResultBytes(in outcome: any SpaceOutcome) -> Int {
        switch outcome as? KeyValueOutcome {
        case .put(let previous, _)?: return size(of: previous.map { [$0] } ?? [])
        case .deleted(_, let previous, _)?: return size(of: previous)
        case .transaction(let transaction, _)?: return size(of: transaction)
        case .responseTooLarge(let applied)?: return readResultBytes(in: applied)
        default: break
        }
        guard case .transaction(let results)? = outcome as? CatalogOutcome else { return 0 }
        return results.reduce(0) { $0 + $1.byteCount + ResponseBudget.overheadBytesPerResult }
    }

    private static func size(of pairs: [KeyValue]) -> Int {
        pairs.reduce(0) { $0 + $1.key.count + $1.value.count + ResponseBudget.overheadBytesPerResult }
    }

    private static func size(of transaction: KeyValueTransactionOutcome) -> Int {
        transaction.answers.reduce(0) { sum, answer in
            switch answer {
            case .range(let result): sum + size(of: result.keyValues)
            case .put(let previous, _): sum + size(of: previous.map { [$0] } ?? [])
            case .deleted(_, let previous, _): sum + size(of: previous)
            case .transaction(let nested, _): sum + size(of: nested)
            }
        }
    }
}

extension SpaceOutcome {
    fileprivate func isEqual(to other: any SpaceOutcome) -> Bool { self == other as? Self }
}
