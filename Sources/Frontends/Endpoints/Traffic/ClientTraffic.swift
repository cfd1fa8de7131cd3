import Coordination
import Glibc
import NIOCore
import Synchronization

/// One of the four client APIs.
package enum ClientAPI: String, CaseIterable, Sendable { case etcd, zookeeper, consul, chubby }

/// Sees the requests of a member's clients, whichever API they use. It counts them, applies the rate limits, tallies them for
/// `synod admin top`, and attaches their origin to the commands that they cause. Called on any thread.
///
/// A frontend asks `admits` for each request that may be refused. It must not ask for one that keeps a session, a lease or
/// a health check alive, or that ends one.
package final class ClientTraffic: Sendable {
    private final class Counters: Sendable {
        let requests: Atomic<Int> = Atomic(0)
        let refusals: Atomic<Int> = Atomic(0)
    }

    private static let maxTallies: Int = 4

    package let endingSessions = EndingSessions()
    private let recordsOrigins: Bool
    private let isLimiting: Atomic<Bool>
    private let limiter: Mutex<RateLimiter>
    private let tallies: Mutex<[UInt64: RequestTally]> = Mutex([:])
    private let isTallying: Atomic<Bool> = Atomic(false)
    private let counters: [ClientAPI: Counters] = Dictionary(
        uniqueKeysWithValues: ClientAPI.allCases.map { ($0, Counters()) })

    package init(recordsOrigins: Bool, limits: [RateLimit] = []) {
        self.recordsOrigins = recordsOrigins
        isLimiting = Atomic(!limits.isEmpty)
        limiter = Mutex(RateLimiter(limits))
    }

    /// Limits nothing and records no origins.
    package convenience init() { self.init(recordsOrigins: false) }

    /// Every client starts with a full bucket again.
    package func replaceLimits(by limits: [RateLimit]) {
        limiter.withLock { $0 = RateLimiter(limits) }
        isLimiting.store(!limits.isEmpty, ordering: .relaxed)
    }

    package static var unixMilliseconds: Int64 {
        var now: timespec = timespec()
        clock_gettime(CLOCK_REALTIME, &now)
        return Int64(now.tv_sec) * 1000 + Int64(now.tv_nsec / 1_000_000)
    }

    /// The request for a command that changes data for a client. See `OriginEnvelope` for the commands that cannot take one.
    package func request(for command: Command, from client: @autoclosure () -> ClientLabel) -> ServiceRequest
    {
        guard recordsOrigins else { return .command(command) }
        return .command(OriginEnvelope.wrap(command, from: client(), at: Self.unixMilliseconds))
    }

    /// Returns false if the request exceeds a rate limit. The closures are called only while their results are needed.
    package func admits(
        on api: ClientAPI, isWrite: Bool, key: @autoclosure () -> [UInt8],
        from client: @autoclosure () -> ClientLabel
    ) -> Bool {
        let counters: Counters? = counters[api]
        counters?.requests.add(1, ordering: .relaxed)
        let isTallied: Bool = isTallying.load(ordering: .relaxed)
        let hasLimits: Bool = isLimiting.load(ordering: .relaxed)
        guard hasLimits || isTallied else { return true }
        let client: ClientLabel = client()
        let isAdmitted: Bool =
            !hasLimits || limiter.withLock { $0.admits(client, at: NIODeadline.now().uptimeNanoseconds) }
        if !isAdmitted { counters?.refusals.add(1, ordering: .relaxed) }
        if isTallied {
            let (key, kind): ([UInt8], RequestTally.Kind) = (
                key(), !isAdmitted ? .refused : isWrite ? .write : .read
            )
            tallies.withLock { (tallies: inout [UInt64: RequestTally]) in
                for index in tallies.values.indices {
                    tallies.values[index].add(kind, on: api, key: key, from: client)
                }
            }
        }
        return isAdmitted
    }

    /// Counts the requests of that period. Returns nil if too many others are counting.
    package func tally(for period: Duration) async -> RequestTally? {
        let id: UInt64 = .random(in: 0 ... .max)
        let hasRoom: Bool = tallies.withLock { (tallies: inout [UInt64: RequestTally]) in
            guard tallies.count < Self.maxTallies else { return false }
            tallies[id] = RequestTally()
            isTallying.store(true, ordering: .relaxed)
            return true
        }
        guard hasRoom else { return nil }
        try? await Task.sleep(for: period)
        return tallies.withLock { (tallies: inout [UInt64: RequestTally]) in
            isTallying.store(tallies.count > 1, ordering: .relaxed)
            return tallies.removeValue(forKey: id)
        }
    }

    package var metrics: [ServiceMetric] {
        func readings(_ name: String, _ value: (Counters) -> Int) -> [ServiceMetric] {
            ClientAPI.allCases.map {
                ServiceMetric(
                    name: name, labels: [("api", $0.rawValue)],
                    value: .counter(Double(counters[$0].map(value) ?? 0)))
            }
        }
        return readings("client_requests_total") { $0.requests.load(ordering: .relaxed) }
            + readings("rate_limited_requests_total") { $0.refusals.load(ordering: .relaxed) }
    }
}
