import NIOCore
import Synchronization

extension EtcdClient {
    /// Reads a key, and writes what `transform` makes of it unless the key has changed meanwhile. If it has, the call starts
    /// over, until its deadline. The key keeps its lease. To write nothing, throw from `transform`.
    ///
    /// Throws ``ClientError/Code/conflict`` at the deadline, ``ClientError/Code/superseded`` if the lock of `token` is no
    /// longer held, and ``ClientError/Code/outcomeUnknown`` as any write may.
    /// - Returns: The revision of the write.
    @discardableResult
    public func update(
        _ key: some BytesConvertible, fencedBy token: FencingToken? = nil,
        isolation: isolated (any Actor)? = #isolation, _ transform: (Entry?) throws -> some BytesConvertible
    ) async throws -> Int64 {
        let key: [UInt8] = key.storedBytes
        return try await compareAndSwap(key, fencedBy: token, isolation: isolation) { entry, _, conditions in
            let swap = try Transaction(
                conditions, [Put(key, transform(entry), lease: entry?.lease).request],
                [Get(.one(key)).request])
            return try await self.run(swap, isRepeatable: false)
        }
    }

    /// The same for a value in JSON, which is `initial` while there is no key.
    ///
    /// - Returns: The value that was written.
    @discardableResult
    public func update<Value: Codable>(
        _ key: some BytesConvertible, initial: Value, fencedBy token: FencingToken? = nil,
        isolation: isolated (any Actor)? = #isolation, _ transform: (inout Value) throws -> Void
    ) async throws -> Value {
        var value: Value = initial
        try await update(key, fencedBy: token) { (entry: Entry?) in
            value = try entry?.decode(Value.self) ?? initial
            try transform(&value)
            return try EncodedJSON(value)
        }
        return value
    }

    /// Repeats `swap` until it succeeds, and returns its revision.
    ///
    /// `swap` receives the entry, the revision of its read, and the conditions. Its transaction must get the key if they fail.
    func compareAndSwap(
        _ key: [UInt8], fencedBy token: FencingToken?, isolation: isolated (any Actor)? = #isolation,
        _ swap: nonisolated(nonsending) (Entry?, Int64, [Condition]) async throws -> TransactionResult
    ) async throws -> Int64 {
        var deadline: NIODeadline = settings.deadline
        let turn: UpdateQueue.Turn = updates.append(key)
        do {
            // The wait for earlier updates counts toward the client's timeout only if they fail for lack of a server.
            if try await turn.previous?.value(until: Deadline.current) == true {
                deadline = settings.deadline
            }
            let revision: Int64 = try await repeatSwap(
                key, fencedBy: token, until: deadline, isolation: isolation, swap)
            updates.finish(turn, hasReachedServer: true)
            return revision
        } catch {
            updates.finish(
                turn,
                hasReachedServer: ![.unavailable, .outcomeUnknown].contains((error as? ClientError)?.code))
            throw error
        }
    }

    private func repeatSwap(
        _ key: [UInt8], fencedBy token: FencingToken?, until deadline: NIODeadline,
        isolation: isolated (any Actor)?,
        _ swap: nonisolated(nonsending) (Entry?, Int64, [Condition]) async throws -> TransactionResult
    ) async throws -> Int64 {
        try await Deadline.$current.withValue(deadline) {
            let page: Page = try await list(.one(key))
            var (entry, revision): (Entry?, Int64) = (page.entries.first, page.revision)
            while true {
                let unchanged: Condition = .modified(of: .one(key), .equal, entry?.modified ?? 0)
                let result: TransactionResult = try await swap(
                    entry, revision, [unchanged] + (token.map { [.holding($0)] } ?? []))
                if result.succeeded { return result.revision }
                let found: Entry? = result.entries.first { $0.key == key }
                guard found?.modified != entry?.modified else {
                    throw ClientError(.superseded, "the lock of the fencing token is no longer held")
                }
                (entry, revision) = (found, result.revision)
                guard NIODeadline.now() < deadline else {
                    throw ClientError(.conflict, "other clients kept changing the key until the deadline")
                }
            }
        }
    }
}

/// Lets the updates of one key by one client take turns, because all but one of simultaneous attempts would fail.
final class UpdateQueue: Sendable {
    struct Turn {
        let key: [UInt8]
        let previous: Promise<Bool>?
        let finished: Promise<Bool>
    }

    private let last: Mutex<[[UInt8]: Promise<Bool>]> = Mutex([:])

    func append(_ key: [UInt8]) -> Turn {
        let finished: Promise<Bool> = Promise()
        return Turn(
            key: key, previous: last.withLock { $0.updateValue(finished, forKey: key) }, finished: finished)
    }

    func finish(_ turn: Turn, hasReachedServer: Bool) {
        last.withLock { if $0[turn.key] === turn.finished { $0[turn.key] = nil } }
        turn.finished.complete(.success(hasReachedServer))
    }
}
