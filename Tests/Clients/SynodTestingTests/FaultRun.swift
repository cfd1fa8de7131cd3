import Foundation
import SynodClient
import SynodTesting
import Testing

/// Six workers on three hosts repeat an operation under faults that a seed draws, and then once more without faults.
final class FaultRun: Sendable {
    static let ttl = Duration.seconds(3)

    let seed: UInt64
    let cluster: TestCluster
    /// It has no faults of its own.
    let observer: EtcdClient
    /// Leases are also ended before their time, so only fencing protects a resource.
    var revokesLeases: Bool { seed.isMultiple(of: 4) }
    private let hosts: [TestHost]
    private let random: Shared<UInt64>
    private let isHealed = Shared(false)

    private init(seed: UInt64, _ cluster: TestCluster) throws {
        (self.seed, self.cluster, observer, random) = (seed, cluster, try cluster.makeClient(), Shared(seed))
        hosts = (0..<3).map { _ in cluster.addHost() }
    }

    /// `SYNOD_CLIENT_SEEDS` is the number of seeds, and `SYNOD_CLIENT_FROM` the first.
    /// The seeds in `also` have found bugs.
    static func forEachSeed(also: [UInt64] = [], _ body: @Sendable (FaultRun) async throws -> Void)
        async throws
    {
        let environment = ProcessInfo.processInfo.environment
        let first = environment["SYNOD_CLIENT_FROM"].flatMap { UInt64($0) } ?? 1
        let count = environment["SYNOD_CLIENT_SEEDS"].flatMap { UInt64($0) } ?? 12
        for seed in Array(first..<first + count) + also {
            try await TestCluster.run(seed: seed) { try await body(try FaultRun(seed: seed, $0)) }
        }
    }

    func draw(_ count: Int) -> Int {
        random.update { state in
            state = state &* 6_364_136_223_846_793_005 &+ 1_442_695_040_888_963_407
            return Int(state >> 33) % count
        }
    }

    func expect(_ holds: Bool, _ promise: String, sourceLocation: SourceLocation = #_sourceLocation) {
        #expect(holds, "seed \(seed): \(promise)", sourceLocation: sourceLocation)
    }

    /// Mostly short, and sometimes longer than a lease.
    func work() async throws {
        try await cluster.clock.sleep(for: .milliseconds(draw(10) == 0 ? 4_000 : 100 * draw(4)))
    }

    var timeout: Duration? { draw(4) == 0 && !isHealed.value ? .milliseconds(draw(3) * 500) : nil }

    /// Afterwards no key with a lease may be left.
    func exercise(_ operation: @escaping @Sendable (EtcdClient) async throws -> Void) async throws {
        let clients = try hosts.map { try $0.makeClient() }
        // These keep each client's shared lease alive, so that a key which is left behind does not expire.
        var tasks = clients.enumerated().map { number, client in
            cluster.start {
                try await client.campaign("other/\(number)", as: "", ttl: Self.ttl) { _ in
                    try await untilCancelled()
                }
            }
        }
        let served = Shared<Set<Int>>([])
        let workers = (0..<6).map { number in
            cluster.start { [self] in
                while !Task.isCancelled {
                    let counts = isHealed.value
                    if await attempt({ try await operation(clients[number % 3]) }), counts {
                        served.update { _ = $0.insert(number) }
                    }
                    try await cluster.clock.sleep(for: .milliseconds(100 + 100 * draw(3)))
                }
            }
        }
        for _ in 0..<30 { try await strike() }
        for host in hosts { await host.reconnect() }
        isHealed.update { $0 = true }
        for _ in 0..<120 where served.value.count < workers.count { await cluster.advance(by: .seconds(1)) }
        expect(served.value.count == workers.count, "every worker is served once the faults have ended")
        for worker in workers { worker.cancel() }
        await cluster.advance(by: .seconds(6))
        let left = try await observer.list(.all).entries.filter {
            $0.lease != nil && !$0.name.hasPrefix("other/")
        }
        expect(left.isEmpty, "no key is left behind, but \(left.map(\.name)) are")
        tasks += workers
        for task in tasks { task.cancel() }
        await cluster.settle()
    }

    private func attempt(_ operation: @escaping @Sendable () async throws -> Void) async -> Bool {
        let (patience, yields) = (draw(6) == 0 && !isHealed.value ? draw(2) * 100 * draw(20) : nil, draw(40))
        return await withTaskGroup(of: Bool.self) { [self] group in
            group.addTask {
                do { try await operation() } catch let error as ClientError {
                    self.expect(
                        error.isTransient || [.timedOut, .conflict].contains(error.code),
                        "no call fails with \(error)")
                    return false
                } catch { return false }
                return true
            }
            if let patience {
                group.addTask {
                    try? await self.cluster.clock.sleep(for: .milliseconds(patience))
                    for _ in 0..<yields { await Task.yield() }
                    return false
                }
            }
            defer { group.cancelAll() }
            return await group.next() ?? false
        }
    }

    private func strike() async throws {
        let host = hosts[draw(hosts.count)]
        let fault = draw(12)
        // All times are multiples of 100 ms, so the fault comes while other tasks that woke at that instant are running.
        let due = cluster.clock.now.advanced(by: .milliseconds(100))
        async let passed: Void = cluster.advance(by: .milliseconds(100 * (1 + draw(10))))
        try await cluster.clock.sleep(until: due)
        for _ in 0..<draw(20) { await Task.yield() }
        switch fault {
        case 0, 1: host.disconnect()
        case 2, 3, 4: await host.reconnect()
        case 5: try await cluster.failOver()
        case 6, 7: host.loseNextWriteResponse(.applied)
        case 8: host.loseNextWriteResponse(.dropped)
        case 9: for _ in 0...draw(2) { host.loseNextWriteResponse(.delayed(.milliseconds(100 * draw(40)))) }
        case 10: try? await observer.compact(below: try await observer.put("compacted", ""))
        default: if revokesLeases { await host.expireLeases() }
        }
        await passed
    }
}
