import TextForms

// An instance is the key `SERVICE/ADDRESS` with the JSON of etcd's package `naming/endpoints`, so that gRPC's resolver for etcd in Go
// finds these instances, and these clients find its.
extension EtcdClient {
    /// Registers an instance of a service at `address` while `body` runs in the caller's isolation.
    ///
    /// An instance that was cut off for longer than `ttl`, or whose key was deleted, registers again. `body` goes on.
    @discardableResult
    public func register<Result>(
        _ service: String, at address: String, ttl: Duration = .seconds(10),
        isolation: isolated (any Actor)? = #isolation,
        _ body: nonisolated(nonsending) @escaping () async throws -> Result
    ) async throws -> Result {
        let run: nonisolated(nonsending) (()) async throws -> Result = { _ in try await body() }
        return try await withRequiredResult(of: run, isolation: isolation) { body in
            try await self.register(service, at: address, leaseSeconds: ttl.leaseSeconds) {
                try await body(())
            }
        }
    }

    /// Registers an instance of a service at `address` while `body` runs, with the TTL in seconds.
    @_disfavoredOverload
    public func register<Result: Sendable>(
        _ service: String, at address: String, leaseSeconds: Int64 = 10,
        _ body: @escaping @Sendable () async throws -> Result
    ) async throws -> Result {
        let registered: Promise<Void> = Promise()
        let key: String = "\(service)/\(address)"
        let value = JSONText.object([("Op", "0"), ("Addr", JSONText.string(address)), ("Metadata", "null")])
        return try await clock.race {
            try await registered.value()
            return try await body()
        } until: {
            var backoff = Backoff()
            while true {
                do {
                    try await self.withLease(seconds: leaseSeconds) { lease in
                        while true {
                            let revision: Int64 = try await self.put(key, value, lease: lease.id)
                            registered.succeed()
                            // Another process may overwrite the key with its own lease. The address is found meanwhile.
                            try await self.awaitDeletion(of: key.storedBytes, created: nil, seenAt: revision)
                            self.telemetry.report(.registrationLost(key: key))
                        }
                    }
                } catch let error as ClientError where error.isTransient {
                    if error.code == .expired { backoff = Backoff() }
                    try await backoff.pause(on: self.clock)
                }
            }
        }
    }

    /// The addresses of a service's instances now, and again whenever they change, sorted.
    public func instances(of service: String) -> some AsyncSequence<[String], any Error> & Sendable {
        follow(.prefix(service + "/")) { entries in entries.compactMap { Self.address(in: $0.text) }.sorted()
        }
    }

    private static func address(in json: String) -> String? {
        var reader = FormReader(json)
        guard case .map(let parts)? = try? reader.form() else { return nil }
        return stride(from: 1, to: parts.count, by: 2).first { parts[$0 - 1].text == "Addr" }.flatMap {
            parts[$0].text
        }
    }
}
