import Automata
import CommandSupport
import Coordination
import Synchronization
import Testing
import TextForms

@testable import ScheduledBackups

@Suite("Point-in-time recovery") struct ArchiveRecoveryTests {
    private static let start: Int = 1_800_000_000
    private static let timeline = Timeline(clusterID: 0xFF, nonce: 0x2D6 << 54 | 1_800_000_000_000 << 11)

    private func series(_ files: MemoryDestination, _ member: String = "a") -> BackupSeries {
        BackupSeries(files, member: member, timeline: Self.timeline, keep: 1)
    }

    /// Three leases with a key each, their expiry in one command, and puts: one command a second.
    ///
    /// - Parameter variant: makes another history with the same slots and revisions.
    private func items(puts: Int = 12, variant: UInt8 = 0) throws -> [AppliedCommands.Item] {
        var commands = (1...3).map { LedgerCommand.grantLease(LeaseID($0), seconds: 5).command }
        for number in 1...puts {
            var put = PutOperation(key: [UInt8(number)], value: [variant])
            put.lease = number <= 3 ? Int64(number) : 0
            commands.append(KeyValueCommand.put(put).command)
            if number == 3 {
                commands.append(LedgerCommand.expireLeases((1...3).map { LeaseID($0) }).command)
            }
        }
        let store = MemoryStore()
        var ledger = try store.read { try Ledger(from: $0) }
        return try commands.enumerated().map { index, command in
            var consequences = Consequences()
            _ = try store.write { try ledger.apply(command, in: $0, into: &consequences) }
            let (slot, payload) = (UInt64(index + 1), EntryPayload.encode(command))
            return AppliedCommands.Item(
                slot: slot, revision: ledger.revision,
                unixMilliseconds: Int64(Self.start + 10 + index) * 1000,
                link: CommandLink(slot: slot, process: 1, number: UInt64(variant), payload: payload),
                payload: payload)
        }
    }

    private func segment(_ slots: ClosedRange<Int>, of items: [AppliedCommands.Item]) -> ArchiveSegment {
        ArchiveSegment(
            AppliedCommands(
                slots: UInt64(slots.lowerBound)...UInt64(slots.upperBound),
                previous: items[..<(slots.lowerBound - 1)].last?.link ?? .unknown,
                items: Array(items[(slots.lowerBound - 1)..<slots.upperBound])))
    }

    /// In segments of four slots.
    private func archive(of members: [String] = ["a"]) throws -> MemoryDestination {
        let (files, items) = (MemoryDestination(), try items())
        for series in members.map({ series(files, $0) }) {
            _ = try MemoryStore().read { try series.add($0, at: Self.start) {} }
            for first in stride(from: 1, to: 16, by: 4) {
                try series.add(segment(first...first + 3, of: items), at: Self.start + 13 + first)
            }
        }
        return files
    }

    /// The keys that the restored store has, or the error.
    private func restore(_ files: MemoryDestination, to target: PointInTime?, from cluster: String = "")
        -> String
    {
        do {
            let (store, catalog) = (MemoryStore(), try BackupCatalog(files))
            let choice = TimelineChoice(in: catalog, for: target)
            let backup = choice.backups(of: try choice.choose(cluster))[0]
            let result = try ArchiveRecovery(
                of: backup, in: catalog, to: target.map { .point($0) } ?? .latest
            )
            .replay(into: store) { _ in }
            let keys = try store.read {
                try KeyValueReader($0).range(RangeQuery(range: KeyRange(key: [0], end: []))).keyValues
            }
            return "r\(result.revision) \(keys.map { $0.key[0] })"
        } catch { return (error as? UsageError)?.message ?? "\(error)" }
    }

    private func problems(of files: MemoryDestination) throws -> [String] {
        try ArchiveVerification(of: Self.timeline, in: try BackupCatalog(files)).problems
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
        let name = try files.names(startingWith: "changes-")[2]
        let intact = files.stored.withLock { $0[name] ?? [] }
        var flipped = intact.indices.map { place in intact.enumerated().map { $0 == place ? $1 ^ 4 : $1 } }
        flipped += intact.indices.map { Array(intact[..<$0]) }
        for bytes in flipped {
            for each in [files, shared] { try each.store(name, bytes) }
            #expect(restore(files, to: nil).hasPrefix("the archive segment \(name) is damaged"))
            #expect(restore(shared, to: nil).hasPrefix("r16"))
        }
        #expect(try problems(of: shared).count == 1 && problems(of: archive()).isEmpty)
        files.remove(name)
        #expect(try problems(of: files) == ["no segment has the slots 9 to 12"])
        #expect(restore(files, to: nil).contains("nothing for slots 9 to 12"))
        #expect(restore(files, to: .revision(8)) == "r8 [4]")
    }

    @Test(
        "a segment of another history is refused, whether it replaces or overlaps one",
        arguments: [false, true])
    func otherHistory(overlaps: Bool) throws {
        let files = try archive()
        if !overlaps { files.remove(try files.names(startingWith: "changes-")[2]) }
        try series(files).add(
            segment(9...(overlaps ? 10 : 12), of: try items(variant: 1)), at: Self.start + 30)
        for target in [nil, PointInTime.revision(10)] {
            #expect(restore(files, to: target).contains("different histories"))
        }
        #expect(restore(files, to: .revision(7)) == "r7 []")
        #expect(try problems(of: files).first?.contains("different histories") == true)
    }

    @Test("the late times of a member that has lagged do not end a restore early")
    func lateTimes() throws {
        let files = try archive()
        let late = try items().map {
            AppliedCommands.Item(
                slot: $0.slot, revision: $0.revision, unixMilliseconds: Int64(Self.start + 99) * 1000,
                link: $0.link,
                payload: $0.payload)
        }
        try series(files, "b").add(segment(1...16, of: late), at: Self.start + 99)
        #expect(restore(files, to: .time(unixMilliseconds: Int64(Self.start + 18) * 1000)) == "r9 [4, 5]")
    }

    @Test(
        "missing slots without a command are no gap, and neither is the time after a removed member's files")
    func harmlessGaps() throws {
        let (files, last) = (try archive(), try #require(try items().last))
        let payload = EntryPayload.encode(KeyValueCommand.put(PutOperation(key: [13], value: [])).command)
        func segment(at slot: UInt64, after previous: CommandLink) -> ArchiveSegment {
            let item = AppliedCommands.Item(
                slot: slot, revision: 17, unixMilliseconds: 0, link: CommandLink(rawValue: 5),
                payload: payload)
            return ArchiveSegment(AppliedCommands(slots: slot...slot, previous: previous, items: [item]))
        }
        try series(files).add(segment(at: 18, after: last.link), at: Self.start + 40)
        #expect(restore(files, to: nil).hasPrefix("r17"))
        try series(files, "new").add(segment(at: 500, after: CommandLink(rawValue: 9)), at: Self.start + 900)
        #expect(try problems(of: files) == [])
        #expect(restore(files, to: nil).contains("nothing for slots 19 to 499"))
    }

    @Test("a request that two timelines could answer is refused")
    func timelines() throws {
        let files = try archive()
        let other = BackupSeries(files, member: "a", timeline: Timeline(clusterID: 0xFF, nonce: 1), keep: 1)
        _ = try MemoryStore().read { try other.add($0, at: Self.start) {} }
        try other.add(segment(1...8, of: try items(variant: 1)), at: Self.start + 20)
        for target in [nil, PointInTime.revision(4)] {
            #expect(restore(files, to: target, from: "ff").contains("--from-cluster=ff.1 "))
        }
        #expect(restore(files, to: .revision(9)) == "r9 [4, 5]")
        #expect(restore(files, to: nil, from: "ff.1") == "r8 [4]")
        #expect(restore(files, to: .revision(99)).contains("no timeline that reaches"))
    }

    /// Stores a segment as release 0.4 does.
    private func addWithoutTimeline(
        _ items: ArraySlice<AppliedCommands.Item>, to files: MemoryDestination, at unixSeconds: Int
    ) throws {
        let (first, last) = (items[items.startIndex].slot, items[items.endIndex - 1].slot)
        var bytes = Array("SYNODARC".utf8) + [1]
        for number in [0xFF, first, last] { bytes.appendBigEndian(number) }
        for item in items {
            for number in [
                item.slot - first, UInt64(item.revision), UInt64(item.unixMilliseconds),
                UInt64(item.payload.count),
            ] {
                bytes.appendNumber(number)
            }
            bytes += item.payload.bytes
        }
        bytes.appendBigEndian(CRC32C.check(bytes))
        try files.store(
            "changes-a-ff-\(UTCTime(unixSeconds: unixSeconds).compact)-s\(first)_\(last).archive", bytes)
    }

    @Test(
        "the files of a downgrade to release 0.4 fill the gaps of their timeline",
        arguments: [0xA, timeline.nonce])
    func downgrade(nonce: UInt64?) throws {
        let (files, items, timeline) = (
            MemoryDestination(), try items(), Timeline(clusterID: 0xFF, nonce: nonce)
        )
        let new = BackupSeries(files, member: "a", timeline: timeline, keep: 9)
        let old = BackupSeries(files, member: "a", timeline: timeline.withoutNonce, keep: 9)
        _ = try MemoryStore().read { try new.add($0, at: Self.start) {} }
        _ = try MemoryStore().read { try old.add($0, at: Self.start + 1) {} }
        var writer = try ArchiveWriter(new)
        for first in [1, 9] {
            try writer.add(segment(first...first + 3, of: items), at: Self.start + 13 + first)
            try writer.recordEnd()
            try addWithoutTimeline(items[(first + 3)..<(first + 7)], to: files, at: Self.start + 17 + first)
        }
        try new.pruneSegments()
        let catalog = try BackupCatalog(files)
        #expect(catalog.timelines == [timeline])
        #expect(try ArchiveVerification(of: timeline, in: catalog).problems == [])
        for revision in Int64(2)...16 {
            #expect(restore(files, to: .revision(revision)).hasPrefix("r\(revision) "))
        }
        for name in ["", "ff.none"] { #expect(restore(files, to: nil, from: name).hasPrefix("r16 ")) }
    }

    @Test("files of release 0.4 from before a timeline's formation do not continue it")
    func earlierHistory() throws {
        let files = try archive()
        files.remove(try files.names(startingWith: "changes-")[2])
        try addWithoutTimeline(try items(variant: 1)[8..<12], to: files, at: Self.start - 5)
        #expect(restore(files, to: nil).contains("nothing for slots 9 to 12"))
    }

    /// Members a and b archive the same slots, and b is one segment behind.
    private func archiveWithEnds(backupTime: Int = start) throws -> MemoryDestination {
        let (files, items) = (MemoryDestination(), try items())
        for (member, last) in [("a", 16), ("b", 12)] {
            var writer = try ArchiveWriter(series(files, member))
            for first in stride(from: 1, to: last, by: 4) {
                try writer.add(segment(first...first + 3, of: items), at: Self.start + 13 + first)
                try writer.recordEnd()
            }
            _ = try MemoryStore().read { try series(files, member).add($0, at: backupTime) {} }
        }
        return files
    }

    @Test("missing last segments are reported, and what is left can be restored by its revision")
    func missingTail() throws {
        let files = try archiveWithEnds()
        #expect(try files.names(startingWith: "archive-").count == 2)
        files.remove(try files.names(startingWith: "changes-b")[2])
        #expect(try restore(files, to: nil).hasPrefix("r16 ") && problems(of: files).isEmpty)
        files.remove(try files.names(startingWith: "changes-a")[3])
        #expect(restore(files, to: nil).hasPrefix("the last segments of the archive are missing"))
        #expect(
            restore(files, to: nil).hasSuffix("--to=12")
                && restore(files, to: .revision(12)).hasPrefix("r12 "))
        #expect(try problems(of: files).first?.hasSuffix("reached slot 16, but it ends at slot 12") == true)
        for name in try files.names(startingWith: "changes-") { files.remove(name) }
        #expect(try restore(files, to: nil).hasSuffix("--to=1") && problems(of: files).count == 1)
    }

    @Test("segments after the recorded end, as a crash or an older release leaves them, are restored")
    func segmentsAfterEnd() throws {
        let (files, items) = (MemoryDestination(), try items())
        _ = try MemoryStore().read { try series(files).add($0, at: Self.start) {} }
        var writer = try ArchiveWriter(series(files))
        try writer.add(segment(1...4, of: items), at: Self.start + 20)
        try writer.recordEnd()
        try writer.add(segment(5...8, of: items), at: Self.start + 21)
        #expect(try restore(files, to: nil).hasPrefix("r8 ") && problems(of: files).isEmpty)
        writer = try ArchiveWriter(series(files))
        try writer.add(segment(9...16, of: items), at: Self.start + 22)
        try writer.recordEnd()
        #expect(try files.names(startingWith: "archive-").map { StoredEnd(name: $0)?.slot } == [16])
    }

    @Test("a backup that a fast clock has named does not hide the segments after it")
    func fastClock() throws {
        #expect(restore(try archiveWithEnds(backupTime: Self.start + 9_000_000), to: nil).hasPrefix("r16 "))
    }

    @Test("the files of release 0.4 restore, unless two histories overlap in them")
    func earlierFormat() throws {
        let files = MemoryDestination(["a-ff-\(UTCTime(unixSeconds: Self.start).compact)-r1.backup"])
        func add(_ items: ArraySlice<AppliedCommands.Item>) throws {
            try addWithoutTimeline(items, to: files, at: Self.start)
        }
        for part in [0..<6, 6..<16] { try add(try items()[part]) }
        #expect(restore(files, to: nil) == "r16 \(Array(4...12))")
        try add(try items(variant: 1)[0..<10])
        #expect(restore(files, to: nil).contains("different histories"))
    }

    @Test("small segments are merged, and the archive is complete at each step")
    func merging() throws {
        let (files, items) = (MemoryDestination(pageSize: 1000), try items(puts: 200))
        _ = try MemoryStore().read { try series(files).add($0, at: Self.start) {} }
        var writer = try ArchiveWriter(series(files))
        for slot in 1...items.count {
            try writer.add(segment(slot...slot, of: items), at: Self.start + slot)
            writer.deleteSomeMergedSegments()
            if slot % 7 == 1 { #expect(restore(files, to: nil).hasPrefix("r\(items[slot - 1].revision) ")) }
        }
        for _ in 0..<32 { writer.deleteSomeMergedSegments() }
        #expect(try files.all.count == 1 + 3 + items.count % 64 && problems(of: files).isEmpty)
    }

    @Test("a restart finds a gap that no backup has followed", arguments: [0, 5])
    func openGap(secondsAfterBackup: Int) throws {
        let (files, items, time) = (MemoryDestination(), try items(), Self.start + secondsAfterBackup)
        _ = try MemoryStore().read { try series(files).add($0, at: Self.start) {} }
        // By name, slot 10 comes before slot 4. A merged segment comes after the remains of its parts.
        for slots in [1...3, 4...9, 10...10, 12...12] {
            try series(files).add(segment(slots, of: items), at: time)
        }
        try series(files).add(segment(11...13, of: items), at: time + 1)
        #expect(try !ArchiveWriter(series(files)).hasFoundOpenGap)

        try series(files).add(segment(15...16, of: items), at: time + 2)
        _ = try MemoryStore().read { try series(files).add($0, at: time + 2) {} }
        #expect(try ArchiveWriter(series(files)).hasFoundOpenGap)
        _ = try MemoryStore().read { try series(files).add($0, at: time + 3) {} }
        let writer = try ArchiveWriter(series(files))
        #expect(!writer.hasFoundOpenGap && writer.lastSlot == 16)
    }

    @Test("only a backup that begins after a gap closes it")
    func closingGaps() throws {
        let state = BackupState(intervalSeconds: 3600, archiveIntervalSeconds: 1)
        let backup = try MemoryStore().read { try series(MemoryDestination()).add($0, at: Self.start) {} }
        state.onArchiveSuccess(at: Self.start)
        _ = state.closingGaps {
            state.onArchiveGap()
            return backup
        }
        state.onArchiveSuccess(at: Self.start + 1)
        #expect(state.hasOpenGap && state.archiveFailure == nil)
        state.onArchiveSuccess(at: Self.start + 31)
        #expect(state.archiveFailure?.contains("gap") == true)
        _ = state.closingGaps { backup }
        #expect(!state.hasOpenGap && state.archiveFailure == nil)
    }

    @Test("a restore does not list the segments before its backup")
    func listing() throws {
        let files = try archive()
        for age in 1...500 {
            for member in ["a", "b"] {
                let time = UTCTime(unixSeconds: Self.start - 4000 - age).compact
                try files.store("changes-\(member)-\(Self.timeline)-\(time)-s0_0.archive", [])
            }
        }
        let before = files.listedNames.load(ordering: .relaxed)
        #expect(restore(files, to: nil).hasPrefix("r16"))
        let listed = files.listedNames.load(ordering: .relaxed) - before
        #expect(listed < 20)
    }

    @Test("the queue drops its oldest segments when the destination does not keep up")
    func queue() {
        let queue = ArchiveQueue(maxBytes: 250)
        for slot in UInt64(1)...5 {
            queue.add(
                AppliedCommands(
                    slots: slot...slot, previous: .unknown,
                    items: [
                        .init(
                            slot: slot, revision: 1, unixMilliseconds: 0, link: .unknown,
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
            ("-2m", -120_000), ("1d", -86_400_000), ("2026-01-02 9:00 -0300", 0),
            ("2026-01-02 13:00:00 +0100 CET", 0),
        ] {
            #expect(
                try PointInTime(text, now: noon) == .time(unixMilliseconds: noon + Int64(offset)), "\(text)")
        }
        #expect(try PointInTime("17") == .revision(17))
        for text in [
            "", "0", "-3", "yesterday", "2026-02-30T00:00:00Z", "2026-01-02", "2026-01-02T24:00Z",
            "2026-01-02T12:00+1", "2026-01-02 9:00 PM", "2026-01-02 9:00 CET", "99999999999999999999",
        ] {
            #expect(throws: UsageError.self, "\(text)") { try PointInTime(text) }
        }
    }
}
