import Coordination
import Testing

@Suite("The tree as keys") struct TreeMirrorTests {
    private let tree: TreeHarness

    init() throws { tree = try TreeHarness() }

    private func keys() throws -> [String] { try tree.space.list("/zk/", "/zk0") }

    @Test("what is there when it begins, and every change from then on, is a key at the same revision")
    func follows() throws {
        try tree.create("/a", "1")
        try tree.apply(.mirror(bytes("/zk")))
        #expect(try keys() == ["/zk/a=1@3"])
        try tree.set("/a", "2")
        #expect(try tree.stat("/a").modRevision == 4)
        try tree.create("/a/b")
        try tree.delete("/a/b")
        #expect(try keys() == ["/zk/a=2@4"])
        let events = tree.space.allEvents.filter { $0.space == .keyValue }.map {
            "\($0.kind) \(text($0.keyValue.key))"
        }
        #expect(events == ["put /zk/a", "put /zk/a", "put /zk/a/b", "delete /zk/a/b"])
    }

    @Test("changes that take effect together are at one revision, also as keys")
    func together() throws {
        try tree.apply(.mirror(bytes("/zk")))
        _ = try tree.change([
            .create("/a", "1"), .create("/b", "2"), .setData(bytes("/a"), bytes("3"), version: nil),
        ])
        #expect(try keys() == ["/zk/a=3@2", "/zk/b=2@2"])
    }

    @Test("what not everybody may read is no key")
    func access() throws {
        try tree.apply(.mirror(bytes("/zk")))
        let mine = [AccessEntry(.all, ClientIdentity("ip", "127.0.0.1"))]
        try tree.create("/secret", access: mine)
        try tree.create("/open", "1")
        #expect(try keys() == ["/zk/open=1@3"])
        try tree.change(.setAccess(bytes("/open"), mine, version: nil))
        #expect(try keys().isEmpty)
    }

    @Test("the end of a session takes its nodes' keys, and the end of the mirror takes all")
    func ends() throws {
        try tree.apply(.mirror(bytes("/zk")))
        try tree.create("/stays")
        try tree.create("/goes", kind: .ephemeral)
        try tree.space.apply(FamilyLeaseExpiry(leases: [tree.client.session.lease(over: 1)]).command)
        #expect(try keys() == ["/zk/stays=@2"])
        try tree.apply(.mirror([]))
        #expect(try keys().isEmpty)
        #expect(try tree.children("/") == ["stays", "zookeeper"])
    }
}
