// An election is a lock whose holder has a value.
extension EtcdClient {
    /// Stands for an election, runs `body` in the caller's isolation once elected, and resigns.
    ///
    /// When the lead is lost, `body` is cancelled and the call throws ``ClientError/Code/expired`` or
    /// ``ClientError/Code/superseded``. The others see `value` in ``leader(of:)``.
    @discardableResult
    public func lead<Result>(
        _ election: String, as value: some BytesConvertible, ttl: Duration = .seconds(10),
        isolation: isolated (any Actor)? = #isolation,
        _ body: nonisolated(nonsending) @escaping (FencingToken) async throws -> Result
    ) async throws -> Result {
        let value: [UInt8] = value.storedBytes
        return try await withRequiredResult(of: body, isolation: isolation) {
            try await self.hold(election, value: value, seconds: ttl.leaseSeconds, $0)
        }
    }

    /// Stands for an election, runs `body` once elected, and resigns, with the TTL in seconds.
    @_disfavoredOverload
    public func lead<Result: Sendable>(
        _ election: String, as value: some BytesConvertible, leaseSeconds: Int64 = 10,
        _ body: @escaping @Sendable (FencingToken) async throws -> Result
    ) async throws -> Result {
        try await hold(election, value: value.storedBytes, seconds: leaseSeconds, body)
    }

    /// Stands for an election again and again, and runs `body` in each term, until `body` returns or throws.
    ///
    /// A lost lead cancels `body` and does not end the call. Neither does a ``ClientError`` from `body` for which
    /// ``ClientError/isTransient`` holds: the caller then resigns and stands again.
    @discardableResult
    public func campaign<Result>(
        _ election: String, as value: some BytesConvertible, ttl: Duration = .seconds(10),
        isolation: isolated (any Actor)? = #isolation,
        _ body: nonisolated(nonsending) @escaping (FencingToken) async throws -> Result
    ) async throws -> Result {
        let value: [UInt8] = value.storedBytes
        return try await withRequiredResult(of: body, isolation: isolation) { body in
            var backoff = Backoff()
            while true {
                do {
                    return try await self.hold(election, value: value, seconds: ttl.leaseSeconds, body)
                } catch let error as ClientError where error.isTransient {
                    self.telemetry.report(.standingAgain(election: election, reason: error.description))
                    try await backoff.pause(on: self.clock)
                }
            }
        }
    }

    /// The entry of an election's leader, with its value; nil while there is none.
    public func leader(of election: String) async throws -> Entry? {
        try await contenders(for: election, 1, order: .oldestFirst).entries.first
    }

    /// The leader now, and again whenever that changes; nil while there is none.
    public func leaders(of election: String) -> some AsyncSequence<Entry?, any Error> & Sendable {
        follow(.prefix(election + "/")) { entries in
            entries.filter { $0.contenderSuffix(for: election) != nil }.min { $0.created < $1.created }
        }
    }
}
