import Coordination
import Testing
import TextForms

@testable import ScheduledBackups

@Suite("Scheduled backups") struct BackupSeriesTests {
    private let timeline = Timeline(clusterID: 0xFF, nonce: 0xA)

    private func name(day: Int, revision: Int) -> String {
        "a-ff.a-2026010\(day)T000000Z-r\(revision).backup"
    }

    @Test("only the member's own oldest backups are deleted")
    func retention() throws {
        let others = [
            "a-ff.a-notes.backup", "a-ee-20260101T000000Z-r1.backup", "a-ff.b-20260101T000000Z-r1.backup",
            "b-ff.a-20260101T000000Z-r1.backup",
        ]
        let own = [(1, 4), (2, 5), (3, 6), (4, 7), (5, 7)].map { name(day: $0, revision: $1) }
        let destination = MemoryDestination(others + own)
        let series = BackupSeries(destination, member: "a", timeline: timeline, keep: 2)
        try series.prune(after: try #require(try series.backups().last))
        #expect(destination.all == (others + [own[3], own[4]]).sorted())
    }

    @Test("a cluster that was upgraded also deletes its backups from before")
    func upgrade() throws {
        let names = [
            "a-ff-20260101T000000Z-r1.backup", "a-ff-20260102T000000Z-r2.backup", name(day: 3, revision: 3),
        ]
        let destination = MemoryDestination(names)
        let series = BackupSeries(destination, member: "a", timeline: timeline, keep: 2)
        try series.prune(after: try #require(try series.backups().last))
        #expect(destination.all == Array(names.dropFirst()))
    }

    @Test("backups from before a loss of data stay, also when the revision has caught up")
    func lostData() throws {
        let own = [(1, 8), (2, 9), (3, 1), (4, 7), (5, 20), (6, 30)].map { name(day: $0, revision: $1) }
        let destination = MemoryDestination([])
        let series = BackupSeries(destination, member: "a", timeline: timeline, keep: 2)
        var reported: [String?] = []
        for name in own {
            try destination.store(name) { nil }
            reported.append(try series.prune(after: try #require(try series.backups().last))?.name)
        }
        #expect(destination.all == [own[0], own[1], own[2], own[4], own[5]])
        #expect(reported == [nil, nil, own[1], own[1], own[1], own[1]])
    }

    @Test("a backup from the same second as a loss of data stays")
    func lostDataWithinOneSecond() throws {
        let before = name(day: 1, revision: 6)
        let destination = MemoryDestination([before])
        let series = BackupSeries(destination, member: "a", timeline: timeline, keep: 1)
        let second = try #require(try series.backups().last).file.unixSeconds
        let empty = try series.add(try MemoryStore().openView(), at: second) {}
        #expect(try series.prune(after: empty)?.name == before)
        try destination.store(name(day: 2, revision: 11)) { nil }
        #expect(try series.prune(after: try #require(try series.backups().last))?.name == before)
    }

    @Test("the latest backup stays even if the clock has gone back")
    func clock() throws {
        let destination = MemoryDestination([name(day: 1, revision: 9), name(day: 8, revision: 8)])
        let series = BackupSeries(destination, member: "a", timeline: timeline, keep: 1)
        try series.prune(after: try series.backups()[0])
        #expect(destination.all == [name(day: 1, revision: 9)])
    }

    @Test("times are read back exactly, and other text is not a time")
    func times() {
        #expect(UTCTime(unixSeconds: 1_369_353_600).compact == "20130524T000000Z")
        #expect(UTCTime.unixSeconds(compact: "20130524T000000Z") == 1_369_353_600)
        for text in ["", "20131324T000000Z", "2013052xT000000Z"] {
            #expect(UTCTime.unixSeconds(compact: text) == nil)
        }
    }

    @Test("the signature equals that of the bucket listing in the examples of S3's documentation")
    func signature() {
        let signer = S3Signer(
            accessKeyID: "example", secretAccessKey: "wJalrXUtnFEMI/K7MDENG/bPxRfiCYEXAMPLEKEY",
            sessionToken: nil,
            region: "us-east-1")
        let (target, headers) = signer.sign(
            "GET", host: "examplebucket.s3.amazonaws.com", path: "/",
            query: ["prefix": "J", "max-keys": "2"], body: [],
            at: 1_369_353_600)
        #expect(target == "/?max-keys=2&prefix=J")
        #expect(
            headers.last?.1.hasSuffix("=34b48302e7b5fa45bde8084f4b7868a86f0a534bc59db6670ed5711ef69dc6f7")
                == true)
    }
}
