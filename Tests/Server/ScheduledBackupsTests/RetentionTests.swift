import Coordination
import Testing
import TextForms

@testable import ScheduledBackups

@Suite("Retention") struct RetentionTests {
    private static let hour: Int = 3600
    private let timeline = Timeline(clusterID: 0xFF, nonce: 0xA)

    private func time(_ hours: Int) -> String {
        UTCTime(unixSeconds: 1_800_000_000 + hours * Self.hour).compact
    }

    private func backup(_ series: String = "a-ff.a", hour: Int, revision: Int) -> String {
        "\(series)-\(time(hour))-r\(revision).backup"
    }

    private func segment(_ series: String = "a-ff.a", hour: Int, slot: Int) -> String {
        "changes-\(series)-\(time(hour))-s\(slot)_\(slot).archive"
    }

    /// Stores an empty backup and prunes as a member does. Returns whether that has reported a loss of data.
    @discardableResult private func add(_ name: String, to series: BackupSeries) throws -> Bool {
        try series.destination.store(name, [])
        let loss: StoredBackup? = try series.prune(after: try #require(StoredBackup(name: name)))
        try series.pruneSegments()
        return loss != nil
    }

    @Test("backups that a fast clock has named expire in their turn", arguments: [3, 9000])
    func fastClock(aheadHours: Int) throws {
        let files = MemoryDestination()
        let series = BackupSeries(files, member: "a", timeline: timeline, keep: 6)
        let names: [String] = (1...12).map {
            backup(hour: $0 + ((2...3).contains($0) ? aheadHours : 0), revision: $0)
        }
        for (index, name) in names.enumerated() {
            #expect(try !add(name, to: series))
            #expect(files.all == names[...index].suffix(6).sorted())
        }
    }

    @Test("the schedule does not continue from a backup that a fast clock has named")
    func latestBackup() throws {
        let names: [String] = [backup(hour: 1, revision: 1), backup(hour: 9000, revision: 2)]
        let series = BackupSeries(MemoryDestination(names), member: "a", timeline: timeline, keep: 2)
        #expect(try series.latestBackup(at: 1_800_000_000 + 2 * Self.hour)?.name == names[0])
    }

    @Test("segments stay as long as a backup that a fast clock has named needs them")
    func segmentsOfFastClock() throws {
        let segments: [String] = [
            segment(hour: 9001, slot: 1), segment(hour: 2, slot: 2), segment(hour: 4, slot: 3),
        ]
        let files = MemoryDestination(segments + [backup(hour: 9000, revision: 1)])
        let series = BackupSeries(files, member: "a", timeline: timeline, keep: 2)
        try add(backup(hour: 3, revision: 3), to: series)
        #expect(try files.names(startingWith: "changes-") == segments.sorted())
        try add(backup(hour: 5, revision: 4), to: series)
        #expect(try files.names(startingWith: "changes-") == [segments[2]])
    }

    @Test("a clock that is behind does not expose the backups from before a loss of data")
    func slowClock() throws {
        let kept: [String] = [backup(hour: 1, revision: 8), backup(hour: 2, revision: 1)]
        let files = MemoryDestination(kept)
        let series = BackupSeries(files, member: "a", timeline: timeline, keep: 1)
        #expect(try add(backup(hour: -9000, revision: 20), to: series))
        #expect(Set(kept).isSubset(of: files.all))
    }

    @Test("a backup from before a loss of data stays if the clock has gone back with the data")
    func revertedMachine() throws {
        let before: String = backup(hour: 2, revision: 8)
        let files = MemoryDestination([before])
        let series = BackupSeries(files, member: "a", timeline: timeline, keep: 1)
        for (hour, revision) in [(1, 1), (3, 2), (4, 20)] {
            try add(backup(hour: hour, revision: revision), to: series)
        }
        #expect(files.all.contains(before))
    }

    @Test("only the files of this timeline's former members expire, once enough newer backups exist")
    func formerMembers() throws {
        let expiring: [String] = [
            backup("gone-ff.a", hour: 0, revision: 1), segment("gone-ff.a", hour: 9000, slot: 7),
            "archive-gone-ff.a-\(time(0))-s7.end", backup("gone-ff.a", hour: 1, revision: 1) + ".7.tmp",
        ]
        let staying: [String] =
            ["down-ff.a", "gone-ee.a", "gone-ff.b", "gone-ff"].flatMap {
                [backup($0, hour: 0, revision: 1), segment($0, hour: 0, slot: 1)]
            } + [
                segment("gone-ff.a", hour: 0, slot: 8), backup("newer-ff.a", hour: 0, revision: 2),
                backup("lost-ff.a", hour: 0, revision: 1), backup("lost-ff.a", hour: 1, revision: 0),
            ]
        let (files, store) = (MemoryDestination(expiring + staying), MemoryStore())
        let series = BackupSeries(files, member: "a", timeline: timeline, keep: 2)
        try store.write { try AppliedState.setSlot(7, in: $0) }
        func others(afterBackupAt hour: Int, members: [String]) throws -> [String] {
            _ = try store.read { try series.add($0, at: 1_800_000_000 + hour * Self.hour) {} }
            try series.pruneFormerMembers(of: members)
            return files.all.filter { !$0.hasPrefix("a-") }
        }
        #expect(try others(afterBackupAt: 2, members: ["a", "down"]) == (expiring + staying).sorted())
        #expect(try others(afterBackupAt: 3, members: ["a", "down", ""]) == (expiring + staying).sorted())
        #expect(try others(afterBackupAt: 4, members: []) == (expiring + staying).sorted())
        #expect(try others(afterBackupAt: 5, members: ["a", "down"]) == staying.sorted())
    }
}
