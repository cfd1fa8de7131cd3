import Coordination
import Testing

@testable import ZooKeeperDialect

@Suite("Handshakes of a starting server") struct HeldHandshakeTests {
    @Test("a session is opened or resumed only after the release, and operators are answered before it")
    func held() throws {
        var settings = ZooKeeperSettings()
        settings.answeredWords = ["ruok"]
        let harness = try SessionHarness(settings)
        let earlier = try harness.client()
        harness.server.holdHandshakes()
        let clients = [try harness.client(), try harness.client(earlier.session)]
        #expect(clients.allSatisfy { $0.isOpen && $0.session == nil })
        #expect(earlier.isOpen)
        let monitor = try harness.connect()
        try monitor.send(bytes("ruok"))
        #expect(try monitor.receive() == bytes("imok"))

        harness.server.releaseHandshakes()
        let responses = try clients.flatMap { try ReceivedFrame.bodies(in: $0.receive()) }
        #expect(
            try responses.map { try ConnectResponse($0).session == earlier.session?.session } == [
                false, true,
            ])
        #expect(try clients[0].ask(.create("/a", "1"), .get("/a")).last == "data 1")
        #expect(try harness.client().session != nil)
    }

    @Test("a client that has left meanwhile does not take its session back")
    func abandoned() throws {
        let harness = try SessionHarness()
        let earlier = try harness.client()
        harness.server.holdHandshakes()
        try harness.client(earlier.session).vanish()
        harness.loop.run()
        harness.server.releaseHandshakes()
        harness.loop.run()
        #expect(try earlier.ask(.create("/a", "1"), .get("/a")).last == "data 1")
    }
}
