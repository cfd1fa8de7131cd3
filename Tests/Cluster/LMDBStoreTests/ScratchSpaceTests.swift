import Coordination
import Synchronization
import Testing

@testable import LMDBStore
@testable import LayeredStore

@Suite("The scratch space of a large transaction") struct ScratchSpaceTests {
    private final class Requests: Sendable { let count = Mutex(0) }

    private let directory = TestDirectory()
    private let requests = Requests()

    private func open(hasRoom: Bool) throws -> LayeredStore {
        let real = ScratchSpace(besideStore: directory.store)
        var options = LMDBStore.Options()
        options.layers.scratch = ScratchSpace { [requests] bytes, total in
            let memory = real.allocate(bytes, hasRoom ? total : 1 << 60)
            #expect((memory != nil) == hasRoom)
            requests.count.withLock { $0 += 1 }
            return memory
        }
        options.layers.scratch?.heapBytes = 2 << 20
        return try LMDBStore.open(directory.store, options: options)
    }

    private func write(_ keys: Range<UInt8>, in transaction: any OrderedTransaction) throws {
        for key: UInt8 in keys {
            try transaction.put([UInt8](repeating: key, count: 300_000), for: [key], in: .family)
        }
    }

    @Test("keeps the writes, as does the heap if the disk has no room", arguments: [true, false])
    func largeTransaction(hasRoom: Bool) throws {
        let store: LayeredStore = try open(hasRoom: hasRoom)
        try store.write { try write(0..<12, in: $0) }
        #expect(requests.count.withLock { $0 } > 0)
        for _ in 0..<2 {
            let rows = try store.read { try contents($0, .family) }
            #expect(rows.count == 12)
            #expect(rows.allSatisfy { $0.value == [UInt8](repeating: $0.key[0], count: 300_000) })
            try store.synchronize()
        }
    }

    @Test("is not used by many small transactions")
    func smallTransactions() throws {
        let store: LayeredStore = try open(hasRoom: true)
        for key: UInt8 in 0..<12 { try store.write { try write(key..<key + 1, in: $0) } }
        #expect(requests.count.withLock { $0 } == 0)
    }
}
