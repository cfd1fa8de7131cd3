import Foundation
import SynodClient
import Testing

/// `test_swift_client.py` also runs this suite against a cluster of Synod and against etcd.
@Suite("Recipes and values", .timeLimit(.minutes(2))) struct RecipeTests {
    private struct Limits: Codable, Equatable {
        var requests = 0
        var names: [String] = []
    }

    private actor Ledger {
        var total = 0

        func add(with client: EtcdClient) async throws -> Int {
            try await client.withLock("ledger") { _ in
                self.preconditionIsolated()
                self.total += 1
                return self.total
            }
        }
    }

    @Test("a lock's body can use the state of its actor")
    func isolation() async throws {
        try await withClient { client in
            let ledger = Ledger()
            async let first = ledger.add(with: client)
            async let second = ledger.add(with: client)
            let totals = try await [first, second]
            #expect(totals.sorted() == [1, 2])
        }
    }

    @Test("a held lock can be tried or awaited for a time, and the attempts leave nothing behind")
    func tryLock() async throws {
        try await withClient { client in
            try await client.withLock("l") { (_) async throws in
                #expect(try await client.withLockIfAvailable("l") { _ in 1 } == nil)
                #expect(
                    await failure { try await client.withLock("l", timeout: .zero) { _ in } } == .timedOut)
                #expect(try await client.count(.prefix("l/")) == 1)
            }
            #expect(try await client.withLockIfAvailable("l") { _ in 1 } == 1)
            #expect(try await client.withLock("l", timeout: .zero) { _ in 2 } == 2)
            #expect(try await client.count(.all) == 0)
        }
    }

    @Test("the locks of a client share one lease, which ends with the last of them")
    func sharedLease() async throws {
        try await withClient { client in
            let leases = try await client.withLock("a") { _ in
                try await client.withLock("b") { _ in try await client.list(.all).entries.compactMap(\.lease)
                }
            }
            #expect(leases.count == 2 && leases[0] == leases[1])
            #expect(try await client.timeLeft(of: leases[0]) == nil)
        }
    }

    @Test("other keys below the name of a lock or an election are not contenders")
    func otherKeys() async throws {
        try await withClient { client in
            try await client.transaction { for number in 0..<40 { Put("shop/\(number)", "") } }
            try await client.register("shop", at: "10.0.0.1:80") {
                try await client.withLock("shop/42") { (_) async throws in
                    #expect(try await client.leader(of: "shop") == nil)
                    try await client.lead("shop", as: "anna") { (_) async throws in
                        #expect(try await client.leader(of: "shop")?.text == "anna")
                        #expect(try await client.leaders(of: "shop").first { _ in true }??.text == "anna")
                        #expect(try await client.withLockIfAvailable("shop") { _ in } == nil)
                    }
                }
            }
        }
    }

    @Test("readers share a lock, and a waiting writer holds up later readers")
    func readWriteLock() async throws {
        try await withClient { client in
            let (reader, writer) = try await client.withReadLock("l") { token in
                try await client.withReadLock("l", timeout: .zero) { _ in }
                let writer = Task { try await client.withLock("l") { $0 } }
                try await client.awaitKeys(2, below: "l/")
                #expect(
                    await failure { try await client.withReadLock("l", timeout: .zero) { _ in } } == .timedOut
                )
                return (token, writer)
            }
            #expect(try await writer.value > reader)
        }
    }

    @Test("a semaphore admits its limit, and a waiter gets whichever permit becomes free")
    func semaphore() async throws {
        try await withClient { client in
            try await client.withSemaphore("s", limit: 2) { _ in
                let waiters = try await client.withSemaphore("s", limit: 2) { _ in
                    #expect(
                        await failure {
                            try await client.withSemaphore("s", limit: 2, timeout: .zero) { _ in }
                        } == .timedOut)
                    #expect(
                        await failure { try await client.withSemaphore("s", limit: 3) { _ in } } == .invalid)
                    let waiters = (0..<3).map { _ in
                        Task { try await client.withSemaphore("s", limit: 2) { _ in } }
                    }
                    try await client.awaitKeys(5, below: "s/")
                    return waiters
                }
                for waiter in waiters { try await waiter.value }
            }
            #expect(await failure { try await client.withSemaphore("s", limit: 0) { _ in } } == .invalid)
        }
    }

    @Test("a barrier lets its parties pass together, and can be used again")
    func barrier() async throws {
        try await withClient { client in
            let arrived = Shared(0)
            #expect(
                await failure { try await client.withBarrier("b", parties: 3, timeout: .zero) { _ in } }
                    == .timedOut)
            try await withThrowingTaskGroup(of: Void.self) { group in
                for _ in 0..<3 {
                    group.addTask {
                        for round in 1...3 {
                            arrived.update { $0 += 1 }
                            try await client.withBarrier("b", parties: 3) { _ in
                                #expect(arrived.value >= 3 * round)
                            }
                        }
                    }
                }
                try await group.waitForAll()
            }
            let closed = try await client.put("gate", "")
            async let opened = client.waitUntilAbsent("gate")
            try await client.delete("gate")
            #expect(try await opened > closed)
        }
    }

    @Test("simultaneous increments and updates are all counted")
    func counters() async throws {
        try await withSettings { settings in
            let clients = [try EtcdClient(settings), try EtcdClient(settings)]
            let values = try await withThrowingTaskGroup(of: CounterValue.self) { group in
                for client in (0..<40).map({ clients[$0 % 2] }) {
                    group.addTask {
                        try await client.update("limits", initial: Limits()) { $0.requests += 1 }
                        return try await client.increment("n")
                    }
                }
                return try await group.reduce(into: []) { $0.append($1) }
            }
            #expect(values.sorted { $0.revision < $1.revision }.map(\.value) == Array(1...40))
            #expect(try await clients[0].get("limits", as: Limits.self) == Limits(requests: 40))
            #expect(await failure { try await clients[0].increment("n", by: .max) } == .overLimit)
            #expect(await failure { try await clients[0].increment("limits") } == .undecodable)
        }
    }

    @Test("an update keeps the key's lease, and fails once its lock is released")
    func fencedUpdate() async throws {
        try await withClient { client in
            let lease = try await client.grantLease(ttl: .milliseconds(59_001))
            try await client.put("k", "a", lease: lease.id)
            let token = try await client.withLock("l") { token in
                try await client.update("k", fencedBy: token) { ($0?.text ?? "") + "b" }
                return token
            }
            #expect(
                await failure { try await client.update("k", fencedBy: token) { _ in "c" } } == .superseded)
            #expect(await failure { try await client.increment("n", fencedBy: token) } == .superseded)
            let entry = try await client.get("k")
            #expect(entry?.text == "ab" && entry?.lease == lease.id && lease.ttl == .seconds(60))
        }
    }

    @Test("a queue hands out its items in order, and again after a failure")
    func queue() async throws {
        try await withClient { client in
            #expect(
                await failure { try await client.withNextItem(in: "q", timeout: .zero) { _ in } } == .timedOut
            )
            async let first = client.withNextItem(in: "q") { $0.entry.text }
            try await client.enqueue("1", in: "q")
            #expect(try await first == "1")
            for value in ["2", "3", "4"] { try await client.enqueue(value, in: "q") }
            await #expect(throws: CancellationError.self) {
                try await client.withNextItem(in: "q") { item in
                    #expect(
                        try await [item.entry.text, client.withNextItem(in: "q") { $0.entry.text }] == [
                            "2", "3",
                        ])
                    throw CancellationError()
                }
            }
            for value in ["2", "4"] {
                #expect(try await client.withNextItem(in: "q") { $0.entry.text } == value)
            }
            #expect(try await client.count(.all) == 0)
        }
    }

    @Test("a registration whose key is deleted comes back")
    func registration() async throws {
        try await withClient { client in
            try await client.register("web", at: "a:80") {
                try await client.register("web", at: "a:80") {}
                try await client.awaitKeys(1, below: "web/")
                try await client.delete(.prefix("web/"))
                try await client.awaitKeys(1, below: "web/")
            }
            #expect(try await client.count(.all) == 0)
        }
    }

    @Test("a leader whose key is deleted stands again")
    func campaign() async throws {
        try await withClient { client in
            var terms: [FencingToken] = []
            try await client.campaign("e", as: "anna") { token in
                terms.append(token)
                guard terms.count < 3 else { return }
                try await client.delete(token.key)
                try await untilCancelled()
            }
            #expect(terms.count == 3 && terms == terms.sorted())
        }
    }

    @Test("values can be JSON or Data, and a wrong one is named")
    func values() async throws {
        try await withClient { client in
            let key = "limits"
            var states = client.follow(key, as: Limits.self).makeAsyncIterator()
            #expect(try await states.next(isolation: nil) == .some(nil))
            try await client.put(key, json: Limits(requests: 1, names: ["a/é"]))
            #expect(try await states.next(isolation: nil) == Limits(requests: 1, names: ["a/é"]))
            #expect(try await client.get(key)?.data == Data(#"{"names":["a/é"],"requests":1}"#.utf8))
            try await client.put(key, Data(#"{"names":[]}"#.utf8))
            let error = await #expect(throws: ClientError.self) { try await client.get(key, as: Limits.self) }
            #expect(
                error?.localizedDescription
                    == #"undecodable: the value of "limits" is not the JSON of Limits: requests is missing"#)
            #expect(try await client.delete(key) == 1)
        }
    }

    @Test("a client with a key prefix sees and changes only its own keys")
    func keyPrefix() async throws {
        try await withSettings { settings in
            var inner = settings
            inner.keyPrefix += "app/"
            let (outer, app) = (try EtcdClient(settings), try EtcdClient(inner))
            for key in ["app", "app0", "b"] { try await outer.put(key, "outside") }
            let watch = try await app.watch(.all, withPrevious: true)
            try await app.put("a", "1")
            let result = try await app.transaction(if: [.present("a"), .absent(.from("b"))]) {
                Put("a", "2", returningPrevious: true)
                Transaction { Get(.all) }
            }
            guard case .put(let previous)? = result.steps.first else {
                return #expect(Bool(false), "\(result)")
            }
            #expect(previous?.name == "a" && result.entries.map(\.name) == ["a"])
            #expect(try await watch.first { $0.previous?.name == "a" }?.entry.name == "a")
            #expect(try await outer.get("app/a")?.text == "2")
            #expect(await failure { try await app.put("", "x") } == .invalid)
            #expect(try await app.delete(.all) == 1)
            #expect(try await outer.count(.all) == 3)
        }
    }
}
