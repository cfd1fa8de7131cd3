import Automata
import CommandSupport
import Coordination
import Member
import Paxos
import Replica
import Runtime
import Testing

@testable import ScheduledBackups

/// Draws writes, backups, archiving, restores, forced clusters, undos and losses of files in any order.
@Suite("Recovery in any order") struct RecoveryScheduleTests {
    private struct Random: RandomNumberGenerator {
        var hash = StableHash()

        mutating func next() -> UInt64 {
            hash.combine(1)
            return hash.value.low
        }
    }

    private typealias State = (revision: Int64, time: Int64, keys: [[UInt8]: [UInt8]])

    /// One timeline, with two members that archive the same log at different moments.
    private final class Cluster {
        let store: MemoryStore
        let timeline: Timeline
        let series: [BackupSeries]
        let queues = [ArchiveQueue(), ArchiveQueue()]
        var writers: [ArchiveWriter]
        var applier: Applier
        var states: [State] = []
        /// What a member that lags would have.
        var laggingCopy: [UInt8]?

        init(_ store: MemoryStore, _ timeline: Timeline, _ files: MemoryDestination) throws {
            (self.store, self.timeline) = (store, timeline)
            series = ["a", "b"].map { BackupSeries(files, member: $0, timeline: timeline, keep: 3) }
            writers = try series.map(ArchiveWriter.init)
            applier = try store.read { try Applier(from: $0) }
            applier.recording = ChangeRecording(keepsCommands: true)
        }

        func apply(_ entry: Entry, at time: Int64) throws {
            applier.enqueue(first: applier.applied.next, [entry])
            applier.recording.unixMilliseconds = time
            let batch = try store.write { try applier.batch(in: $0) }
            applier.adopt(batch)
            for queue in queues { batch.appliedCommands.map(queue.add) }
            guard applier.ledger.revision != states.last?.revision else { return }
            states.append((applier.ledger.revision, time, try Self.keys(in: store)))
        }

        static func keys(in store: MemoryStore) throws -> [[UInt8]: [UInt8]] {
            let pairs = try store.read {
                try KeyValueReader($0).range(RangeQuery(range: KeyRange(key: [0], end: []))).keyValues
            }
            return Dictionary(uniqueKeysWithValues: pairs.map { ($0.key, $0.value) })
        }
    }

    private final class World {
        var random = Random()
        let files = MemoryDestination(pageSize: 20)
        let raisesRevisions: Bool
        var now: Int64 = 1_800_000_000_000
        var clusters: [Cluster] = []
        var highestToken: Int64 = 0
        var counts: [String: Int] = [:]

        var cluster: Cluster { clusters[clusters.count - 1] }
        var seconds: Int { Int(now / 1000) }
        var jump: RevisionJump? { raisesRevisions ? RevisionJump(toClockAt: now) : nil }

        init(seed: UInt64) throws {
            random.hash.combine(seed)
            raisesRevisions = seed % 3 != 0
            try start(MemoryStore())
        }

        func draw(_ range: Range<Int>) -> Int { Int.random(in: range, using: &random) }

        /// Every cluster gets the same ID, as two restores of one backup do.
        func start(_ store: MemoryStore) throws {
            let nonce = FormationStamp.nonce(
                unixMilliseconds: now, isDeliberate: true, random: random.next() | 1)
            clusters.append(try Cluster(store, Timeline(clusterID: 0xFF, nonce: nonce), files))
            try cluster.apply(.noop, at: now)
            try backUp(member: 0)
        }

        func apply(_ command: KeyValueCommand) throws {
            let id = ProposalID(process: ProcessID(1), number: random.next())
            try cluster.apply(.payload(id, EntryPayload.encode(command.command)), at: now)
        }

        func write() throws {
            try apply(.put(PutOperation(key: [UInt8(draw(1..<6))], value: Array("\(random.next())".utf8))))
            if raisesRevisions {
                #expect(cluster.applier.ledger.revision > highestToken, "a fencing token repeats")
            }
            highestToken = max(highestToken, cluster.applier.ledger.revision)
        }

        func backUp(member: Int) throws {
            let series = cluster.series[member]
            try series.prune(after: try cluster.store.read { try series.add($0, at: seconds) {} })
            try series.pruneSegments()
        }

        func archive(member: Int) throws {
            for _ in 0..<cluster.queues[member].seal() {
                let segment = try #require(cluster.queues[member].oldest).segment
                try cluster.writers[member].add(segment, at: seconds)
                cluster.queues[member].remove(segment)
            }
            try cluster.writers[member].recordEnd()
            cluster.writers[member].deleteSomeMergedSegments()
        }

        func copy() throws -> [UInt8] {
            try cluster.store.read { view in
                var (writer, bytes) = (try CheckpointWriter(of: view), [UInt8]())
                while let piece = try writer.next() { bytes += piece.enveloped }
                return bytes
            }
        }

        func forceCluster() throws {
            let store = MemoryStore()
            try CheckpointSink(store).receive(try cluster.laggingCopy ?? copy())
            try store.write { transaction in
                var (turn, ledger) = (Turn(in: transaction), try Ledger(from: transaction))
                if let jump { try ledger.jump(jump, in: &turn) }
                try AppliedState.setSlot(try AppliedState.slot(in: transaction) + 1, in: transaction)
            }
            try start(store)
            counts["forced", default: 0] += 1
        }

        func undo() throws {
            let wanted = cluster.states[draw(0..<cluster.states.count)]
            var transaction = KeyValueTransaction()
            try cluster.store.read { view in
                let plan = try UndoPlan(
                    UndoPlan.Request(prefix: [], revision: wanted.revision), of: .keyValue, in: view)
                while case .step(let step)? = try plan.next() {
                    transaction.success.append(try #require(step.write as? KeyValueUndoWrite).operation)
                }
            }
            try apply(.transaction(transaction))
            #expect(cluster.states.last?.keys == wanted.keys)
        }

        func restore() throws {
            let source = clusters[draw(0..<clusters.count)]
            let state = source.states[draw(0..<source.states.count)]
            let target = [
                nil, PointInTime.revision(state.revision), .time(unixMilliseconds: state.time + 1),
            ][draw(0..<3)]
            let named = draw(0..<2) == 0 ? source.timeline.description : ""
            let (store, catalog) = (MemoryStore(), try BackupCatalog(files))
            let choice = TimelineChoice(in: catalog, for: target)
            let (timeline, result): (Timeline, ArchiveRecovery.Result)
            do {
                timeline = try choice.choose(named)
                let recovery = ArchiveRecovery(
                    of: choice.backups(of: timeline)[0], in: catalog, to: target.map { .point($0) } ?? .latest
                )
                try recovery.readBackup(into: CheckpointSink(store).receive)
                result = try recovery.replay(into: store) { _ in }
            } catch is UsageError {
                counts["refused", default: 0] += 1
                return
            }
            let states = try #require(clusters.first { $0.timeline == timeline }).states
            #expect(named.isEmpty || timeline == source.timeline)
            #expect(try states.first { $0.revision == result.revision }?.keys == Cluster.keys(in: store))
            switch target {
            case .revision(let revision)?: #expect(result.revision == revision)
            case .time(let time)?: #expect(result.revision == states.last { $0.time <= time }?.revision)
            case nil:
                #expect(catalog.ends(of: timeline).allSatisfy { $0.slot <= result.slot })
                #expect(!named.isEmpty || catalog.timelines.count { !catalog.backups(of: $0).isEmpty } == 1)
            }
            counts[result.replayedCommands > 0 ? "replayed" : "restored", default: 0] += 1
            guard draw(0..<3) == 0 else { return }
            try store.write {
                try NewBeginning.begin(in: $0)
                try JumpRecord.schedule(jump, in: $0)
            }
            try start(store)
        }

        func step() throws {
            now += Int64(draw(2..<3000))
            switch draw(0..<100) {
            case 0..<45: try write()
            case 45..<70: try archive(member: draw(0..<2))
            case 70..<75: try backUp(member: draw(0..<2))
            case 75..<79: try undo()
            case 79..<82: cluster.laggingCopy = try copy()
            case 82..<83: try forceCluster()
            case 83..<86: files.remove(files.all[draw(0..<max(1, files.all.count))...].first ?? "")
            default: try restore()
            }
        }
    }

    @Test(
        "every restore gives a state that existed on its timeline, or is refused, and no fencing token repeats"
    )
    func anyOrder() throws {
        var counts: [String: Int] = [:]
        for seed in UInt64(1)...40 {
            let world = try World(seed: seed)
            for _ in 0..<200 { try world.step() }
            counts.merge(world.counts, uniquingKeysWith: +)
        }
        for kind in ["forced", "refused", "replayed", "restored"] {
            #expect(counts[kind, default: 0] > 30, "\(counts)")
        }
    }
}
