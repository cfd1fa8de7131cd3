import Coordination
import Testing

@testable import ZooKeeperDialect

@Suite("Without a quorum") struct ReadOnlyTests {
    private static func harness() throws -> SessionHarness {
        var settings = ZooKeeperSettings()
        settings.servesReadsAlone = true
        return try SessionHarness(settings)
    }

    /// Until only reads are served.
    private func loseQuorum(_ harness: SessionHarness) {
        harness.service.loseLeader()
        let now = TrafficRecord.clock
        harness.server.lookAtQuorum(at: now)
        #expect(!harness.server.isReadOnly)
        harness.server.lookAtQuorum(at: now + 2000)
        #expect(harness.server.isReadOnly)
        harness.loop.run()
    }

    @Test("an election sends nobody away, and a longer silence begins once what ends with the next leader")
    func mode() {
        var mode = ReadOnlyMode(tickTime: 3000)
        #expect(mode.look(hasLeader: true, hasState: true, at: 0) == nil)
        #expect(mode.look(hasLeader: false, hasState: true, at: 1000) == nil)
        #expect(mode.look(hasLeader: true, hasState: true, at: 3000) == nil)
        #expect(mode.look(hasLeader: false, hasState: true, at: 4000) == nil)
        #expect(mode.look(hasLeader: false, hasState: true, at: 6999) == nil)
        #expect(mode.look(hasLeader: false, hasState: true, at: 7000) == .began)
        #expect(mode.look(hasLeader: false, hasState: true, at: 8000) == nil)
        #expect(mode.isOn)
        #expect(mode.look(hasLeader: true, hasState: true, at: 9000) == .ended)
        #expect(mode.look(hasLeader: true, hasState: true, at: 9001) == nil)
    }

    @Test("who has applied nothing does not pass for an empty tree")
    func empty() {
        var mode = ReadOnlyMode(tickTime: 1)
        for now in stride(from: Int64(0), to: 10_000, by: 1000) {
            #expect(mode.look(hasLeader: false, hasState: false, at: now) == nil)
        }
    }

    @Test("clients that ask for it read what is there, and are told that nothing can be written")
    func reads() throws {
        let harness = try Self.harness()
        let earlier = try harness.client()
        _ = try earlier.ask(.create("/a", "1"))
        loseQuorum(harness)
        #expect(!earlier.isOpen)
        let client = try harness.client(readOnly: true)
        #expect(client.session?.readOnly == true)
        #expect(
            try client.ask(
                .get("/a"), .set("/a", "2"), .create("/b"), .sync(bytes("/a")), .multi([]), .get("/a"))
                == ["data 1", "notReadOnly", "notReadOnly", "notReadOnly", "notReadOnly", "data 1"])
        #expect(try client.ask(.closeSession) == ["done"])
        #expect(!client.isOpen)
    }

    @Test("clients that want to write are sent away without a word")
    func writers() throws {
        let harness = try Self.harness()
        _ = try harness.client().ask(.create("/a", "1"))
        loseQuorum(harness)
        let client = try harness.client()
        #expect(client.session == nil)
        #expect(!client.isOpen)
    }

    @Test("a session goes on here and afterwards, and only with its password")
    func session() throws {
        let harness = try Self.harness()
        let first = try harness.client()
        _ = try first.ask(.create("/mine", ""))
        loseQuorum(harness)
        var stolen = try #require(first.session)
        stolen.password = [UInt8](repeating: 7, count: 16)
        #expect(try harness.client(stolen, readOnly: true).session?.timeout == 0)
        let reading = try harness.client(first.session, readOnly: true)
        #expect(reading.session?.session == first.session?.session)

        harness.service.findLeader()
        harness.server.lookAtQuorum(at: TrafficRecord.clock)
        harness.loop.run()
        #expect(!reading.isOpen)
        let again = try harness.client(reading.session, readOnly: true)
        #expect(again.session?.readOnly == false)
        #expect(try again.ask(.get("/mine"), .set("/mine", "1")) == ["data ", "version 1"])
    }

    @Test("a session with an ephemeral znode is resumed only with a quorum")
    func lockHolder() throws {
        let harness = try Self.harness()
        let holder = try harness.client()
        _ = try holder.ask(.create("/lock", "", .ephemeral))
        loseQuorum(harness)
        let refused = try harness.client(holder.session, readOnly: true)
        #expect(refused.session == nil && !refused.isOpen)

        harness.service.findLeader()
        harness.server.lookAtQuorum(at: TrafficRecord.clock)
        harness.loop.run()
        #expect(try harness.client(holder.session, readOnly: true).ask(.get("/lock")) == ["data "])
    }

    @Test("a session that began here is over where there is a quorum")
    func passingSession() throws {
        let harness = try Self.harness()
        _ = try harness.client().ask(.create("/a", "1"))
        loseQuorum(harness)
        let reading = try harness.client(readOnly: true)
        harness.service.findLeader()
        harness.server.lookAtQuorum(at: TrafficRecord.clock)
        harness.loop.run()
        #expect(try harness.client(reading.session, readOnly: true).session?.timeout == 0)
    }

    @Test("a reader that says nothing for as long as its session may last is let go")
    func silence() throws {
        let harness = try Self.harness()
        _ = try harness.client().ask(.create("/a", "1"))
        loseQuorum(harness)
        let client = try harness.client(readOnly: true)
        let now = TrafficRecord.clock
        for (milliseconds, isOpen) in [(1_000, true), (10_900, true), (11_100, false)] as [(Int64, Bool)] {
            harness.server.lookAtQuorum(at: now + milliseconds)
            harness.loop.run()
            #expect(client.isOpen == isOpen)
        }
    }
}
