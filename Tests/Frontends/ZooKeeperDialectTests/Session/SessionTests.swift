import Coordination
import Testing

@testable import ZooKeeperDialect

@Suite("Sessions of ZooKeeper's clients") struct SessionTests {
    @Test("requests that come at once are answered in order, each as if those before it were done")
    func pipeline() throws {
        let client = try SessionHarness().client()
        let heard = try client.ask(
            .create("/a", "1"), .get("/a"), .set("/a", "2"), .get("/a"), .delete("/a"), .get("/a"),
            .create("/b"))
        #expect(heard == ["path /a", "data 1", "version 1", "data 2", "done", "noNode", "path /b"])
    }

    @Test("what is asked before the session is there waits for it")
    func early() throws {
        let harness = try SessionHarness()
        let client = try harness.connect()
        let request = ConnectRequest(timeout: 10_000, readOnly: false).frame
        try client.send(
            request + ZooKeeperRequest.create("/a").frame(xid: 1) + ZooKeeperRequest.get("/a").frame(xid: 2))
        let frames = try ReceivedFrame.bodies(in: client.receive())
        #expect(frames.count == 3)
        #expect(try ConnectResponse(frames[0]).timeout == 10_000)
        #expect(try ReceivedFrame(frames[2]).header.error == 0)
    }

    @Test("a client hears of a change before it sees what came of it, its own changes included")
    func watchesFirst() throws {
        let harness = try SessionHarness()
        let (one, other) = (try harness.client(), try harness.client())
        _ = try one.ask(.create("/a", "1"))
        #expect(try other.ask(.get("/a", watch: true), .children("/a", watch: true)) == ["data 1", ""])
        _ = try one.ask(.set("/a", "2"), .create("/a/b"), .create("/a/c"))
        #expect(try other.ask(.get("/a")) == ["changed /a", "children of /a", "data 2"])
        #expect(
            try other.ask(.get("/a", watch: true), .set("/a", "3")) == ["data 2", "changed /a", "version 2"])
    }

    @Test("a watch that is set again at once springs for each change")
    func setAgain() throws {
        let client = try SessionHarness().client()
        let heard = try client.ask(
            .create("/a"), .get("/a", watch: true), .set("/a", "1"), .get("/a", watch: true), .delete("/a"))
        #expect(heard == ["path /a", "data ", "changed /a", "version 1", "data 1", "deleted /a", "done"])
    }

    @Test("a session that is silent ends, and its nodes with it; one that pings stays")
    func expiry() throws {
        let harness = try SessionHarness()
        let (silent, lively) = (try harness.client(), try harness.client())
        _ = try silent.ask(.create("/silent", "", .ephemeral))
        _ = try lively.ask(.create("/lively", "", .ephemeral), .children("/", watch: true))
        silent.vanish()
        for _ in 0..<3 {
            harness.pass(milliseconds: 3_000)
            #expect(try lively.ask(.ping) == ["done"])
        }
        harness.pass(milliseconds: 2_000)
        #expect(try lively.ask(.children("/")) == ["children of /", "lively zookeeper"])
        #expect(try harness.client(silent.session).session?.timeout == 0)
    }

    @Test("a session that is much shorter than a tick stays while its client pings")
    func longTick() throws {
        var settings = ZooKeeperSettings()
        (settings.tickTime, settings.minSessionTimeout) = (60_000, 4_000)
        let harness = try SessionHarness(settings)
        let client = try harness.client()
        for _ in 0..<4 {
            harness.pass(milliseconds: 3_000)
            #expect(try client.ask(.ping) == ["done"])
        }
        #expect(try harness.client(client.session).session?.timeout == 10_000)
    }

    @Test("a session has its full time from when it was heard last, though its connection ended right then")
    func heardBeforeEnd() throws {
        let harness = try SessionHarness()
        let client = try harness.client()
        harness.pass(milliseconds: 6_000)
        _ = try client.ask(.ping)
        client.vanish()
        harness.pass(milliseconds: 9_000)
        #expect(try harness.client(client.session).session?.timeout == 10_000)
    }

    @Test("a session goes on over another connection, which ends the first; without its password it does not")
    func resumed() throws {
        let harness = try SessionHarness()
        let first = try harness.client()
        _ = try first.ask(.create("/mine", "", .ephemeral))
        var stranger = try #require(first.session)
        stranger.password[0] ^= 1
        #expect(try harness.client(stranger).session?.timeout == 0)
        #expect(first.isOpen)
        let second = try harness.client(first.session)
        #expect(second.session?.session == first.session?.session)
        #expect(!first.isOpen)
        #expect(try second.ask(.closeSession) == ["done"])
        #expect(!second.isOpen)
        #expect(try harness.client().ask(.children("/")) == ["zookeeper"])
    }

    @Test(
        "a client that has seen what this cluster never had is told that its session is over, and begins anew"
    )
    func fromElsewhere() throws {
        let harness = try SessionHarness()
        let client = try harness.client(try harness.client().session, lastZxidSeen: 1_000)
        #expect(client.session?.timeout == 0)
        #expect(!client.isOpen)
        #expect(try harness.client(lastZxidSeen: 1_000).isOpen)
    }

    @Test("watches that last are told what they missed, once they are set again")
    func missed() throws {
        let harness = try SessionHarness()
        let (watcher, other) = (try harness.client(), try harness.client())
        _ = try other.ask(.create("/a"))
        _ = try watcher.ask(.addWatch(bytes("/a"), isRecursive: true), .get("/a"))
        watcher.vanish()
        _ = try other.ask(.create("/a/b"), .set("/a/b", "1"), .create("/c"), .delete("/a/b"))
        var watches = RearmedWatches(relativeZxid: 2)
        watches.persistentRecursive = [bytes("/a")]
        let again = try harness.client(watcher.session)
        #expect(
            try again.ask(.setWatches(watches)) == ["created /a/b", "changed /a/b", "deleted /a/b", "done"])
        _ = try other.ask(.create("/a/d"))
        #expect(try again.ask(.ping) == ["created /a/d", "done"])
    }

    @Test("an answer that is too long for its client is an error, where the operator says how long it may be")
    func longAnswer() throws {
        var settings = ZooKeeperSettings()
        settings.maxAnswerBytes = 200
        let client = try SessionHarness(settings).client()
        _ = try client.ask(.create("/a", String(repeating: "x", count: 150)), .create("/b"))
        #expect(try client.ask(.get("/a"), .get("/b")) == ["marshallingError", "data "])
    }

    @Test("a container goes when the last of its children has, and not before it had any")
    func containers() throws {
        let harness = try SessionHarness()
        harness.server.lookAfterTree(on: harness.loop)
        let client = try harness.client()
        _ = try client.ask(
            .change(
                WantedChange(
                    operation: .create(.init(path: bytes("/new"), kind: .container)), wantsStat: true)),
            .change(
                WantedChange(
                    operation: .create(.init(path: bytes("/used"), kind: .container)), wantsStat: true)),
            .create("/used/a"), .delete("/used/a"))
        let status = harness.service.status
        #expect(status.leaderID == status.memberID)
        #expect(try harness.service.read { try TreeReader($0).due(at: 0, limit: 10) } == [bytes("/used")])
    }
}
