import Automata
import Synchronization

/// Wakes the tasks of a client that wait for keys to change, over one watch stream.
///
/// A waiter reads its keys again whenever it wakes. So the monitor resumes nothing: after any failure it wakes all waiters.
final class KeyMonitor: Sendable {
    /// What a recipe waits for.
    struct Change {
        let keys: Keys
        /// The revision at which the recipe has read the keys.
        let after: Int64
        var onlyDeletions: Bool = false
    }

    private struct Waiter {
        let onlyDeletions: Bool
        let woken: Promise<Bool> = Promise()
    }

    private struct State {
        var stream: (calls: any CallStream, reader: Task<Void, any Error>)?
        var waiters: [Int64: Waiter] = [:]
        var lastID: Int64 = 0
    }

    private let state: Mutex<State> = Mutex(State())

    /// Returns true after the change, and false if the watch has ended without it.
    func wait(for change: Change, of client: EtcdClient) async throws -> Bool {
        let head: CallHead = try await client.head(EtcdClient.watchPath, isRepeatable: true)
        let waiter = Waiter(onlyDeletions: change.onlyDeletions)
        let id: Int64 = state.withLock { state in
            state.lastID += 1
            state.waiters[state.lastID] = waiter
            let request: [UInt8] = EtcdRequest.watch(
                client.prefix.stored(change.keys), from: change.after + 1, previous: false, id: state.lastID)
            if let stream: any CallStream = state.stream?.calls {
                stream.send(request)
            } else {
                let stream: any CallStream = client.transport.openStream(head, first: request)
                state.stream = (stream, client.clock.spawn { await self.read(stream) })
            }
            return state.lastID
        }
        defer { remove(id) }
        return try await waiter.woken.value()
    }

    private func remove(_ id: Int64) {
        let unused: Task<Void, any Error>? = state.withLock { state in
            guard state.waiters.removeValue(forKey: id) != nil else { return nil }
            guard !state.waiters.isEmpty else { return state.stream.take()?.reader }
            state.stream?.calls.send(EtcdRequest.cancelWatch(id))
            return nil
        }
        unused?.cancel()
    }

    private func read(_ stream: any CallStream) async {
        while let messages: [[UInt8]] = try? await stream.next(), messages.allSatisfy(take) {}
        let waiters: [Int64: Waiter] = state.withLock { state in
            guard state.stream?.calls === stream else { return [:] }
            state.stream = nil
            return exchange(&state.waiters, with: [:])
        }
        for (_, waiter) in waiters.sorted(by: { $0.key < $1.key }) { waiter.woken.complete(.success(false)) }
    }

    /// Returns false if the stream is of no further use. A refusal names no watch, and may be due to the stream's token.
    private func take(_ message: [UInt8]) -> Bool {
        guard let answer: WatchAnswer = try? WatchAnswer(message[...]),
            !(answer.isCreated && answer.isCancelled)
        else { return false }
        guard let waiter: Waiter = state.withLock({ $0.waiters[answer.id] }) else { return true }
        if answer.events.contains(where: { $0.kind == .delete || !waiter.onlyDeletions }) {
            waiter.woken.complete(.success(true))
        } else if answer.isCancelled || answer.compactRevision > 0 {
            waiter.woken.complete(.success(false))
        }
        return true
    }
}

/// The result of one check of a condition that a recipe waits for.
enum WaitStep<Value> {
    case done(Value)
    case wait(KeyMonitor.Change)
}

extension EtcdClient {
    /// Repeats `check` after each change that it names, through any outage, until it is done.
    func waitUntil<Value>(_ check: () async throws -> WaitStep<Value>) async throws -> Value {
        var backoff = Backoff()
        while true {
            switch try await persistently(check) {
            case .done(let value): return value
            case .wait(let change):
                let began: Instant = clock.now
                let hasChanged: Bool = try await persistently {
                    try await monitor.wait(for: change, of: self)
                }
                if hasChanged || clock.now.since(began) > .seconds(1) { backoff = Backoff() }
                if !hasChanged { try await backoff.pause(on: clock) }
            }
        }
    }

    /// Returns when a key that existed at `revision` is gone. With `created`, a new key of that name counts as gone too.
    ///
    /// - Returns: The revision at which the client saw that.
    @discardableResult
    func awaitDeletion(of key: [UInt8], created: Int64?, seenAt revision: Int64) async throws -> Int64 {
        var known: Int64? = revision
        return try await waitUntil { () -> WaitStep<Int64> in
            if let known: Int64 = known.take() {
                return .wait(.init(keys: .one(key), after: known, onlyDeletions: true))
            }
            let page: Page = try await list(.one(key))
            guard let entry: Entry = page.entries.first, entry.created == created ?? entry.created else {
                return .done(page.revision)
            }
            return .wait(.init(keys: .one(key), after: page.revision, onlyDeletions: true))
        }
    }

    /// Repeats `body` for as long as no server responds or history is compacted under it. It must be safe to repeat.
    func persistently<Result>(_ body: () async throws -> Result) async throws -> Result {
        var backoff = Backoff()
        while true {
            do {
                return try await Deadline.$current.withValue(nil, operation: body)
            } catch let error as ClientError where error.code == .unavailable || error.code == .compacted {
                try await backoff.pause(on: clock)
            }
        }
    }
}
