import Automata
import Paxos
import Testing

@testable import Replica

@Suite("The log that a leader retains for followers") struct FollowerRetentionTests {
    private let leader = ProcessID(1)
    private let follower = ProcessID(3)
    private var cluster = Cluster.started(3) { $0.catchUpEntries = 4 }
    private var proposals: UInt64 = 0

    init() {
        cluster.elect(1)
        write(2)
        cluster.run(.milliseconds(200), among: cluster.everybody)
    }

    private var floor: Slot { cluster.replica(1).logFloor }
    private var keptEntries: Int { cluster[1].applied.count - Int(floor.rawValue) }

    private mutating func retain(_ bytes: Int, forAll: Bool = false) {
        cluster[1].replica!.followerRetention = FollowerRetention(
            limitBytes: bytes, coversAllFollowers: forAll)
    }

    /// The follower hears nothing of these entries, and the leader flushes its store after each.
    private mutating func write(_ count: Int) {
        cluster.separate([1], [3])
        for _ in 0..<count {
            proposals += 1
            cluster.propose("entry", proposals, at: 1)
            cluster.settle(among: [leader, ProcessID(2)])
            cluster.store(leader)
        }
        cluster.cut = []
    }

    /// Whether a heartbeat makes the leader send a checkpoint, which stays in transit.
    private mutating func heartbeat() -> Bool {
        cluster.fire(.heartbeat, at: leader)
        cluster.deliverAll(1, 3)
        cluster.deliverAll(3, 1)
        return !cluster.checkpointsInTransit.isEmpty
    }

    private mutating func expectCatchUp() {
        cluster.run(.seconds(3), among: cluster.everybody)
        #expect(cluster[3].applied == cluster[1].applied && cluster.violations.isEmpty)
        #expect(keptEntries <= 5)
    }

    @Test("one checkpoint is enough although writes go on during each transfer", arguments: [0, 100_000])
    mutating func steadyLoad(limitBytes: Int) {
        retain(limitBytes)
        write(20)
        var transfers = 0
        while transfers < 5, heartbeat() {
            transfers += 1
            write(20)
            cluster.arrive(cluster.checkpointsInTransit[0])
            // The leader does not know yet how far the follower is.
            write(20)
        }
        #expect(transfers == (limitBytes == 0 ? 5 : 1))
        expectCatchUp()
    }

    @Test("a follower of a large store needs no checkpoint", arguments: [false, true])
    mutating func absence(coversAll: Bool) {
        retain(100_000, forAll: coversAll)
        write(50)
        let needsCheckpoint = heartbeat()
        #expect(needsCheckpoint == !coversAll)
        expectCatchUp()
    }

    @Test("a follower that stays away costs at most the limit, and only once")
    mutating func limit() {
        retain(30 * RetainedEntries.overheadBytes, forAll: true)
        var kept: [Int] = []
        for _ in 0..<100 {
            write(1)
            kept.append(keptEntries)
        }
        #expect((15...35).contains(kept.max()!))
        #expect(kept[50...].allSatisfy { $0 <= 5 })
        expectCatchUp()
    }

    @Test("is released without a further write", arguments: [false, true])
    mutating func release(hasTransferFailed: Bool) {
        retain(100_000)
        write(20)
        let isSending = heartbeat()
        write(20)
        #expect(isSending && keptEntries >= 20)
        if hasTransferFailed { cluster.crash(follower) } else { retain(0) }
        cluster.fire(.heartbeat, at: leader)
        #expect(keptEntries <= 5)
    }
}
