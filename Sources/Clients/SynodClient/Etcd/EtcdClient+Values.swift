// Calls that take a key in a variable, a `Codable` value or a `Duration`.
extension EtcdClient {
    /// The value of a key, decoded from JSON; nil where there is none. Throws ``ClientError/Code/undecodable``.
    public func get<Value: Decodable>(
        _ key: some BytesConvertible, as type: Value.Type, consistency: Consistency = .linearizable
    ) async throws -> Value? {
        try await get(key, consistency: consistency)?.decode(type)
    }

    /// Stores a value as ``EncodedJSON``, and returns the revision of the write.
    @discardableResult
    public func put(_ key: some BytesConvertible, json value: some Encodable, lease: Lease.ID? = nil)
        async throws -> Int64
    {
        try await put(key, try EncodedJSON(value), lease: lease)
    }

    /// Deletes one key. Returns 1, or 0 if it was not there.
    @_disfavoredOverload @discardableResult
    public func delete(_ key: some BytesConvertible) async throws -> Int { try await delete(Keys.one(key)) }

    /// Watches one key.
    @_disfavoredOverload
    public func watch(_ key: some BytesConvertible, from revision: Int64? = nil, withPrevious: Bool = false)
        async throws -> Watch
    {
        try await watch(Keys.one(key), from: revision, withPrevious: withPrevious)
    }

    /// The value of a key now and after each change, decoded from JSON; nil while there is none.
    ///
    /// A value that cannot be decoded ends the sequence with ``ClientError/Code/undecodable``.
    public func follow<Value: Decodable & Sendable>(_ key: some BytesConvertible, as type: Value.Type)
        -> some AsyncSequence<Value?, any Error> & Sendable
    {
        follow(.one(key)) { $0.first }.map { try $0?.decode(Value.self) }
    }

    /// A lease that nobody keeps alive yet. `ttl` is rounded up to whole seconds.
    public func grantLease(ttl: Duration) async throws -> Lease {
        try await grantLease(seconds: ttl.leaseSeconds)
    }

    /// Runs `body` with a lease that is kept alive meanwhile, and revokes it afterwards.
    ///
    /// If the lease is not renewed in time, `body` is cancelled before any server can have ended the lease, and the call
    /// throws ``ClientError/Code/expired``. `ttl` is rounded up to whole seconds.
    @discardableResult
    public func withLease<Result>(
        ttl: Duration, isolation: isolated (any Actor)? = #isolation,
        _ body: nonisolated(nonsending) @escaping (Lease) async throws -> Result
    ) async throws -> Result {
        try await withRequiredResult(of: body, isolation: isolation) {
            try await self.withLease(seconds: ttl.leaseSeconds, $0)
        }
    }

    /// The time that a lease has left, in whole seconds; nil if it is over.
    public func timeLeft(of lease: Lease.ID) async throws -> Duration? {
        try await secondsLeft(of: lease).map { .seconds($0) }
    }
}

extension Lease {
    /// As the server has granted it, which may be more than was asked for.
    public var ttl: Duration { .seconds(seconds) }
}

extension Duration {
    /// Rounded up.
    var leaseSeconds: Int64 { bounded.components.seconds + (bounded.components.attoseconds > 0 ? 1 : 0) }
}

extension Entry {
    /// An entry for a test of code that handles entries.
    public init(
        key: some BytesConvertible, value: some BytesConvertible, created: Int64 = 1, modified: Int64 = 1,
        version: Int64 = 1, lease: Lease.ID? = nil
    ) {
        self.init()
        (self.key, self.value, self.lease) = (key.storedBytes, value.storedBytes, lease)
        (self.created, self.modified, self.version) = (created, modified, version)
    }
}
