import Coordination
import Testing

@testable import ZooKeeperDialect

@Suite("ZooKeeper's clients that ask for too much") struct GreedyClientTests {
    @Test("a client that claims to have seen everything there will ever be has its watches set")
    func watchesFromTheFuture() throws {
        let client = try SessionHarness().client()
        var watches = RearmedWatches(relativeZxid: .max)
        watches.persistent = [bytes("/")]
        watches.persistentRecursive = [bytes("/")]
        #expect(try client.ask(.setWatches(watches)) == ["done"])
        #expect(try client.ask(.create("/a")).contains("created /a"))
    }

    @Test("a client is known by so much and no more, as that goes into the log with each of its changes")
    func identities() throws {
        let client = try SessionHarness().client()
        let user = String(repeating: "u", count: 5_000)
        for number in 1...3 {
            let credentials = bytes("\(user)\(number):secret")
            #expect(try client.ask(.auth(scheme: bytes("digest"), credentials: credentials)) == ["done"])
        }
        #expect(
            try client.ask(.auth(scheme: bytes("digest"), credentials: bytes("\(user)4:secret")))
                == ["authenticationFailed"])
        #expect(!client.isOpen)
    }

    @Test("one request that reads the same large node again and again is refused")
    func repeatedRead() throws {
        let client = try SessionHarness().client()
        _ = try client.ask(.create("/large", String(repeating: "x", count: 1_000_000)))
        let reads = [MultiReadOperation](repeating: .getData(bytes("/large")), count: 70)
        #expect(try client.ask(.multiRead(reads), .ping) == ["marshallingError", "done"])
    }

    @Test(
        "a client that takes nothing has no more than a few answers waiting, and gets all of them when it does"
    )
    func slowReader() throws {
        let harness = try SessionHarness()
        let client = try harness.client()
        _ = try client.ask(.create("/large", String(repeating: "x", count: 100_000)))
        client.takes(false)
        let requests = (1...100).map { ZooKeeperRequest.get("/large").frame(xid: $0) }
        try client.send(requests.flatMap(\.self))
        let connection = try #require(harness.server.endpoint(on: harness.loop).connections.values.first)
        #expect((100_000...2_000_000).contains(connection.output.bytes.count))
        let first = try client.receive()
        #expect(first.count <= 200_000)
        client.takes(true)
        #expect(try ReceivedFrame.all(in: first + client.receive()).count == 100)
    }

    @Test(
        "a long answer leaves in pieces, between which others are answered, and whole before the connection ends"
    )
    func longAnswer() throws {
        let harness = try SessionHarness()
        let (greedy, other) = (try harness.client(), try harness.client())
        _ = try greedy.ask(.create("/large", String(repeating: "x", count: 900_000)))
        try greedy.send(ZooKeeperRequest.get("/large").frame(xid: 7))
        var received = try #require(try greedy.receivePiece())
        #expect(received.count < 200_000)
        #expect(try other.ask(.create("/small")) == ["path /small"])
        received += try greedy.receive()
        #expect(try ReceivedFrame.all(in: received).count == 1)

        try greedy.send(
            ZooKeeperRequest.get("/large").frame(xid: 8) + ZooKeeperRequest.closeSession.frame(xid: 9))
        #expect(try ReceivedFrame.all(in: greedy.receive()).count == 2)
        #expect(!greedy.isOpen)
    }

    @Test("a client that does not ask for a session is not waited for")
    func silence() throws {
        let harness = try SessionHarness()
        let (silent, other) = (try harness.connect(), try harness.client())
        let endpoint = harness.server.endpoint(on: harness.loop)
        endpoint.endSilentStrangers(at: TrafficRecord.clock + 9_000)
        #expect(silent.isOpen)
        endpoint.endSilentStrangers(at: TrafficRecord.clock + 11_000)
        harness.loop.run()
        #expect(!silent.isOpen && other.isOpen)
    }
}
