import Synchronization
import SynodClient
import Testing

@Suite("One client with many watches and lock waiters") struct SoakTests {
    private final class Tally: Sendable {
        let holders = Mutex([Int](repeating: 0, count: 10))
        let terms = Atomic(0)
        let losses = Atomic(0)
    }

    /// Returns how many changes the key has had.
    private static func read(_ watch: Watch) async throws -> Int64 {
        var version: Int64 = 0
        for try await event in watch {
            version += 1
            try #require(event.entry.version == version)
            if event.entry.text == "last" { break }
        }
        return version
    }

    private static func contend(for lock: Int, with client: EtcdClient, _ tally: Tally) async throws {
        while true {
            do {
                try await client.withLock("soak/lock\(lock)") { _ in
                    let holders = tally.holders.withLock { holders in
                        holders[lock] += 1
                        return holders[lock]
                    }
                    defer { tally.holders.withLock { $0[lock] -= 1 } }
                    #expect(holders == 1)
                    tally.terms.add(1, ordering: .relaxed)
                    try await Task.sleep(for: .milliseconds(200))
                }
            } catch let error as ClientError where error.isTransient {
                tally.losses.add(1, ordering: .relaxed)
            }
        }
    }

    @Test(
        "under kills and freezes no lock has two holders and no event is lost",
        .enabled(if: Outside.variable("WATCH_SECONDS") != nil, "run by test_swift_client.py"))
    func underKills() async throws {
        let (client, tally, count) = (try EtcdClient(try #require(try Outside.settings())), Tally(), 1_000)
        let end = ContinuousClock.now + .seconds(Int(Outside.variable("WATCH_SECONDS")!)!)
        var readers: [Task<Int64, any Error>] = []
        for key in 0..<count {
            let watch = try await withDeadline(in: .seconds(60)) { try await client.watch("soak/key\(key)") }
            readers.append(Task { try await Self.read(watch) })
        }
        let contenders = (0..<count).map { number in
            Task { try await Self.contend(for: number % 10, with: client, tally) }
        }
        func put(_ key: Int, _ value: String) async throws {
            while let code = await failure({ try await client.put("soak/key\(key)", value) }) {
                try #require(code == .outcomeUnknown || code == .unavailable)
            }
        }
        while ContinuousClock.now < end {
            try await put(.random(in: 0..<count), "more")
            try await Task.sleep(for: .milliseconds(5))
        }
        for key in 0..<count { try await put(key, "last") }
        var events: Int64 = 0
        for reader in readers { events += try await reader.value }
        for contender in contenders { contender.cancel() }
        for contender in contenders {
            await #expect(throws: CancellationError.self) { try await contender.value }
        }
        let (terms, losses) = (tally.terms.load(ordering: .relaxed), tally.losses.load(ordering: .relaxed))
        #expect(terms >= 10)
        print("soaked: \(events) events, \(terms) turns with a lock, \(losses) calls ended by an outage")
    }
}
