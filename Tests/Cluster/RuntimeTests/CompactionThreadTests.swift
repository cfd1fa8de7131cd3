import Coordination
import Dispatch
import LayeredStore
import Member
import Synchronization
import Testing

@testable import Runtime

/// Calls `interrupt` inside the transaction of the first step of compaction that removes something.
private final class InterruptingStore: ServerStore {
    private let base = MemoryStore()
    private let interrupt: @Sendable () throws -> Void
    private let wasInterrupted = Atomic(false)

    init(_ interrupt: @escaping @Sendable () throws -> Void) { self.interrupt = interrupt }

    var hasInterrupted: Bool { wasInterrupted.load(ordering: .relaxed) }

    func write<R>(_ body: (any OrderedTransaction) throws -> R) throws -> R {
        try base.write { transaction in
            let result = try body(transaction)
            if let step = result as? CompactionStep, step.removed > 0,
                !wasInterrupted.exchange(true, ordering: .relaxed)
            {
                try interrupt()
            }
            return result
        }
    }

    func read<R>(_ body: (any OrderedReader) throws -> R) throws -> R { try base.read(body) }
    func openView() throws -> any OrderedView { try base.openView() }
    func openPoint() throws -> any OrderedView { try base.openView() }
    func synchronize() throws {}
    func synchronize(at pace: PointPace, afterStep: (Bool) -> Void) throws {}
    var size: (total: Int, inUse: Int) { base.size }
    var bytesWrittenSincePoint: Int { 0 }
    var isSpaceLow: Bool { false }
    var isBehind: Bool { false }
    var isFull: Bool { false }
    var syncFailure: StoreError? { nil }
}

@Suite("Compaction on the apply thread") struct CompactionThreadTests {
    private func compact(_ client: TestClient, until store: InterruptingStore) throws {
        for number in 0..<5 { try client.call(put("k", "\(number)")) }
        try client.call(.compact(revision: 6))
        try #require(eventually { store.hasInterrupted })
    }

    @Test("a member serves linearizable reads during a step, and applies the waiting write after it")
    func replicaThreadIsFree() throws {
        let gate = DispatchSemaphore(value: 0)
        let store = InterruptingStore { _ = gate.wait(timeout: .now() + 60) }
        let cluster = TestCluster(openStore: { _ in store })
        let client = TestClient(try cluster.start("n1"))
        let write: UInt64
        do {
            defer { gate.signal() }
            try compact(client, until: store)
            _ = try client.call(.linearizableRead)
            write = client.submit(put("k", "new"))
        }
        _ = try #require(client.wait(write)).get()
        _ = try client.call(.compactionFinished(6))
        #expect(try client.get("k") == "new")
        #expect(try store.read { try KeyValueReader($0).isCompactionFinished() })
    }

    @Test("a step that finds no disk space is repeated")
    func fullDisk() throws {
        let store = InterruptingStore { throw StoreError(.full, "injected") }
        let cluster = TestCluster(openStore: { _ in store })
        let client = TestClient(try cluster.start("n1"))
        try compact(client, until: store)
        _ = try client.call(.compactionFinished(6))
        #expect(try store.read { try KeyValueReader($0).isCompactionFinished() })
    }
}
