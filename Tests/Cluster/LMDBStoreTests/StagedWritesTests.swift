import Coordination
import Testing

@testable import LMDBStore
@testable import LayeredStore

@Suite("Staged writes") struct StagedWritesTests {
    private struct Abort: Error {}

    private let directory = TestDirectory()

    private func rows(_ store: LayeredStore) throws -> [String] {
        try store.read { try contents($0, .family) }.map {
            String(decoding: $0.key + $0.value, as: UTF8.self)
        }
    }

    private func put(_ row: String, in transaction: any OrderedTransaction) throws {
        try transaction.put(bytes(String(row.dropFirst())), for: bytes(String(row.prefix(1))), in: .family)
    }

    private func publish(_ writes: any StagedWrites, in transaction: any OrderedTransaction) -> Bool {
        (transaction as? any PublishingTransaction)?.publish(writes) == true
    }

    @Test("appear with the transaction that publishes them, also after a rollback and during a flush")
    func publication() throws {
        do {
            let store = try LMDBStore.open(directory.store)
            try store.write { for row in ["a0", "b0"] { try put(row, in: $0) } }
            let staging = try store.beginStaging()
            var flush = try store.beginPoint()
            try store.write { try put("c1", in: $0) }
            #expect(try staging.value(of: bytes("c"), in: .family) == nil)
            #expect(try staging.value(of: bytes("a"), in: .family) == bytes("0"))
            try put("a1", in: staging)
            try staging.remove(bytes("b"), in: .family)
            let writes = staging.finish()
            for (number, isCommitted) in [(1, false), (2, true)] {
                #expect(try rows(store) == ["a0", "b0", "c1"])
                try? store.write { transaction in
                    try put(isCommitted ? "d\(number)" : "x\(number)", in: transaction)
                    #expect(publish(writes, in: transaction))
                    try put(isCommitted ? "e\(number)" : "y\(number)", in: transaction)
                    if !isCommitted { throw Abort() }
                }
            }
            while try flush.next() {}
            #expect(try rows(store) == ["a1", "c1", "d2", "e2"])
            try store.synchronize()
        }
        #expect(try rows(LMDBStore.open(directory.store)) == ["a1", "c1", "d2", "e2"])
    }

    @Test("keep their store open, and fit no other one")
    func otherStore() throws {
        let other = TestDirectory()
        let staging = try LMDBStore.open(other.store).beginStaging()
        #expect(try contents(staging, .family).isEmpty)
        try put("a1", in: staging)
        let (writes, store) = (staging.finish(), try LMDBStore.open(directory.store))
        #expect(try !store.write { publish(writes, in: $0) })
        #expect(try rows(store).isEmpty)
    }

    @Test("of one command do not make other writes wait for the flush, but those of two do")
    func backlog() throws {
        var options = LMDBStore.Options()
        options.layers.memoryBytes = 1 << 20
        let store = try LMDBStore.open(directory.store, options: options)
        for (key, isBehind) in [("a", false), ("b", true)] {
            let staging = try store.beginStaging()
            try put(key + String(repeating: "x", count: 2 << 20), in: staging)
            #expect(try store.write { publish(staging.finish(), in: $0) })
            #expect(store.isBehind == isBehind)
        }
    }
}
