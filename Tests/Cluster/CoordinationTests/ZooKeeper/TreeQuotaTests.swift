import Coordination
import Testing

@Suite("Quotas of the tree") struct TreeQuotaTests {
    private let tree: TreeHarness

    init() throws {
        tree = try TreeHarness()
        for path in ["/a", "/a/b"] { try tree.create(path, "12") }
    }

    private func limit(_ path: String, _ text: String = "count=-1,bytes=-1") throws {
        var parent = "/zookeeper/quota"
        for name in path.split(separator: "/") {
            parent += "/" + name
            if try tree.node(parent) == nil { try tree.create(parent) }
        }
        try tree.create(parent + "/zookeeper_limits", text)
        if try tree.node(parent + "/zookeeper_stats") == nil {
            try tree.create(parent + "/zookeeper_stats", "?")
        }
    }

    private func usage(_ path: String) throws -> String {
        let node = try #require(try tree.node("/zookeeper/quota" + path + "/zookeeper_stats"))
        #expect(node.stat.dataCount == node.data?.count)
        return text(node.data ?? [])
    }

    private func refusal(_ operations: TreeOperation...) throws -> TreeRefusal? {
        try tree.change(operations, enforcingQuotas: true).refusal
    }

    @Test("the usage is of the node and everything below it, as it changes")
    func usage() throws {
        try limit("/a")
        #expect(try usage("/a") == "count=2,bytes=4")
        try tree.create("/a/b/c", "345", kind: .ephemeral)
        try tree.create("/ab", "other")
        #expect(try usage("/a") == "count=3,bytes=7")
        try tree.set("/a/b", "")
        try tree.set("/a", "123456")
        #expect(try usage("/a") == "count=3,bytes=9")
        try tree.apply(.closeSession(tree.client.session, attachment: 1))
        #expect(try usage("/a") == "count=2,bytes=6")
    }

    @Test("a quota above another counts what that one does, and the nearest alone refuses")
    func nested() throws {
        try limit("/a", "countHardLimit=2")
        try limit("/a/b", "countHardLimit=3")
        #expect(try refusal(.create("/a/b/c")) == nil)
        #expect(try usage("/a") == "count=3,bytes=4")
        #expect(try usage("/a/b") == "count=2,bytes=2")
        #expect(try refusal(.create("/a/c")) == .quotaExceeded)
        #expect(try refusal(.create("/a/b/d")) == nil)
        #expect(try refusal(.create("/a/b/e")) == .quotaExceeded)
        try tree.delete("/zookeeper/quota/a/b/zookeeper_limits")
        #expect(try refusal(.create("/a/b/e")) == .quotaExceeded)
        try tree.delete("/a/b/d")
        #expect(try usage("/a") == "count=3,bytes=4")
        // What was counted last stays, and is the client's again.
        #expect(try usage("/a/b") == "count=3,bytes=2")
        #expect(try tree.stat("/zookeeper/quota/a/b/zookeeper_stats").version == 0)
        try tree.set("/zookeeper/quota/a/b/zookeeper_stats", "?")
        #expect(try usage("/a/b") == "?")
    }

    @Test("only hard limits refuse, and only where they are enforced")
    func limits() throws {
        try limit("/a", "count=1,bytes=1=;byteHardLimit=5")
        #expect(try refusal(.create("/a/c", "1")) == nil)
        #expect(try refusal(.create("/a/d", "1")) == .quotaExceeded)
        #expect(try refusal(.create("/a/d")) == nil)
        #expect(try refusal(.setData(bytes("/a"), bytes("123"), version: nil)) == .quotaExceeded)
        #expect(try refusal(.delete(bytes("/a/c"), version: nil), .create("/a/c", "1")) == nil)
        #expect(try refusal(.delete(bytes("/a/c"), version: nil), .create("/a/c", "12")) == .quotaExceeded)
        try tree.create("/a/e", "123")
        try tree.set("/zookeeper/quota/a/zookeeper_limits", "byteHardLimit=9;countHardLimit=-1")
        #expect(try usage("/a") == "count=5,bytes=8")
        #expect(try refusal(.create("/a/f", "1")) == nil)
        #expect(try refusal(.create("/a/g", "1")) == .quotaExceeded)
    }

    @Test("a quota that comes in one command with what it counts is right from then on")
    func together() throws {
        for path in ["/zookeeper/quota/a", "/zookeeper/quota/a/zookeeper_stats"] { try tree.create(path) }
        let limits = "/zookeeper/quota/a/zookeeper_limits"
        let outcome = try refusal(
            .create("/a/x", "1"), .create(limits, "countHardLimit=3"), .create("/a/y", "1"),
            .delete(bytes("/a/x"), version: nil),
            .delete(bytes(limits), version: nil), .create("/a/z", "1"), .create(limits, "countHardLimit=4"))
        #expect(outcome == nil)
        #expect(try usage("/a") == "count=4,bytes=6")
        #expect(try refusal(.create("/a/x")) == .quotaExceeded)
    }

    @Test(
        "text that is no limit limits nothing",
        arguments: [
            "", "x", "countHardLimit", "countHardLimit=", "countHardLimit=-1", "countHardLimit=x", "=1",
            ",;=,",
            "countHardLimit=9223372036854775807", "countHardLimit=1152921504606846976",
            "countHardLimit=99999999999999999999", "countHardLimit==1",
        ])
    func noLimit(text: String) throws {
        try limit("/a", text)
        #expect(try refusal(.create("/a/c", "1")) == nil)
    }

    @Test("neither the root nor ZooKeeper's own nodes have a quota, nor does what only looks like one")
    func none() throws {
        for path in [
            "/zookeeper/quota/zookeeper_limits", "/zookeeper/quota/zookeeper",
            "/zookeeper/quota/zookeeper/zookeeper_limits",
            "/zookeeper/quotax", "/zookeeper/quotax/zookeeper_limits", "/zookeeper/quota/a",
            "/zookeeper/quota/a/xzookeeper_limits",
        ] { #expect(try refusal(.create(path, "countHardLimit=0")) == nil) }
        #expect(
            try refusal(
                .create("/a/x"), .create("/x"), .create("/zookeeper/x"), .create("/zookeeper/quotax/x"))
                == nil)
    }
}
