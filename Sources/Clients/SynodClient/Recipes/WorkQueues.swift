import Automata

/// An item of a work queue, while one worker has claimed it.
public struct QueueItem: Hashable, Sendable {
    /// Its value is what was enqueued.
    public let entry: Entry
    /// Valid while the claim lasts. A later claim of the same item has a higher token.
    public let token: FencingToken
}

// An item is the key `NAME/items/ID`, and its claim is a contender for `NAME/claims/ID`. Idle workers wait for the lock
// `NAME/workers`, so a new item wakes only one of them.
extension EtcdClient {
    /// Adds an item behind all items whose calls have returned. As any write, it may throw
    /// ``ClientError/Code/outcomeUnknown``.
    public func enqueue(_ value: some BytesConvertible, in queue: String) async throws {
        // Keys sort by a revision that the store has reached, so workers find the oldest item without sorting the queue.
        let revision: Int64 = try await range(RangeRequest(keys: .one(queue + "/"), countsOnly: true))
            .revision
        try await put(
            "\(queue)/items/\(Self.padded(UInt64(revision)))-\(Self.padded(.random(in: 0 ... .max)))", value)
    }

    /// Waits for the oldest item that nobody has claimed, and runs `body` with it. The item is deleted when `body` returns.
    ///
    /// If `body` throws, or the claim is lost as a lock can be, the item keeps its place for the next worker. An item can
    /// therefore be processed more than once. For an effect that happens once, make it in one transaction with the deletion
    /// of the item's key, on the condition ``Condition/holding(_:)``. `ttl` and `timeout` are as for a lock.
    @discardableResult
    public func withNextItem<Result>(
        in queue: String, ttl: Duration = .seconds(10), timeout: Duration? = nil,
        isolation: isolated (any Actor)? = #isolation,
        _ body: nonisolated(nonsending) @escaping (QueueItem) async throws -> Result
    ) async throws -> Result {
        let end: Instant? = limit(after: timeout)
        return try await withRequiredResult(of: body, isolation: isolation) { body in
            while true {
                let (key, claim): ([UInt8], Contender) = try await self.claimItem(
                    in: queue, seconds: ttl.leaseSeconds, limit: end)
                if try await claim.leave(after: { try await self.process(key, claim, body) }) { return }
            }
        }
    }

    /// Returns false if somebody has deleted the item.
    private func process(
        _ key: [UInt8], _ claim: Contender, _ body: @escaping @Sendable (QueueItem) async throws -> Void
    ) async throws -> Bool {
        try await claim.supervise {
            guard let entry: Entry = try await self.get(key) else { return false }
            try await body(QueueItem(entry: entry, token: claim.token))
            let deletion = Transaction(if: [.holding(claim.token)]) { Delete(.one(key)) }
            guard
                try await self.clock.regardless({ try await self.run(deletion, isRepeatable: true) })
                    .succeeded
            else { throw claim.superseded }
            return true
        }
    }

    private func claimItem(in queue: String, seconds: Int64, limit: Instant?) async throws -> (
        [UInt8], Contender
    ) {
        guard
            let worker: Contender = try await Contender.enter(queue + "/workers", seconds: seconds, of: self)
        else {
            throw ClientError(.serverFailure, "the server did not create the worker's key for \"\(queue)\"")
        }
        return try await worker.leave {
            while true {
                let id: String = try await worker.supervise {
                    try await worker.awaitLock(limit: limit)
                    return try await worker.waitUntil(limit: limit) {
                        try await self.firstUnclaimedItem(in: queue)
                    }
                }
                let (item, claims): (String, String) = ("\(queue)/items/\(id)", "\(queue)/claims/\(id)")
                let isFree: [Condition] = [.present(.one(item)), .absent(.prefix(claims + "/"))]
                if let claim: Contender = try await Contender.enter(
                    claims, if: isFree, seconds: seconds, of: self)
                {
                    return (item.storedBytes, claim)
                }
            }
        }
    }

    private func firstUnclaimedItem(in queue: String) async throws -> WaitStep<String> {
        let (claimPrefix, itemPrefix): (String, String) = (queue + "/claims/", queue + "/items/")
        let claims: Page = try await list(.prefix(claimPrefix))
        let claimed: Set<ArraySlice<UInt8>> = Set(
            claims.entries.map { $0.key.dropFirst(claimPrefix.utf8.count).prefix { $0 != UInt8(ascii: "/") } }
        )
        let items: Page = try await range(
            RangeRequest(keys: .prefix(itemPrefix), limit: claimed.count + 1, withoutValues: true))
        for item in items.entries where !claimed.contains(item.key.dropFirst(itemPrefix.utf8.count)) {
            let id = String(decoding: item.key.dropFirst(itemPrefix.utf8.count), as: UTF8.self)
            guard !id.utf8.contains(UInt8(ascii: "/")), (itemPrefix + id).storedBytes == item.key else {
                throw ClientError(
                    .invalid, "the key \(item.name.debugDescription) is not an item of the queue; delete it")
            }
            return .done(id)
        }
        return .wait(
            .init(keys: .range(from: claimPrefix, to: Keys.prefix(itemPrefix).end), after: claims.revision))
    }

    private static func padded(_ number: UInt64) -> String {
        let digits = String(number, radix: 16)
        return String(repeating: "0", count: 16 - digits.count) + digits
    }
}
