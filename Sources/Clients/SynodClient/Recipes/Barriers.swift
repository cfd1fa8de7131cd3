import Automata

// `NAME/released` holds the revision of the last contender that may pass. The contender that completes a group raises it.
extension EtcdClient {
    /// Waits until `parties` callers are waiting at the barrier, and then runs `body`.
    ///
    /// The barrier can be used again: callers pass in groups of `parties`, in the order of arrival. All must pass the same
    /// `parties`, from 1 to 100,000. A caller that has crashed counts until its `ttl` is over. Each has a token of its own,
    /// which is higher than those of all earlier groups. The key `NAME/released` stays in the store.
    @discardableResult
    public func withBarrier<Result>(
        _ name: String, parties: Int, ttl: Duration = .seconds(10), timeout: Duration? = nil,
        isolation: isolated (any Actor)? = #isolation,
        _ body: nonisolated(nonsending) @escaping (FencingToken) async throws -> Result
    ) async throws -> Result {
        let value: [UInt8] = try Contender.value(of: parties, called: "a barrier's number of parties")
        let end: Instant? = limit(after: timeout)
        return try await withRequiredResult(of: body, isolation: isolation) { body in
            try await Contender.with(name, value: value, seconds: ttl.leaseSeconds, of: self) { contender in
                try await contender.waitUntil(limit: end) {
                    try await contender.pass(with: parties, value: value)
                }
                try await body(contender.token)
            }
        }
    }

    /// Returns when the key does not exist, through any outage. Creating the key therefore holds up all callers, and
    /// deleting it lets them pass.
    ///
    /// - Returns: A revision from after the deletion.
    @discardableResult
    public func waitUntilAbsent(_ key: some BytesConvertible) async throws -> Int64 {
        let keys: Keys = .one(key)
        let page: Page = try await persistently { try await list(keys) }
        guard let entry: Entry = page.entries.first else { return page.revision }
        return try await awaitDeletion(of: entry.key, created: entry.created, seenAt: page.revision)
    }
}

extension Contender {
    /// The contender that completes a group has found all other keys of the group at its arrival.
    private func keysAtArrival() async throws -> Int {
        do { return try await client.count(.prefix(name + "/"), consistency: .at(token.revision)) } catch let
            error as ClientError
            where error.code == .compacted
        {
            return try await client.count(.prefix(name + "/"))
        }
    }

    fileprivate func pass(with parties: Int, value: [UInt8]) async throws -> WaitStep<Void> {
        let key: String = name + "/released"
        while true {
            // A contender whose key is gone was not counted in the group, whatever its revision.
            let state: TransactionResult = try await client.transaction(if: [.holding(token)]) {
                Get(.one(key))
            }
            guard state.succeeded else { throw superseded }
            let released: Int64 = state.entries.first.flatMap { Int64($0.text) } ?? 0
            guard token.revision > released else { return .done(()) }
            let wait: WaitStep<Void> = .wait(.init(keys: .one(key), after: state.revision))
            // Counting first keeps a large group from listing all its members once for each of them.
            guard try await keysAtArrival() >= parties else {
                try check(
                    that: try await predecessors(1) { $0.created > released }.entries, agreeOn: value,
                    called: "parties")
                return wait
            }
            let group: [Entry] = try await client.contenders(for: name, parties, order: .oldestFirst) {
                $0.created > released
            }.entries
            try check(that: group.filter { $0.created < token.revision }, agreeOn: value, called: "parties")
            guard group.count == parties, let last: Entry = group.last else { return wait }
            let unchanged: Condition = .modified(of: .one(key), .equal, state.entries.first?.modified ?? 0)
            _ = try await client.run(
                Transaction(if: [unchanged]) { Put(key, "\(last.created)") }, isRepeatable: true)
        }
    }
}
