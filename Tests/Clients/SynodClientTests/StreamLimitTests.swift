import SynodClient
import Testing

@Suite("A client with more calls than HTTP/2 streams", .timeLimit(.minutes(2))) struct StreamLimitTests {
    @Test(
        "watches leave streams for writes and locks, whatever limit the server announces",
        arguments: [(nil, 120), (1, 5), (10, 25)] as [(UInt32?, Int)])
    func manyWatches(streamLimit: UInt32?, watchCount: Int) async throws {
        try await TestServer.run(streamLimit: streamLimit) { server in
            let client = try EtcdClient(endpoints: [await server.etcdEndpoint])
            var watches: [Watch] = []
            for _ in 0..<watchCount { watches.append(try await client.watch("k")) }
            try await client.withLock("lock") { _ in _ = try await client.put("k", "v") }
            #expect(try await client.count(.prefix("lock/")) == 0)
            for watch in watches { #expect(try await watch.first { _ in true }?.entry.text == "v") }
            if streamLimit == nil { #expect(server.etcdConnections.accepted == 1) }
        }
    }

    @Test(
        "calls beyond maxConcurrentCalls wait on the same connection, and one whose deadline has passed is not sent"
    )
    func callLimit() async throws {
        try await TestServer.run { server in
            var settings = ClientSettings(endpoints: [await server.etcdEndpoint])
            (settings.maxConcurrentCalls, settings.timeout) = (2, .seconds(Int64.max) * 4)
            let client = try EtcdClient(settings)
            try await withThrowingTaskGroup(of: Void.self) { group in
                for number in 0..<100 {
                    group.addTask {
                        try await client.withLock("l\(number % 7)") { _ in
                            _ = try await client.put("k\(number)", "")
                        }
                    }
                }
                try await group.waitForAll()
            }
            #expect(
                await failure {
                    try await withDeadline(in: .seconds(-1)) { try await client.put("late", "") }
                } == .unavailable)
            let count = try await client.count(.all)
            #expect(count == 100 && server.etcdConnections.accepted == 1)
            settings.maxConcurrentCalls = 0
            #expect(throws: ClientError.self) { try EtcdClient(settings) }
        }
    }

    @Test("a lease is revoked over a reserved stream when the server accepts no further connection")
    func reservedStreams() async throws {
        try await TestServer.run(streamLimit: 4) { server in
            let client = try EtcdClient(endpoints: [await server.etcdEndpoint])
            let lease = try await client.grantLease(seconds: 600)
            try await client.put("k", "v", lease: lease.id)
            server.etcdConnections.refuseMore()
            let watches = [try await client.watch("k"), try await client.watch("k")]
            for _ in 0..<2 {
                let code = await failure {
                    try await withDeadline(in: .milliseconds(100)) { try await client.watch("k") }
                }
                #expect(code == .unavailable)
            }
            try await client.revoke(lease.id)
            for watch in watches { #expect(try await watch.first { _ in true }?.kind == .delete) }
        }
    }

    @Test("a Chubby lock passes through 110 waiters of one session")
    func manyWaiters() async throws {
        try await TestServer.run { server in
            let cell = try await server.cell()
            let holder = try await cell.open(
                "/ls/local/lock", for: .write, creating: .file(), events: .lockConflict)
            _ = try await holder.acquire()
            try await withThrowingTaskGroup(of: Sequencer.self) { group in
                for _ in 0..<110 { group.addTask { try await cell.withLock("/ls/local/lock") { $0 } } }
                // The master reports one conflict for each waiter that has reached it.
                for await _ in holder.events.prefix(110) {}
                try await holder.release()
                #expect(try await group.reduce(into: Set<Sequencer>()) { $0.insert($1) }.count == 110)
            }
        }
    }

    @Test("large directory listings arrive whole, and a cached one is invalidated by a write")
    func largeListings() async throws {
        try await TestServer.run { server in
            let (reader, writer) = (try await server.cell(), try await server.cell())
            // Long names make the response large enough to wait for flow control.
            let names = (100..<260).map { "\($0)" + String(repeating: "x", count: 900) }
            let directory = try await reader.open("/ls/local/d", creating: .directory())
            for name in names { try await writer.write("/ls/local/d/" + name, "") }
            try await withThrowingTaskGroup(of: [String].self) { group in
                for _ in 0..<5 { group.addTask { try await directory.children().map(\.name) } }
                for try await listed in group { #expect(listed.elementsEqual(names)) }
            }
            try await writer.write("/ls/local/d/new", "")
            #expect(try await directory.children().last?.name == "new")
        }
    }
}
