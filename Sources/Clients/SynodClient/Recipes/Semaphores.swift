import Automata

// A contender holds a permit when fewer than `limit` contenders precede it, and then writes its key a second time. A waiter
// behind another waiter watches only that one, so a release wakes only the first waiter.
extension EtcdClient {
    /// Waits for one of `limit` permits, in the order of arrival, runs `body` and gives the permit back.
    ///
    /// All callers must pass the same `limit`, from 1 to 100,000. Each holder has a token of its own, which stays valid for
    /// ``Condition/holding(_:)`` while it holds its permit. Loss, cancellation, `ttl` and `timeout` are as for a lock.
    @discardableResult
    public func withSemaphore<Result>(
        _ name: String, limit: Int, ttl: Duration = .seconds(10), timeout: Duration? = nil,
        isolation: isolated (any Actor)? = #isolation,
        _ body: nonisolated(nonsending) @escaping (FencingToken) async throws -> Result
    ) async throws -> Result {
        let value: [UInt8] = try Contender.value(of: limit, called: "a semaphore's limit")
        let end: Instant? = self.limit(after: timeout)
        return try await withRequiredResult(of: body, isolation: isolation) { body in
            try await Contender.with(name, value: value, seconds: ttl.leaseSeconds, of: self) { contender in
                try await contender.waitUntil(limit: end) {
                    try await contender.takePermit(of: limit, value: value)
                }
                try await body(contender.token)
            }
        }
    }
}

extension Contender {
    /// The number on which all contenders must agree, as the value of their keys.
    static func value(of count: Int, called name: String) throws(ClientError) -> [UInt8] {
        guard (1...100_000).contains(count) else {
            throw ClientError(.invalid, "\(name) must be from 1 to 100000, not \(count)")
        }
        return "\(count)".storedBytes
    }

    func check(that others: [Entry], agreeOn value: [UInt8], called what: String) throws(ClientError) {
        guard let other: Entry = others.first(where: { $0.value != value }) else { return }
        guard Int(other.text) != nil else {
            throw ClientError(.invalid, "\"\(name)\" is in use as a lock or an election")
        }
        throw ClientError(
            .invalid,
            "another caller uses \"\(name)\" with \(what) \(other.text.debugDescription), not \(String(decoding: value, as: UTF8.self))"
        )
    }

    fileprivate func takePermit(of limit: Int, value: [UInt8]) async throws -> WaitStep<Void> {
        let (earlier, revision): ([Entry], Int64) = try await predecessors(limit)
        try check(that: earlier, agreeOn: value, called: "the limit")
        guard earlier.count < limit else {
            return .wait(
                earlier[0].version == 1
                    ? .init(keys: .one(earlier[0].key), after: revision)
                    : .init(keys: .prefix(name + "/"), after: revision, onlyDeletions: true))
        }
        let mark = Transaction(if: [.holding(token)]) { Put(token.key, value, lease: leaseID) }
        guard try await client.run(mark, isRepeatable: true).succeeded else { throw superseded }
        return .done(())
    }
}
