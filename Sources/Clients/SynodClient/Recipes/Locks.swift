import Automata

// The oldest contender holds the lock. Each waits for the one before it alone.
extension EtcdClient {
    /// Waits for a lock, in the order of arrival, runs `body` in the caller's isolation and releases the lock.
    ///
    /// When the lock is lost, `body` is cancelled and the call throws ``ClientError/Code/expired`` or
    /// ``ClientError/Code/superseded``. Cancelling the calling task cancels `body`, and the lock stays held until `body` has
    /// returned. The lock is not reentrant.
    /// - Parameters:
    ///   - name: The prefix of the lock's keys.
    ///   - ttl: How long the others wait at most for a holder that has crashed. It is rounded up to whole seconds.
    ///   - timeout: How long to wait before throwing ``ClientError/Code/timedOut``; nil for no limit.
    ///   - isolation: The caller's actor.
    ///   - body: Receives the fencing token.
    @discardableResult
    public func withLock<Result>(
        _ name: String, ttl: Duration = .seconds(10), timeout: Duration? = nil,
        isolation: isolated (any Actor)? = #isolation,
        _ body: nonisolated(nonsending) @escaping (FencingToken) async throws -> Result
    ) async throws -> Result {
        try await withRequiredResult(of: body, isolation: isolation) {
            try await self.hold(name, seconds: ttl.leaseSeconds, limit: self.limit(after: timeout), $0)
        }
    }

    /// Runs `body` with the lock if nobody holds it or waits for it. Otherwise it returns nil at once.
    @discardableResult
    public func withLockIfAvailable<Result>(
        _ name: String, ttl: Duration = .seconds(10), isolation: isolated (any Actor)? = #isolation,
        _ body: nonisolated(nonsending) @escaping (FencingToken) async throws -> Result
    ) async throws -> Result? {
        try await withSendableForm(of: body, isolation: isolation) { body in
            try await Contender.with(name, seconds: ttl.leaseSeconds, of: self) { contender in
                if try await contender.predecessors(1).entries.isEmpty { try await body(contender.token) }
            }
        }
    }

    /// Holds a lock together with other readers, and never together with a caller of `withLock`, which is the write lock.
    ///
    /// Readers and writers are served in the order of arrival, so a waiting writer holds up later readers. Each reader has
    /// a token of its own, which is higher than those of all earlier writers and lower than those of all later ones.
    @discardableResult
    public func withReadLock<Result>(
        _ name: String, ttl: Duration = .seconds(10), timeout: Duration? = nil,
        isolation: isolated (any Actor)? = #isolation,
        _ body: nonisolated(nonsending) @escaping (FencingToken) async throws -> Result
    ) async throws -> Result {
        try await withRequiredResult(of: body, isolation: isolation) {
            try await self.hold(
                name, isReader: true, seconds: ttl.leaseSeconds, limit: self.limit(after: timeout), $0)
        }
    }

    /// Waits for a lock, runs `body` and releases the lock, with the TTL in seconds.
    @_disfavoredOverload
    public func withLock<Result: Sendable>(
        _ name: String, leaseSeconds: Int64 = 10,
        _ body: @escaping @Sendable (FencingToken) async throws -> Result
    ) async throws -> Result {
        try await hold(name, seconds: leaseSeconds, body)
    }

    func hold<Result: Sendable>(
        _ name: String, value: [UInt8] = [], isReader: Bool = false, seconds: Int64, limit: Instant? = nil,
        _ body: @escaping @Sendable (FencingToken) async throws -> Result
    ) async throws -> Result {
        let suffix: String = isReader ? Contender.readerSuffix : ""
        return try await Contender.with(name, suffix: suffix, value: value, seconds: seconds, of: self) {
            contender in
            try await contender.awaitLock(isReader: isReader, limit: limit)
            return try await body(contender.token)
        }
    }
}

extension Contender {
    func awaitLock(isReader: Bool = false, limit: Instant?) async throws {
        @Sendable func blocker() async throws -> (entries: [Entry], revision: Int64) {
            try await predecessors(1) {
                !isReader || $0.contenderSuffix(for: name)?.hasPrefix(Self.readerSuffix) != true
            }
        }
        let first: (entries: [Entry], revision: Int64) =
            try await limit == nil ? client.persistently(blocker) : blocker()
        guard !first.entries.isEmpty else { return }
        try await limited(to: limit) {
            var found: (entries: [Entry], revision: Int64) = first
            while let entry: Entry = found.entries.first {
                try await client.awaitDeletion(of: entry.key, created: entry.created, seenAt: found.revision)
                found = try await client.persistently(blocker)
            }
        }
    }
}
