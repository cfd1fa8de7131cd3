import Automata
import Paxos

/// What a member knows about the files of its store, and the work on them that is due or under way.
struct StorageState: Sendable {
    var space = SpaceMonitor()
    var durablePoint: DurablePoint
    var renewal: StoreRenewal
    var checkpoints = CheckpointQueue()
    var compaction: CompactionState
    /// An fsync has failed. Nothing is read or written until another store has replaced this one.
    var isSuspended: Bool = false

    init(stored: Slot, _ autoCompaction: AutoCompaction, now: Instant) {
        durablePoint = DurablePoint(now: now)
        renewal = StoreRenewal(stored: stored)
        compaction = CompactionState(autoCompaction)
    }
}
