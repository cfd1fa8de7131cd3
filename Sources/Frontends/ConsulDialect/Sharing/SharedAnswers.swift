import Coordination
import HTTP
import NIOCore
import Synchronization

/// The evaluations and encoded responses that identical blocking queries share. Thread-safe.
///
/// It only stores them. `SharedRead` decides whether a stored response is right for a request.
final class SharedAnswers: Sendable {
    /// Requests with equal keys get equal responses from the same data.
    struct Key: Hashable, Sendable {
        let request: [UInt8]
        /// See `AccessRights.fingerprint`.
        let rights: [UInt8]
    }

    struct Entry: Sendable {
        let key: Key
        /// Its body is `.shared`, or `.none`.
        let finding: Finding
        /// False if the request that evaluated it went on waiting, so that no body was kept.
        let isComplete: Bool
        /// The revision of the view in which it was evaluated.
        let evaluatedAt: Int64
        /// The finding is known to hold up to this revision.
        var revision: Int64
        /// The index of the ACL data that the evaluation saw.
        let aclIndex: Int64
    }

    /// Is called once, on any thread, with the result of an evaluation, or with nil if that has failed.
    typealias Waiter = @Sendable (Entry?) -> Void

    struct Counters: Equatable {
        var evaluations: Int = 0
        var entries: Int = 0
        /// Of the entries, and of the bodies that entries or connections still hold.
        var bytes: Int = 0
    }

    private struct State {
        var entries: [Key: (entry: Entry, isUsed: Bool)] = [:]
        var running: [Key: [Waiter]] = [:]
        var evaluations: Int = 0
        var nextSweep: NIODeadline = .distantPast
    }

    private final class Memory: Sendable {
        let bytes: Atomic<Int> = Atomic(0)
    }

    /// An unused entry survives one sweep.
    private static let sweepInterval: TimeAmount = .seconds(2)

    private let limitBytes: Int
    private let memory = Memory()
    private let state: Mutex<State> = Mutex(State())

    init(limitBytes: Int = 64 << 20) { self.limitBytes = limitBytes }

    var counters: Counters {
        state.withLock {
            Counters(
                evaluations: $0.evaluations, entries: $0.entries.count,
                bytes: memory.bytes.load(ordering: .relaxed))
        }
    }

    func entry(for key: Key) -> Entry? {
        state.withLock { state in
            guard let place = state.entries.index(forKey: key) else { return nil }
            state.entries.values[place].isUsed = true
            return state.entries.values[place].entry
        }
    }

    /// Notes that nothing has changed the entry up to `revision`, so that the next request need not search again.
    func confirm(_ entry: Entry, upTo revision: Int64) {
        state.withLock { state in
            guard state.entries[entry.key]?.entry.revision == entry.revision else { return }
            state.entries[entry.key]?.entry.revision = revision
        }
    }

    /// Drops an entry that is out of date, unless a newer one has replaced it.
    func discard(_ entry: Entry) {
        state.withLock { state in
            if state.entries[entry.key]?.entry.revision == entry.revision { remove(entry.key, from: &state) }
        }
    }

    /// Returns true if the caller is to evaluate the query and must then call `finish`. Otherwise another request
    /// is doing that, and `waiter` gets its result.
    func begin(_ key: Key, orWait waiter: @escaping Waiter) -> Bool {
        state.withLock { state in
            guard state.running[key] == nil else {
                state.running[key]?.append(waiter)
                return false
            }
            state.running[key] = []
            state.evaluations += 1
            return true
        }
    }

    /// - Parameter result: it may have another key, if the token's rights have changed since `begin`.
    func finish(_ key: Key, with result: Entry?) {
        let waiters: [Waiter] = state.withLock { state in
            if let result { store(result, in: &state) }
            return state.running.removeValue(forKey: key) ?? []
        }
        for waiter: Waiter in waiters { waiter(result) }
    }

    /// Drops the entries that no request has used since the last sweep, if another one is due.
    func sweep(at now: NIODeadline) {
        state.withLock { state in
            guard now >= state.nextSweep else { return }
            state.nextSweep = now + Self.sweepInterval
            for (key, stored) in state.entries {
                if stored.isUsed { state.entries[key]?.isUsed = false } else { remove(key, from: &state) }
            }
        }
    }

    /// Makes a body that counts against the limit for as long as anybody holds it. If there is no room for it,
    /// it is still shared by the requests that wait now, but their connections count it and it is not stored.
    func body(_ bytes: [UInt8], isCompressed: Bool) -> SharedBody {
        let count: Int = bytes.count
        guard reserve(count) else { return SharedBody(bytes, isCompressed: isCompressed, onRelease: nil) }
        return SharedBody(bytes, isCompressed: isCompressed) { [memory] in
            memory.bytes.subtract(count, ordering: .relaxed)
        }
    }

    private func store(_ entry: Entry, in state: inout State) {
        remove(entry.key, from: &state)
        if case .shared(let body) = entry.finding.answer.body, !body.isCounted { return }
        if reserve(Self.overhead(of: entry.key)) { state.entries[entry.key] = (entry, true) }
    }

    private func remove(_ key: Key, from state: inout State) {
        guard state.entries.removeValue(forKey: key) != nil else { return }
        memory.bytes.subtract(Self.overhead(of: key), ordering: .relaxed)
    }

    /// The request's path also appears in both ends of the watched range.
    private static func overhead(of key: Key) -> Int { 1024 + 3 * key.request.count }

    private func reserve(_ bytes: Int) -> Bool {
        if memory.bytes.add(bytes, ordering: .relaxed).newValue <= limitBytes { return true }
        memory.bytes.subtract(bytes, ordering: .relaxed)
        return false
    }
}
