import Automata
import NIOCore

/// A key on a shared lease, from before its creation until it is certain to be gone.
///
/// A request without a response can take effect at any later time. It could then create a key that nobody removes, on a
/// lease that other locks keep alive, or delete the key of a later contender. After such a request the lease therefore
/// gets no further users, and the key is deleted whenever it appears, until the lease ends.
struct LeasedKey: Sendable {
    let lease: SharedLease
    private let client: EtcdClient
    private var key: [UInt8]?
    private var isInDoubt: Bool = false

    init(seconds: Int64, of client: EtcdClient) {
        self.client = client
        lease = client.leases.join(seconds: seconds, of: client)
    }

    /// Returns nil if a condition has failed.
    mutating func create(_ name: String, suffix: String, value: [UInt8], if conditions: [Condition])
        async throws
        -> (FencingToken, Lease.ID)?
    {
        let id: Lease.ID = try await lease.granted.value(until: Deadline.current).id
        let key: [UInt8] = client.leases.reserveKey(
            "\(name)/\(String(id.rawValue, radix: 16))\(suffix)", in: lease)
        self.key = key
        // A second attempt finds the key of the first.
        let creation = Transaction(if: [.absent(.one(key))] + conditions) {
            Put(key, value, lease: id)
        } else: {
            Get(.one(key))
        }
        let result: TransactionResult = try await run(creation)
        guard let created: Int64 = result.succeeded ? result.revision : result.entries.first?.created else {
            return nil
        }
        return (FencingToken(key: key, revision: created), id)
    }

    private mutating func run(_ creation: Transaction) async throws -> TransactionResult {
        let deadline: NIODeadline = client.settings.deadline
        var backoff = Backoff()
        while true {
            do {
                return try await Deadline.$current.withValue(deadline) { [client] in
                    try await client.run(creation, isRepeatable: false)
                }
            } catch let error as ClientError where error.code != .outcomeUnknown {
                if error.code == .expired { lease.fail(error) }
                throw error
            } catch {
                isInDoubt = true
                client.leases.retire(lease)
                try Task.checkCancellation()
                guard NIODeadline.now() < deadline else {
                    throw ClientError(.unavailable, (error as? ClientError)?.message ?? "\(error)")
                }
                try await backoff.pause(on: client.clock, notBeyond: deadline)
            }
        }
    }

    /// Waits for at most a few seconds, even if the task is cancelled. What is left to do then happens in the background.
    func remove() async {
        if client.leases.leave(lease, onlyIfLast: true) { return await lease.revoke() }
        if let key {
            let deleted: Int64? = try? await client.clock.regardless { [client] in
                try await withDeadline(in: .seconds(3)) { try await client.release(key) }
            }
            if deleted != nil, !isInDoubt {
                client.leases.free(key, in: lease)
            } else {
                client.leases.retire(lease)
                lease.whileAlive { [client] in try await Self.keepDeleted(key, client) }
            }
        }
        if client.leases.leave(lease) { await lease.revoke() }
    }

    private static func keepDeleted(_ key: [UInt8], _ client: EtcdClient) async throws {
        while true {
            do {
                try await client.waitUntil { () -> WaitStep<Void> in
                    .wait(.init(keys: .one(key), after: try await client.release(key, isRepeatable: true)))
                }
            } catch is ClientError {
                // The server may be refusing requests for a while, as it does over a rate limit.
                try await client.clock.wait(until: client.clock.now + .seconds(1))
            }
        }
    }
}

extension EtcdClient {
    /// Deletes a key over a reserved stream, and returns the store's revision.
    fileprivate func release(_ key: [UInt8], isRepeatable: Bool = false) async throws -> Int64 {
        let request: [UInt8] = EtcdRequest.delete(prefix.stored(.one(key)), previous: false)
        return try await call(
            Self.deletionPath, request, isRepeatable: isRepeatable, isUrgent: true, as: PlainAnswer.self
        )
        .revision
    }
}
