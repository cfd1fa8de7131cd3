import Coordination
import LMDBStore
import LayeredStore
import Paxos

/// A store as a server needs it, beyond what the applied state needs.
protocol ServerStore: OrderedStore {
    /// About how many bytes have changed since the last `synchronize`.
    var bytesWrittenSincePoint: Int { get }
    /// Whether what makes the store grow should be refused, so that what makes it shrink still finds room.
    var isSpaceLow: Bool { get }
    /// Whether so much has been written since the last `synchronize` that it should come to an end before more is.
    var isBehind: Bool { get }
    /// Whether the next write waits for the disk.
    var isFull: Bool { get }
    /// What a sync has failed with: what is read may be wrong since, and no later `synchronize` passes.
    var syncFailure: StoreError? { get }
    func synchronize(at pace: PointPace, afterStep: (_ isAhead: Bool) -> Void) throws
    /// What a restart would find, to be read by one thread at a time, and only while nobody synchronises.
    func openPoint() throws -> any OrderedView
}

extension LayeredStore: ServerStore {}

extension ServerStore {
    /// Up to where a restart finds everything. While nobody synchronises.
    func durableSlot() throws -> Slot {
        let view = try openPoint()
        defer { view.close() }
        return Slot(try AppliedState.slot(in: view))
    }
}

func openLMDBStore(_ path: String, _ options: ServerOptions) throws -> any ServerStore {
    var storeOptions = LMDBStore.Options()
    storeOptions.synchronises = options.synchronises
    storeOptions.memoryBytes = options.memoryBytes
    // Unflushed writes are also in the log in memory, and a long read keeps those that were unflushed at its start.
    storeOptions.layers.memoryBytes = min(
        storeOptions.layers.memoryBytes, max(32 << 20, options.memoryBytes / 8))
    // A smaller store is verified within a second or two.
    storeOptions.checksumCacheFromBytes = 1 << 30
    return try LMDBStore.open(path, options: storeOptions)
}
