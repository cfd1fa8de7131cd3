import Automata
import CommandSupport
import Coordination
import Synchronization
import Testing
import TextForms

@testable import ScheduledBackups

@Suite("Point-in-time recovery") struct ArchiveRecoveryTests {
    private final class Files: BackupDestination {
        let stored = Mutex<[String: [UInt8]]>([:])
        var description: String { "memory" }
        func names(startingWith prefix: String) -> [String] {
            stored.withLock { $0.keys.filter { $0.hasPrefix(prefix) }.sorted() }
        }
        func store(_ name: String, from next: () throws -> [UInt8]?) { store(name, []) }
        func store(_ name: String, _ bytes: [UInt8]) { stored.withLock { $0[name] = bytes } }
        func read(_ name: String, into receive: @escaping ([UInt8]) throws -> Void) throws {
            try receive(stored.withLock { $0[name] ?? [] })
        }
        func remove(_ name: String) { stored.withLock { $0[name] = nil } }
    }

    private static let start: Int = 1_800_000_000

    /// Three leases with a key each, their expiry in one command, and puts: one command a second, in segments of four slots.
    private func archive(of members: [String] = ["a"]) throws -> Files {
        var commands = (1...3).map { LedgerCommand.grantLease(LeaseID($0), seconds: 5).command }
        for number in 1...12 {
            var put = PutOperation(key: [UInt8(number)], value: [])
            put.lease = number <= 3 ? Int64(number) : 0
            commands.append(KeyValueCommand.put(put).command)
            if number == 3 {
                commands.append(LedgerCommand.expireLeases((1...3).map { LeaseID($0) }).command)
            }
        }
        let (files, store) = (Files(), MemoryStore())
        var ledger = try store.read { try Ledger(from: $0) }
        let items = try commands.enumerated().map { index, command in
            var consequences = Consequences()
            _ = try store.write { try ledger.apply(command, in: $0, into: &consequences) }
            return AppliedCommands.Item(
                slot: UInt64(index + 1), revision: ledger.revision,
                unixMilliseconds: Int64(Self.start + 10 + index) * 1000,
                payload: EntryPayload.encode(command))
        }
        for member in members {
            let series = BackupSeries(files, member: member, clusterID: 0xFF, keep: 1)
            files.store("\(member)-ff-\(UTCTime(unixSeconds: Self.start).compact)-r1.backup", [])
            for first in stride(from: 0, to: 16, by: 4) {
                let part = AppliedCommands(
                    slots: UInt64(first + 1)...UInt64(first + 4), items: Array(items[first..<first + 4]))
                try series.add(ArchiveSegment(part), at: Self.start + 14 + first)
            }
        }
        return files
    }

    /// The keys that the restored store has, or the error.
    private func restore(_ files: Files, to target: PointInTime?) -> String {
        do {
            let store = MemoryStore()
            let result = try ArchiveRecovery(from: files, to: target, clusterID: nil).replay(into: store) {
                _ in
            }
            let keys = try store.read {
                try KeyValueReader($0).range(RangeQuery(range: KeyRange(key: [0], end: []))).keyValues
            }
            return "r\(result.revision) \(keys.map { $0.key[0] })"
        } catch { return (error as? UsageError)?.message ?? "\(error)" }
    }

    @Test("it stops at a revision, also within the expiry of several leases, at a time, or at the end")
    func targets() throws {
        let files = try archive()
        #expect(
            [4, 5, 6, 8].map { restore(files, to: .revision($0)) } == [
                "r4 [1, 2, 3]", "r5 [2, 3]", "r6 [3]", "r8 [4]",
            ])
        #expect(
            restore(files, to: .time(unixMilliseconds: Int64(Self.start + 18) * 1000 + 999)) == "r9 [4, 5]")
        #expect(restore(files, to: nil) == "r16 \(Array(4...12))")
        #expect(restore(files, to: .revision(17)).contains("ends before --to"))
        #expect(
            restore(files, to: .time(unixMilliseconds: Int64(Self.start + 99) * 1000)).hasSuffix("--to=16"))
        #expect(restore(files, to: .time(unixMilliseconds: 5)).contains("is newer than --to"))
    }

    @Test("every damaged, torn or missing segment is reported, unless another member has its slots")
    func damage() throws {
        let (files, shared) = (try archive(), try archive(of: ["a", "b"]))
        let name = files.names(startingWith: "changes-")[2]
        let intact = files.stored.withLock { $0[name] ?? [] }
        var flipped = intact.indices.map { place in intact.enumerated().map { $0 == place ? $1 ^ 4 : $1 } }
        flipped += intact.indices.map { Array(intact[..<$0]) }
        for bytes in flipped {
            for each in [files, shared] { each.store(name, bytes) }
            #expect(restore(files, to: nil).hasPrefix("the archive segment \(name) is damaged"))
            #expect(restore(shared, to: nil).hasPrefix("r16"))
        }
        files.remove(name)
        #expect(restore(files, to: nil).contains("nothing for slots 9 to 12"))
        #expect(restore(files, to: .revision(8)) == "r8 [4]")
    }

    @Test("a segment of another history does not pass for the next one")
    func otherHistory() throws {
        let files = try archive()
        files.remove(files.names(startingWith: "changes-")[1])
        let put = EntryPayload.encode(KeyValueCommand.put(PutOperation(key: [9], value: [])).command)
        let other = AppliedCommands(
            slots: 5...8, items: [.init(slot: 5, revision: 40, unixMilliseconds: 0, payload: put)])
        try BackupSeries(files, member: "a", clusterID: 0xFF, keep: 1).add(
            ArchiveSegment(other), at: Self.start + 20)
        #expect(restore(files, to: nil).contains("does not continue the backup"))
    }

    @Test("the queue drops its oldest segments when the destination does not keep up")
    func queue() {
        let queue = ArchiveQueue(maxBytes: 250)
        for slot in UInt64(1)...5 {
            queue.add(
                AppliedCommands(
                    slots: slot...slot,
                    items: [
                        .init(
                            slot: slot, revision: 1, unixMilliseconds: 0,
                            payload: Payload([UInt8](repeating: 0, count: 100)))
                    ]))
            _ = queue.seal()
        }
        #expect(queue.oldest?.segment.slots == 4...4)
    }

    @Test("--to takes revisions, times as people write them, and durations")
    func points() throws {
        let noon: Int64 = 1_767_355_200_000
        for (text, offset) in [
            ("2026-01-02T12:00:00Z", 0), (" 2026-01-02t12:00z ", 0), ("2026-01-02 12:00:00.25 UTC", 250),
            ("2026-01-02T13:30:00+01:30", 0),
            ("2026-01-02 07:00:01,0005 -0500", 1000), ("90s", -90_000), ("1h30m ago", -5_400_000),
            ("-2m", -120_000),
        ] {
            #expect(
                try PointInTime(text, now: noon) == .time(unixMilliseconds: noon + Int64(offset)), "\(text)")
        }
        #expect(try PointInTime("17") == .revision(17))
        for text in [
            "", "0", "-3", "yesterday", "2026-02-30T00:00:00Z", "2026-01-02", "2026-01-02T24:00Z",
            "2026-01-02T12:00+1", "99999999999999999999",
        ] {
            #expect(throws: UsageError.self, "\(text)") { try PointInTime(text) }
        }
    }
}
