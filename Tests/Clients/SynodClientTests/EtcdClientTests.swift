import Synchronization
import SynodClient
import Testing

/// They hold on Synod and on etcd alike.
@Suite("Client of etcd's API", .timeLimit(.minutes(2))) struct EtcdClientTests {
    @Test("keys are put, read as they are and were, counted and deleted")
    func keys() async throws {
        try await withEtcd { client, p in
            let first = try await client.put(p + "a", "1")
            try await client.put(Array((p + "a").utf8), [0, 0xFF] as [UInt8])
            try await client.put(p + "b", "")
            let entry = try #require(try await client.get(p + "a"))
            #expect(
                entry.value == [0, 0xFF] && entry.version == 2 && entry.created == first && entry.lease == nil
            )
            #expect(try await client.get(p + "a", consistency: .at(first))?.text == "1")
            #expect(try await client.get(p + "c") == nil)
            #expect(try await client.count(.prefix(p)) == 2)
            #expect(try await client.list(.range(from: p + "a", to: p + "b")).entries == [entry])
            #expect(try await client.delete(.range(from: p, to: "")) == 0)
            #expect(try await client.delete(.prefix(p)) == 2)
            #expect(await failure { try await client.put("", "x") } == .invalid)
            #expect(
                await failure { try await client.put(p, [UInt8](repeating: 0, count: 1_600_000)) }
                    == .overLimit)
        }
    }

    @Test("pages are all of one revision, and answers may be larger than any window")
    func pages() async throws {
        try await withEtcd { client, p in
            let value = [UInt8](repeating: 7, count: 700_000)
            for number in 0..<7 { try await client.put(p + "\(number)", value) }
            #expect(
                try await client.list(.prefix(p)).entries.map(\.value) == Array(repeating: value, count: 7))
            var sizes: [Int] = []
            for try await page in client.pages(of: .prefix(p), size: 3, withoutValues: true) {
                sizes.append(page.entries.count)
                try await client.delete(.prefix(p))
            }
            #expect(sizes == [3, 3, 1])
        }
    }

    @Test("a transaction takes one branch, with loops and transactions in it")
    func transactions() async throws {
        try await withEtcd { client, p in
            let owner = Keys.one(p + "owner")
            func claim(_ name: String) async throws -> TransactionResult {
                try await client.transaction(if: [.absent(owner)]) {
                    Put(p + "owner", name)
                    for number in 1...2 { Put(p + "\(number)", name) }
                } else: {
                    Transaction(if: [
                        .value(of: "\(p)owner", .equal, "anna"), .lease(of: "\(p)owner", .equal, nil),
                    ]) { Get("\(p)owner") }
                    Delete("\(p)2", returningPrevious: true)
                }
            }
            #expect(try await claim("anna").succeeded)
            let second = try await claim("bob")
            #expect(!second.succeeded && second.entries.map(\.text) == ["anna"])
            guard case .delete(1, let previous) = second.steps[1] else {
                return #expect(Bool(false), "\(second)")
            }
            #expect(previous.map(\.name) == [p + "2"])
            for succeeds in [true, false] {
                #expect(
                    try await client.transaction(if: [.unchanged(second.entries[0])]) { Put(p + "owner", "") }
                        .succeeded == succeeds)
            }
        }
    }

    @Test(
        "a watch has every change from its beginning on, with what each replaced, also for a reader that is far behind"
    )
    func watches() async throws {
        try await withEtcd { client, p in
            let watch = try await client.watch(.prefix(p), withPrevious: true)
            let value = [UInt8](repeating: 1, count: 200_000)
            var revisions: [Int64] = []
            for _ in 0..<30 { revisions.append(try await client.put(p + "k", value)) }
            try await client.delete("\(p)k")
            var events: [WatchEvent] = []
            for try await event in watch {
                events.append(event)
                if event.kind == .delete { break }
            }
            #expect(
                events.dropLast().map(\.revision) == revisions && events[0].previous == nil
                    && events[30].previous?.value == value)
            #expect(
                try await client.watch("\(p)k", from: revisions[29]).first { _ in true }?.revision
                    == revisions[29])
        }
    }

    @Test("a lease is kept alive while its body runs, and its keys go with it")
    func leases() async throws {
        try await withEtcd { client, p in
            let id = try await client.withLease(seconds: 3) { lease in
                try await client.put(p + "k", "v", lease: lease.id)
                try await Task.sleep(for: .seconds(lease.seconds + 1))
                #expect(try await client.get(p + "k")?.lease == lease.id)
                return lease.id
            }
            #expect(try await client.get(p + "k") == nil)
            #expect(try await client.secondsLeft(of: id) == nil)
            #expect(await failure { try await client.put(p + "k", "v", lease: id) } == .expired)
            #expect(
                await failure {
                    try await client.withLease(seconds: 3) { lease in
                        try await client.revoke(lease.id)
                        try await forever()
                    }
                } == .expired)
        }
    }

    @Test("holders of a lock take turns, with rising tokens that fence")
    func locks() async throws {
        try await withEtcd { client, p in
            let tokens = try await withThrowingTaskGroup(of: (Int, FencingToken).self) { group in
                for _ in 0..<5 {
                    group.addTask {
                        try await client.withLock(p + "lock") { token in
                            let count = Int(try await client.get(p + "count")?.text ?? "0")!
                            #expect(
                                try await client.transaction(if: [.holding(token)]) {
                                    Put(p + "count", "\(count + 1)")
                                }.succeeded)
                            return (count, token)
                        }
                    }
                }
                return try await group.reduce(into: []) { $0.append($1) }
            }
            #expect(tokens.sorted { $0.1 < $1.1 }.map(\.0) == [0, 1, 2, 3, 4])
            #expect(
                try await !client.transaction(if: [.holding(tokens[0].1)]) { Put(p + "count", "late") }
                    .succeeded)
            #expect(
                await failure {
                    try await client.withLock(p + "lock") { token in
                        try await client.delete(.one(token.key))
                        try await forever()
                    }
                } == .superseded)
        }
    }

    @Test("a leader is followed by the next when its task is cancelled")
    func elections() async throws {
        try await withEtcd { client, p in
            var leaders = client.leaders(of: p + "e").makeAsyncIterator()
            #expect(try await leaders.next(isolation: nil) == .some(nil))
            let anna = Task { try await client.lead(p + "e", as: "anna") { _ in try await forever() } }
            #expect(try await leaders.next(isolation: nil)??.text == "anna")
            let bob = Task {
                try await client.lead(p + "e", as: "bob") { _ in try await client.leader(of: p + "e")?.text }
            }
            for try await entries in client.follow(.prefix(p + "e/")) where entries.count == 2 { break }
            anna.cancel()
            #expect(try await bob.value == "bob")
            await #expect(throws: CancellationError.self) { try await anna.value }
        }
    }

    @Test("an instance is found while it is registered, and again after its lease was lost")
    func discovery() async throws {
        try await withEtcd { client, p in
            try await client.register(p + "shop", at: "10.0.0.1:80", leaseSeconds: 3) {
                let entry = try #require(try await client.get(p + "shop/10.0.0.1:80"))
                #expect(entry.text == #"{"Op":0,"Addr":"10.0.0.1:80","Metadata":null}"#)
                try await client.revoke(entry.lease!)
                for try await found in client.instances(of: p + "shop") where found == ["10.0.0.1:80"] {
                    break
                }
            }
            #expect(try await client.count(.prefix(p)) == 0)
        }
    }
}
