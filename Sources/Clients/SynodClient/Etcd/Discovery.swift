import TextForms

// An instance is the key `SERVICE/ADDRESS` with the JSON of etcd's package `naming/endpoints`, so that gRPC's resolver for etcd in Go
// finds these instances, and these clients find its.
extension EtcdClient {
    /// Has an instance of a service be found at `address` while `body` runs.
    ///
    /// An instance that was cut off for longer than its lease is not found meanwhile, and registers again. `body` goes on.
    public func register<Result: Sendable>(
        _ service: String, at address: String, leaseSeconds: Int64 = 10,
        _ body: @escaping @Sendable () async throws -> Result
    ) async throws -> Result {
        let (registered, tell) = AsyncStream<Void>.makeStream(bufferingPolicy: .bufferingNewest(1))
        let value = JSONText.object([("Op", "0"), ("Addr", JSONText.string(address)), ("Metadata", "null")])
        return try await race {
            for await _ in registered { break }
            try Task.checkCancellation()
            return try await body()
        } until: {
            while true {
                do {
                    try await self.withLease(seconds: leaseSeconds) { lease in
                        try await self.put("\(service)/\(address)", value, lease: lease.id)
                        tell.yield()
                        while true { try await Task.sleep(for: .seconds(3600)) }
                    }
                } catch let error as ClientError
                    where [.expired, .unavailable, .outcomeUnknown].contains(error.code)
                {
                    try Task.checkCancellation()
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
