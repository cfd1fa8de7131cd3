/// Proof of having held a lock or the lead. Each holder's `revision` is higher than those of all holders before it.
///
/// A holder can lose its lock without knowing, as when its process stands still. So it makes its writes to the store depend on
/// ``Condition/holding(_:)``, and gives `revision` to any other resource, which refuses one that is lower than the highest it has seen.
public struct FencingToken: Hashable, Comparable, Sendable {
    /// The holder's key.
    public let key: [UInt8]
    /// The revision at which that key was created.
    public let revision: Int64

    public init(key: [UInt8], revision: Int64) {
        self.key = key
        self.revision = revision
    }

    public static func < (a: FencingToken, b: FencingToken) -> Bool { a.revision < b.revision }
}

// Every contender has a key `NAME/LEASE`, and the oldest key holds the lock: the layout of `etcdctl lock` and `etcdctl elect`, so
// that their clients and these contend with each other. Each waits for the one before it alone.
extension EtcdClient {
    /// Waits for a lock, in the order of arrival, runs `body` and gives the lock back.
    ///
    /// When the lock is lost, `body` is cancelled and the call throws ``ClientError/Code/expired`` or ``ClientError/Code/superseded``.
    /// `leaseSeconds` is how long the others wait at most for a holder that has crashed.
    ///
    /// Cancelling the calling task cancels `body`. The lock stays held until `body` has returned.
    public func withLock<Result: Sendable>(
        _ name: String, leaseSeconds: Int64 = 10,
        _ body: @escaping @Sendable (FencingToken) async throws -> Result
    ) async throws -> Result {
        try await lead(name, as: "", leaseSeconds: leaseSeconds, body)
    }

    /// Stands for an election, runs `body` once elected, and resigns. It is a lock whose holder tells the others `value`.
    public func lead<Result: Sendable>(
        _ election: String, as value: some BytesConvertible, leaseSeconds: Int64 = 10,
        _ body: @escaping @Sendable (FencingToken) async throws -> Result
    ) async throws -> Result {
        let value = value.storedBytes
        return try await withLease(seconds: leaseSeconds) { lease in
            let token = try await self.enter(election, value, lease.id)
            return try await race {
                try await self.awaitTurn(of: token, in: election)
                return try await body(token)
            } until: {
                try await self.awaitDeletion(of: token)
                throw ClientError(.superseded, "the key of \"\(election)\" was deleted")
            }
        }
    }

    /// The entry of an election's leader, with its value; nil while there is none.
    public func leader(of election: String) async throws -> Entry? {
        try await range(RangeRequest(keys: .prefix(election + "/"), limit: 1, order: .oldestFirst)).entries
            .first
    }

    /// The leader now, and again whenever that changes; nil while there is none.
    public func leaders(of election: String) -> some AsyncSequence<Entry?, any Error> & Sendable {
        follow(.prefix(election + "/")) { entries in entries.min { $0.created < $1.created } }
    }

    private func enter(_ name: String, _ value: [UInt8], _ lease: Lease.ID) async throws -> FencingToken {
        let key = "\(name)/\(String(lease.rawValue, radix: 16))"
        let entering = Transaction(if: [.absent(.one(key))]) {
            Put(key, value, lease: lease)
        } else: {
            Get(.one(key))
        }
        // A second attempt finds the key of the first.
        let result = try await run(entering, isRepeatable: true)
        return FencingToken(key: key.storedBytes, revision: result.entries.first?.created ?? result.revision)
    }

    private func awaitTurn(of token: FencingToken, in name: String) async throws {
        let upToOwn = RangeRequest(
            keys: .prefix(name + "/"), limit: 2, withoutValues: true, order: .newestFirst,
            createdUpTo: token.revision)
        while true {
            // One read shows both that the own key is still there and that none is before it.
            let entries = try await persistently { try await self.range(upToOwn) }.entries
            guard entries.first?.key == token.key else {
                throw ClientError(.superseded, "the key of \"\(name)\" was deleted")
            }
            guard entries.count > 1 else { return }
            try await awaitDeletion(of: FencingToken(key: entries[1].key, revision: entries[1].created))
        }
    }

    private func awaitDeletion(of token: FencingToken) async throws {
        try await persistently {
            let page = try await self.list(.one(token.key))
            guard page.entries.first?.created == token.revision else { return }
            for try await event in try await self.watch(.one(token.key), from: page.revision + 1)
            where event.kind == .delete { return }
        }
    }

    /// Repeats a reading `body` for as long as no server answers or history is compacted under it.
    func persistently<Result>(_ body: () async throws -> Result) async throws -> Result {
        while true {
            do {
                return try await Deadline.$current.withValue(nil, operation: body)
            } catch let error as ClientError where error.code == .unavailable || error.code == .compacted {
                try Task.checkCancellation()
            }
        }
    }
}
