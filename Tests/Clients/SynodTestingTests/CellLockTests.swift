import SynodClient
import SynodTesting
import Testing

@Suite("The lock of a cell", .timeLimit(.minutes(2))) struct CellLockTests {
    private static let path: String = "/ls/local/job"

    @Test(
        "a connected holder keeps its lock, and a disconnected one stops before the next begins",
        arguments: [0, 20])
    func partition(lockDelaySeconds: Int) async throws {
        try await TestCluster.run { cluster in
            let (host, events) = (cluster.addHost(), Shared<[String]>([]))
            let (cell, other) = (try await host.makeCell(), try await cluster.makeCell())
            let holder = cluster.start {
                try await cell.withLock(Self.path, lockDelay: .seconds(lockDelaySeconds)) { _ in
                    defer { events.update { $0.append("first ends") } }
                    try await untilCancelled()
                }
            }
            await cluster.settle()
            let next = cluster.start {
                try await other.withLock(Self.path) { _ in events.update { $0.append("second begins") } }
            }
            await cluster.advance(by: .seconds(30))
            try await cluster.failOver()
            await cluster.advance(by: .seconds(30))
            host.disconnect()
            await cluster.advance(by: .seconds(lockDelaySeconds + 3))
            #expect(events.value == [])
            await cluster.advance(by: .seconds(11))
            #expect(events.value == ["first ends", "second begins"])
            await cluster.advance(by: .seconds(60))
            #expect(await failure { try await holder.value } == .expired)
            try await next.value
        }
    }

    @Test("on request, the body runs until the session has expired")
    func keepsRunning() async throws {
        try await TestCluster.run { cluster in
            let (host, hasEnded) = (cluster.addHost(), Shared(false))
            let cell = try await host.makeCell()
            let holder = cluster.start {
                try await cell.withLock(Self.path, inJeopardy: .keepRunning) { _ in
                    defer { hasEnded.update { $0 = true } }
                    try await untilCancelled()
                }
            }
            await cluster.settle()
            host.disconnect()
            await cluster.advance(by: .seconds(45))
            #expect(!hasEnded.value)
            await cluster.advance(by: .seconds(15))
            #expect(await failure { try await holder.value } == .expired)
        }
    }
}
