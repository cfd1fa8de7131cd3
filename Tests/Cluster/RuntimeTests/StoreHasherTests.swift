import Automata
import Coordination
import Testing

@testable import Runtime

@Suite("Hashing a store in the background") struct StoreHasherTests {
    private func makeStore(keys: Int) throws -> MemoryStore {
        let store = MemoryStore()
        try store.write { transaction in
            var (ledger, consequences) = (try Ledger(from: transaction), Consequences())
            for number in 0..<keys {
                let command = put("k\(number)", String(repeating: "v", count: 20_000)).command
                _ = try ledger.apply(command, in: transaction, into: &consequences)
            }
        }
        return store
    }

    @Test("pauses do not change the digest, and a long digest can be canceled")
    func pacing() throws {
        let store = try makeStore(keys: 100)
        let cancellation = Mailbox<Bool>(capacity: .max)
        func digest() throws -> StoreDigest {
            try store.read { try StoreHasher.digest(of: $0, families: Ledger.families, cancellation) }
        }
        #expect(try digest() == store.read { try StoreDigest(of: $0) })
        cancellation.send(true)
        // Cancellation is noticed at the first pause, which a fast machine may not reach with this store.
        #expect(throws: (any Error).self) {
            try store.read {
                try StoreHasher.digest(of: $0, families: Ledger.families, cancellation, slice: .zero)
            }
        }
    }
}
