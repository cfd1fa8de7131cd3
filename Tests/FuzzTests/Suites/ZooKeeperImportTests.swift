import HTTP
import Testing

@testable import ZooKeeperDialect

@Suite("Malformed ZooKeeper data files") struct ZooKeeperImportTests {
    @Test("a node with an empty name is refused", arguments: ["/a/", "//", "//a"])
    func emptyName(path: String) {
        let snapshot = JuteSample.snapshot(JuteSample.nodes + [(path, 0)])
        #expect(throws: ApacheDataError.self) { try JuteSample.restore(snapshot: snapshot) }
    }

    @Test("a root that is a container or has a TTL is refused", arguments: [.min, -1 << 56 | 9] as [Int64])
    func temporaryRoot(owner: Int64) {
        let snapshot = JuteSample.snapshot([("", owner)])
        #expect(throws: ApacheDataError.self) { try JuteSample.restore(snapshot: snapshot) }
    }

    @Test("a compressed file is read only up to the memory limit")
    func expansion() throws {
        let compressed = Gzip.compress([UInt8](repeating: 0, count: 200_000))
        try ScratchDirectory.with(["snapshot.1.gz": compressed]) { directory in
            let path = directory + "/snapshot.1.gz"
            let whole = try ApacheFile.contents(of: path, limit: 200_000)
            #expect(whole.count == 200_000)
            #expect(throws: ApacheDataError.self) { try ApacheFile.contents(of: path, limit: 199_999) }
        }
    }
}
