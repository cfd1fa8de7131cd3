import Automata
import Testing

@testable import ConsulDialect

@Suite("Which client agents a leader takes for failed") struct AgentLivenessTests {
    private struct Server {
        var liveness = AgentLiveness()
        var now = Instant.zero

        /// Returns the verdicts of that many seconds.
        mutating func run(
            _ seconds: Int, hasLeader: Bool = true, isLeader: Bool = true, hearing node: String? = nil
        )
            -> [AgentLiveness.Verdict]
        {
            (0..<seconds).flatMap { _ in
                now = now + .seconds(1)
                if let node { liveness.onHeartbeat(of: node) }
                return liveness.onTick(at: now, hasLeader: hasLeader, isLeader: isLeader)
            }
        }
    }

    @Test("an agent fails after 8 s of silence, and its node is removed after 72 hours")
    func silence() {
        var server = Server()
        #expect(server.run(60, hearing: "a") == [])
        #expect(server.run(6) == [])
        #expect(server.run(1) == [.failed(node: "a")])
        #expect(server.run(3) == [.failed(node: "a")])
        server.liveness.onFailed("a")
        #expect(server.run(72 * 3600 - 12) == [])
        #expect(server.run(1) == [.abandoned(node: "a")])
    }

    @Test("the time in which a server was frozen or had no leader does not count")
    func interruptions() {
        var server = Server()
        _ = server.run(10, hearing: "a")
        server.now = server.now + .seconds(600)
        #expect(server.run(2) == [])
        #expect(server.run(600, hasLeader: false, isLeader: false) == [])
        #expect(server.run(4) == [])
    }

    @Test("a new leader waits 4 s before it fails the agents that were silent or that it has never heard")
    func newLeader() {
        var server = Server()
        _ = server.run(1, isLeader: false, hearing: "silent")
        #expect(server.run(60, isLeader: false, hearing: "alive") == [])
        #expect(server.run(1) == [])
        for node in ["silent", "unheard", "alive"] { server.liveness.onFound(node, isPassing: true) }
        #expect(server.run(3) == [])
        let verdicts = server.run(1)
        #expect(
            verdicts.count == 2 && verdicts.contains(.failed(node: "silent"))
                && verdicts.contains(.failed(node: "unheard")))
    }
}
