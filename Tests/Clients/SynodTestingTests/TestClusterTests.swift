import SynodClient
import SynodTesting
import Testing

@Suite("A test cluster", .timeLimit(.minutes(2))) struct TestClusterTests {
    @Test("a connected holder keeps its lock, and a disconnected one stops before the next begins")
    func partition() async throws {
        try await TestCluster.run { cluster in
            let (host, other, events) = (cluster.addHost(), try cluster.makeClient(), Shared<[String]>([]))
            let holder = cluster.start {
                try await host.makeClient().withLock("l") { _ in
                    defer { events.update { $0.append("first ends") } }
                    try await untilCancelled()
                }
            }
            await cluster.settle()
            async let next: Void = other.withLock("l") { _ in events.update { $0.append("second begins") } }
            await cluster.advance(by: .seconds(60))
            try await cluster.failOver()
            await cluster.advance(by: .seconds(60))
            #expect(events.value == [])
            host.disconnect()
            await cluster.advance(by: .seconds(11))
            #expect(events.value == ["first ends", "second begins"])
            #expect(await failure { try await holder.value } == .expired)
            try await next
        }
    }

    @Test("a wait for a lock times out by the test's clock")
    func timeout() async throws {
        try await TestCluster.run { cluster in
            let (client, code) = (try cluster.makeClient(), Shared<ClientError.Code?>(nil))
            try await client.withLock("l") { _ in
                cluster.start {
                    let failed = await failure {
                        try await client.withLock("l", timeout: .seconds(5)) { _ in }
                    }
                    code.update { $0 = failed }
                }
                await cluster.advance(by: .milliseconds(4_999))
                #expect(code.value == nil)
                await cluster.advance(by: .milliseconds(1))
                #expect(code.value == .timedOut)
            }
        }
    }

    @Test("a write whose response is lost is applied, dropped or delayed as the test says")
    func lostWrites() async throws {
        try await TestCluster.run { cluster in
            let host = cluster.addHost()
            let client = try host.makeClient()
            for (key, write) in [("a", .applied), ("b", .dropped), ("c", .delayed(.seconds(1)))]
                as [(String, TestHost.LostWrite)]
            {
                host.loseNextWriteResponse(write)
                #expect(await failure { try await client.put(key, "") } == .outcomeUnknown)
            }
            #expect(try await client.list(.all).entries.map(\.name) == ["a"])
            await cluster.advance(by: .seconds(1))
            #expect(try await client.list(.all).entries.map(\.name) == ["a", "c"])
        }
    }

    @Test("a quiet watch outlives a compaction and a partition, and calls fail meanwhile")
    func quietWatch() async throws {
        try await TestCluster.run { cluster in
            let (host, other) = (cluster.addHost(), try cluster.makeClient())
            let client = try host.makeClient()
            let watch = try await client.watch("quiet")
            async let event = watch.first { _ in true }
            for _ in 0..<3 { try await other.put("other", "") }
            try await other.compact(below: try await other.put("other", ""))
            await cluster.advance(by: .seconds(10))
            host.disconnect()
            #expect(await failure { try await client.get("quiet") } == .unavailable)
            try await other.put("quiet", "news")
            await cluster.settle()
            await host.reconnect()
            #expect(try await event?.entry.text == "news")
        }
    }

    @Test("an expired lease takes its keys along, and a later lock gets a new one")
    func expiry() async throws {
        try await TestCluster.run { cluster in
            let host = cluster.addHost()
            let client = try host.makeClient()
            let lease = try await client.grantLease(ttl: .seconds(60))
            try await client.put("k", "", lease: lease.id)
            await cluster.expire(lease.id)
            #expect(try await client.get("k") == nil)
            let code = await failure {
                try await client.withLock("a") { (_) async throws in
                    await host.expireLeases()
                    #expect(Task.isCancelled)
                    #expect(try await cluster.start { try await client.withLock("b") { _ in 1 } }.value == 1)
                }
            }
            #expect(code == .superseded)
        }
    }

    @Test("a cell has directories, JSON and writes that take effect once through failovers")
    func cellFiles() async throws {
        try await TestCluster.run { cluster in
            let host = cluster.addHost()
            let (cell, reader) = (try await host.makeCell(), try await cluster.makeCell())
            #expect(await failure { try await cell.write("/ls/local/a/b/c", "") } == .notFound)
            try await cell.write("/ls/local/a/b/c", json: [1], creatingParents: true)
            #expect(try await reader.read("/ls/local/a/b/c", as: [Int].self) == [1])
            try await cluster.failOver()
            host.loseNextWriteResponse()
            try await cell.write("/ls/local/a/b/c", json: [2])
            #expect(try await reader.read("/ls/local/a/b/c", as: [Int].self) == [2])
            #expect(try await reader.list("/ls/local/a").map(\.name) == ["b"])
            #expect(await failure { try await cell.createDirectory("/ls/local/a/b/c") } == .alreadyExists)
            #expect(await failure { try await cell.delete("/ls/local/a") } == .conflict)
            #expect(
                try await [cell.delete("/ls/local/a/b/c"), cell.delete("/ls/local/a/b/c")] == [true, false])
        }
    }

    @Test("a sequencer keeps its lock and a stream its events, without their handles")
    func releasedHandles() async throws {
        try await TestCluster.run { cluster in
            let (cell, other) = (try await cluster.makeCell(), try await cluster.makeCell())
            var sequencer: Sequencer? = try await cell.open("/ls/local/job", for: .write, creating: .file())
                .acquire()
            let events = try await cell.open("/ls/local/job", events: .contentsModified).events
            await cluster.advance(by: .seconds(30))
            #expect(
                await failure { try await other.withLock("/ls/local/job", timeout: .zero) { _ in } }
                    == .timedOut)
            try await other.write("/ls/local/job", "new")
            #expect(await events.first { _ in true }?.kind == .contentsModified)
            #expect(sequencer.take()?.path == "/ls/local/job")
            try await other.withLock("/ls/local/job") { _ in }
        }
    }

    @Test("a renewing cell has a new session after each expiry")
    func renewingCell() async throws {
        try await TestCluster.run { cluster in
            let host = cluster.addHost()
            let sessions = RenewingCell(host.settings)
            let keeper = cluster.start { try await sessions.keepSession() }
            let first = try await sessions.cell
            let sequencer = try await first.open("/ls/local/job", for: .write, creating: .file()).acquire()
            await host.expireLeases()
            #expect(await failure { try await first.read("/ls/local/job") } == .expired)
            let second = try await sessions.cell
            #expect(try await !second.isValid(sequencer))
            host.disconnect()
            await cluster.advance(by: .seconds(60))
            await host.reconnect()
            #expect(try await sessions.cell !== second)
            keeper.cancel()
            _ = await keeper.result
            #expect(await failure { try await sessions.cell } == .closed)
        }
    }
}
