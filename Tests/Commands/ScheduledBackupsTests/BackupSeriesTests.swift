import Coordination
import Synchronization
import Testing
import TextForms

@testable import ScheduledBackups

@Suite("Scheduled backups") struct BackupSeriesTests {
    private final class Names: BackupDestination {
        let stored: Mutex<[String]>
        init(_ names: [String]) { stored = Mutex(names) }
        var description: String { "memory" }
        func names(startingWith prefix: String) -> [String] {
            stored.withLock { $0.filter { $0.hasPrefix(prefix) } }
        }
        func store(_ name: String, from next: () throws -> [UInt8]?) { stored.withLock { $0.append(name) } }
        func store(_ name: String, _ bytes: [UInt8]) { store(name) { nil } }
        func read(_ name: String, into receive: @escaping ([UInt8]) throws -> Void) {}
        func remove(_ name: String) { stored.withLock { $0.removeAll { $0 == name } } }
    }

    private func name(day: Int, revision: Int) -> String { "a-ff-2026010\(day)T000000Z-r\(revision).backup" }

    @Test("only the member's own oldest backups are deleted")
    func retention() throws {
        let others = [
            "a-ff-notes.backup", "a-ee-20260101T000000Z-r1.backup", "b-ff-20260101T000000Z-r1.backup",
        ]
        let own = [(1, 4), (2, 5), (3, 6), (4, 7), (5, 7)].map { name(day: $0, revision: $1) }
        let destination = Names(others + own)
        let series = BackupSeries(destination, member: "a", clusterID: 0xFF, keep: 2)
        try series.prune(after: try #require(try series.entries().last))
        #expect(destination.stored.withLock { $0 } == others + [own[3], own[4]])
    }

    @Test("backups from before a loss of data stay, also when the revision has caught up")
    func lostData() throws {
        let own = [(1, 8), (2, 9), (3, 1), (4, 7), (5, 20), (6, 30)].map { name(day: $0, revision: $1) }
        let destination = Names([])
        let series = BackupSeries(destination, member: "a", clusterID: 0xFF, keep: 2)
        var reported: [String?] = []
        for name in own {
            destination.store(name) { nil }
            reported.append(try series.prune(after: try #require(try series.entries().last))?.name)
        }
        #expect(destination.stored.withLock { $0 } == [own[0], own[1], own[2], own[4], own[5]])
        #expect(reported == [nil, nil, own[1], own[1], own[1], own[1]])
    }

    @Test("a backup from the same second as a loss of data stays")
    func lostDataWithinOneSecond() throws {
        let before = name(day: 1, revision: 6)
        let destination = Names([before])
        let series = BackupSeries(destination, member: "a", clusterID: 0xFF, keep: 1)
        let second = try #require(try series.entries().last).unixSeconds
        let empty = try series.add(try MemoryStore().openView(), at: second) {}
        #expect(try series.prune(after: empty)?.name == before)
        destination.store(name(day: 2, revision: 11)) { nil }
        #expect(try series.prune(after: try #require(try series.entries().last))?.name == before)
    }

    @Test("the latest backup stays even if the clock has gone back")
    func clock() throws {
        let destination = Names([name(day: 1, revision: 9), name(day: 8, revision: 8)])
        let series = BackupSeries(destination, member: "a", clusterID: 0xFF, keep: 1)
        try series.prune(after: try series.entries()[0])
        #expect(destination.stored.withLock { $0 } == [name(day: 1, revision: 9)])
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
