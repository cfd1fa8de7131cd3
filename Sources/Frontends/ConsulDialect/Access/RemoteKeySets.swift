import NIOCore
import Synchronization

/// Fetches and caches the key sets that auth methods name in `JWKSURL`. Thread-safe.
///
/// Anybody can attempt a login, so each URL is fetched at most once a second. A login waits for a fetch that begins
/// after it has arrived, so that a key is accepted from the moment it is published.
final class RemoteKeySets: Sendable {
    struct Source: Hashable, Sendable {
        let url: String
        /// In PEM. Empty for the system's trust store.
        let authorities: String

        /// Throws if the URL or the certificates are invalid.
        func request() throws(ConsulFault) -> HTTPProbe {
            guard let target = CheckURL(url) else {
                throw ConsulFault("Invalid Auth Method: JWKSURL must be an http:// or https:// URL")
            }
            guard let encryption = try? ProbeEncryption(authorities: authorities) else {
                throw ConsulFault("Invalid Auth Method: JWKSCACert must contain PEM certificates")
            }
            return HTTPProbe(downloading: target, maxBytes: WebKeySet.maxBytes, encryption)
        }
    }

    struct Entry: Sendable {
        private(set) var hasFailed: Bool = false
        /// The last set that was fetched, and when that fetch began.
        private var published: (keys: WebKeySet, at: ClockReading)?
        /// When the last fetch began that has ended.
        private var attempt: ClockReading?
        fileprivate var latestFetch: (start: NIODeadline, end: EventLoopFuture<Void>)?

        fileprivate var fetchedAt: NIODeadline { attempt?.monotonic ?? .distantPast }

        /// - Parameter keys: nil if the fetch has failed.
        mutating func record(_ keys: WebKeySet?, fetchedAt start: ClockReading) {
            (attempt, hasFailed) = (start, keys == nil)
            if let keys { published = (keys, start) }
        }

        func isFresh(at now: ClockReading = ClockReading()) -> Bool {
            attempt?.isWithin(seconds: RemoteKeySets.lifetimeSeconds, before: now) == true
        }

        /// Empty once the URL has not confirmed the keys for too long.
        func trustedKeys(at now: ClockReading = ClockReading()) -> WebKeySet {
            guard let published, published.at.isWithin(seconds: RemoteKeySets.maxAgeSeconds, before: now)
            else {
                return WebKeySet()
            }
            return published.keys
        }
    }

    /// Both clocks count, because the monotonic clock stops while the machine is suspended, and the wall clock can be
    /// set back.
    struct ClockReading: Sendable {
        var monotonic: NIODeadline = .now()
        var unixSeconds: UInt64 = Timestamp.now

        func isWithin(seconds: Int64, before now: ClockReading) -> Bool {
            now.monotonic < monotonic + .seconds(seconds) && now.unixSeconds < unixSeconds + UInt64(seconds)
        }
    }

    /// A key that has been withdrawn is accepted for at most this long, if the URL responds.
    private static let lifetimeSeconds: Int64 = 60
    /// A key that has been withdrawn is accepted for at most this long, if the URL fails.
    private static let maxAgeSeconds: Int64 = 3600
    private static let minInterval: TimeAmount = .seconds(1)
    private static let timeout: TimeAmount = .seconds(5)
    private static let maxSources: Int = 256

    private let entries = Mutex<[Source: Entry]>([:])

    subscript(source: Source) -> Entry { entries.withLock { $0[source] } ?? Entry() }

    /// Completes on `loop` when the entry is up to date, or marked as failed.
    func refresh(_ source: Source, on loop: any EventLoop, onFailure: @escaping @Sendable (String) -> Void)
        -> EventLoopFuture<Void>
    {
        entries.withLock { (entries: inout [Source: Entry]) -> EventLoopFuture<Void> in
            var start: NIODeadline = .now()
            if let latest = entries[source]?.latestFetch {
                if latest.start > start { return latest.end }
                start = max(start, latest.start + Self.minInterval)
            } else if entries.count >= Self.maxSources,
                let oldest = entries.min(by: { $0.value.fetchedAt < $1.value.fetchedAt })
            {
                entries[oldest.key] = nil
            }
            let end: EventLoopFuture<Void> = loop.flatScheduleTask(deadline: start) { [self, start] in
                fetch(source, at: start, on: loop, onFailure)
            }.futureResult
            entries[source, default: Entry()].latestFetch = (start, end)
            return end
        }.hop(to: loop)
    }

    private func fetch(
        _ source: Source, at start: NIODeadline, on loop: any EventLoop,
        _ onFailure: @escaping @Sendable (String) -> Void
    ) -> EventLoopFuture<Void> {
        let began = ClockReading(monotonic: start)
        return loop.makeCompletedFuture { try source.request() }
            .flatMap { $0.download(on: loop, timeout: Self.timeout) }
            .flatMapThrowing { (body: [UInt8]) -> WebKeySet? in try WebKeySet(json: body) }
            .recover { (error: any Error) in
                onFailure((error as? ConsulFault)?.text ?? "\(error)")
                return nil
            }.map { [self] (keys: WebKeySet?) in
                entries.withLock { (entries: inout [Source: Entry]) in
                    guard var entry: Entry = entries[source], entry.fetchedAt < start else { return }
                    entry.record(keys, fetchedAt: began)
                    entries[source] = entry
                }
            }
    }
}
