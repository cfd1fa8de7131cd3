import Automata
import NIOCore

/// A key with a lease that stands for one holder or waiter of a lock, a semaphore, a barrier or a queue item.
///
/// The key is `NAME/LEASE` with the lease in hexadecimal, as `etcdctl lock` and `etcdctl elect` write it, so their clients
/// and these contend with each other. Readers and further contenders with the same lease have a suffix after a hyphen.
/// Contenders are ordered by the revision at which their keys were created.
struct Contender: Sendable {
    static let readerSuffix: String = "-read"

    let client: EtcdClient
    let name: String
    let token: FencingToken
    let leaseID: Lease.ID
    private let key: LeasedKey

    /// Creates the key, unless a condition fails. Each contender needs one call of ``leave()``.
    static func enter(
        _ name: String, suffix: String = "", value: [UInt8] = [], if conditions: [Condition] = [],
        seconds: Int64,
        of client: EtcdClient
    ) async throws -> Contender? {
        var isRetry: Bool = false
        while true {
            var key = LeasedKey(seconds: seconds, of: client)
            do {
                if let (token, lease) = try await key.create(
                    name, suffix: suffix, value: value, if: conditions)
                {
                    return Contender(client: client, name: name, token: token, leaseID: lease, key: key)
                }
                await key.remove()
                return nil
            } catch {
                await key.remove()
                // The shared lease may have ended long before this call, and not been renewed since.
                guard (error as? ClientError)?.code == .expired, !exchange(&isRetry, with: true) else {
                    throw error
                }
            }
        }
    }

    /// Enters, runs `body` under ``supervise(_:)`` and leaves.
    static func with<Result: Sendable>(
        _ name: String, suffix: String = "", value: [UInt8] = [], seconds: Int64, of client: EtcdClient,
        _ body: @escaping @Sendable (Contender) async throws -> Result
    ) async throws -> Result {
        guard
            let contender: Contender = try await enter(
                name, suffix: suffix, value: value, seconds: seconds, of: client)
        else { throw ClientError(.serverFailure, "the server did not create the key of \"\(name)\"") }
        return try await contender.leave { try await contender.supervise { try await body(contender) } }
    }

    func leave() async { await key.remove() }

    func leave<Result>(after body: () async throws -> Result) async throws -> Result {
        let result: Result
        do { result = try await body() } catch {
            await leave()
            throw error
        }
        await leave()
        return result
    }

    /// Runs `body`, and cancels it and throws if the lease is lost or the key is deleted.
    func supervise<Result: Sendable>(_ body: @escaping @Sendable () async throws -> Result) async throws
        -> Result
    {
        try await client.clock.race(body) {
            try await withThrowingTaskGroup(of: Void.self) { group in
                group.addTask { throw try await key.lease.end.value() }
                group.addTask {
                    try await client.awaitDeletion(
                        of: token.key, created: token.revision, seenAt: token.revision)
                }
                defer { group.cancelAll() }
                try await group.next()
            }
            throw superseded
        }
    }

    var superseded: ClientError {
        ClientError(.superseded, "the key of \"\(name)\" was deleted, or its lease has ended")
    }

    /// Up to `count` earlier contenders that `counts` accepts, the latest first, and the revision of the read.
    func predecessors(_ count: Int, where counts: (Entry) -> Bool = { _ in true }) async throws
        -> (entries: [Entry], revision: Int64)
    {
        // One read shows both that the own key is still there and which keys precede it.
        let found: Page = try await client.contenders(
            for: name, count + 1, order: .newestFirst, createdUpTo: token.revision
        ) { $0.key == token.key || counts($0) }
        guard found.entries.first?.key == token.key else { throw superseded }
        return (Array(found.entries.dropFirst()), found.revision)
    }

    /// Runs a wait, and throws ``ClientError/Code/timedOut`` if it lasts beyond `limit`.
    func limited<Result: Sendable>(to limit: Instant?, _ wait: @escaping @Sendable () async throws -> Result)
        async throws -> Result
    {
        guard let limit else { return try await wait() }
        let timedOut = ClientError(.timedOut, "\"\(name)\" did not become available in time")
        guard client.clock.now < limit else { throw timedOut }
        return try await client.clock.race(wait) {
            try await client.clock.wait(until: limit)
            throw timedOut
        }
    }

    /// As ``EtcdClient/waitUntil(_:)`` with a limit. The first check is always completed, so a timeout of zero tries once.
    func waitUntil<Value: Sendable>(
        limit: Instant?, _ check: @escaping @Sendable () async throws -> WaitStep<Value>
    ) async throws -> Value {
        guard limit != nil else { return try await client.waitUntil(check) }
        if case .done(let value) = try await check() { return value }
        return try await limited(to: limit) { try await client.waitUntil(check) }
    }
}

extension Entry {
    /// What follows the lease in the key of a contender; nil for any other key below the name.
    func contenderSuffix(for name: String) -> String? {
        guard let lease else { return nil }
        let stem: [UInt8] = "\(name)/\(String(lease.rawValue, radix: 16))".storedBytes
        let suffix: ArraySlice<UInt8> = key.dropFirst(stem.count)
        guard key.starts(with: stem), suffix.isEmpty || suffix.first == UInt8(ascii: "-"),
            !suffix.contains(UInt8(ascii: "/"))
        else { return nil }
        return String(decoding: suffix, as: UTF8.self)
    }
}

extension EtcdClient {
    /// The first `count` contenders in this order that `counts` accepts.
    func contenders(
        for name: String, _ count: Int, order: RangeRequest.Order, createdUpTo: Int64 = 0,
        where counts: (Entry) -> Bool = { _ in true }
    ) async throws -> Page {
        var request = RangeRequest(
            keys: .prefix(name + "/"), limit: count, order: order, createdUpTo: createdUpTo)
        while true {
            var page: Page = try await range(request)
            page.entries = Array(
                page.entries.filter { $0.contenderSuffix(for: name) != nil && counts($0) }.prefix(count))
            guard page.entries.count < count, page.hasMore else { return page }
            request.limit *= 8
        }
    }

    /// When a wait that begins now ends.
    func limit(after timeout: Duration?) -> Instant? { timeout.map { clock.now + TimeSpan($0) } }
}
