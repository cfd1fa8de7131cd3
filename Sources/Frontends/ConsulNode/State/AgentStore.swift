import ConsulWire
import Glibc
import NIOCore
import NIOPosix
import Synchronization
import TextForms

/// Holds an agent's state in memory, and writes each change to its `StateFile` on a thread of its own. Thread-safe.
package final class AgentStore: Sendable {
    private struct Shared {
        var stored: StoredState
        var unconfirmed = UnconfirmedRegistrations()
        var unwritten: [UInt8] = []
        /// These wait for an fsync of everything that was committed before them.
        var waiters: [EventLoopPromise<Void>] = []
        var isWriting: Bool = false
        var lastFailure: String?
    }

    /// Whether there was no state file at the start.
    let isNew: Bool
    private let shared: Mutex<Shared>
    /// Locked only by `thread`.
    private let file: Mutex<StateFile?>
    private let isPersistent: Bool
    private let thread = NIOThreadPool(numberOfThreads: 1)
    private let warn: @Sendable (String) -> Void
    private let start: (time: Int64, instant: NIODeadline)

    /// - Parameter directory: nil keeps the state in memory only.
    init(directory: String?, warn: @escaping @Sendable (String) -> Void) throws(StateFile.Failure) {
        var clock: timespec = timespec()
        clock_gettime(CLOCK_REALTIME, &clock)
        start = (Int64(clock.tv_sec) * 1000 + Int64(clock.tv_nsec) / 1_000_000, .now())
        let file: StateFile? = directory.map(StateFile.init)
        var (stored, isNew): (StoredState, Bool) = (StoredState(), true)
        if let path: String = file?.path, let bytes: [UInt8] = try StateFile.contents(of: path) {
            (stored, isNew) = (try Self.load(bytes, path: path, now: start.time, warn: warn), false)
        }
        (self.isNew, self.warn, isPersistent) = (isNew, warn, file != nil)
        self.file = Mutex(file)
        shared = Mutex(Shared(stored: stored))
    }

    private static func load(_ bytes: [UInt8], path: String, now: Int64, warn: (String) -> Void)
        throws(StateFile.Failure) -> StoredState
    {
        let (records, condition): ([JSONValue], StateFile.Condition) = StateFile.records(in: bytes)
        var stored = StoredState()
        do throws(ConsulFault) {
            for record: JSONValue in records { try stored.replay(record, now: now) }
        } catch { throw StateFile.Failure(message: "cannot read \(path): \(error.text)") }
        if case .damaged(let line) = condition {
            // The lost records may have removed any of the earlier items.
            stored.local = LocalState()
            warn(
                "line \(line) of \(path) is damaged; taking this node's services and checks from the catalog instead"
            )
        }
        if condition != .intact || records.isEmpty { stored.settings[.adopts] = .flag(true) }
        (stored.local.pendingServices, stored.local.pendingChecks) = ([:], [:])
        return stored
    }

    /// Milliseconds since 1970. A step of the system's clock does not affect it while the process runs.
    var now: Int64 { start.time + (NIODeadline.now() - start.instant).nanoseconds / 1_000_000 }

    /// A copy, which costs nothing unless the state changes while it is in use.
    package var local: LocalState { shared.withLock { $0.stored.local } }

    /// Gives access to what is not stored, such as the pending items.
    func withLocal<Value: Sendable>(_ body: (inout LocalState) -> Value) -> Value {
        shared.withLock { body(&$0.stored.local) }
    }

    /// Applies the changes that `body` derives from the current state, atomically.
    func commit(_ body: (inout LocalState) throws(ConsulFault) -> [(NodeChange, LocalState.Origin)])
        throws(ConsulFault)
    {
        try shared.withLock { (shared: inout Shared) throws(ConsulFault) in
            let time: Int64 = now
            var rest: ArraySlice<(NodeChange, LocalState.Origin)> = try body(&shared.stored.local)[...]
            while let origin: LocalState.Origin = rest.first?.1 {
                let changes: [NodeChange] = rest.prefix { $0.1 == origin }.map(\.0)
                rest = rest.dropFirst(changes.count)
                apply(changes, from: origin, at: time, to: &shared)
            }
        }
    }

    /// Applies the changes of a request if `admit` accepts them. Pass the result to `confirm` or `undo`.
    func begin(
        _ changes: [NodeChange], from origin: LocalState.Origin,
        if admit: (LocalState) throws(ConsulFault) -> Void
    ) throws(ConsulFault) -> UInt64 {
        try shared.withLock { (shared: inout Shared) throws(ConsulFault) -> UInt64 in
            try admit(shared.stored.local)
            let request: UInt64 = shared.unconfirmed.begin(changes, in: shared.stored.local)
            if !changes.isEmpty { apply(changes, from: origin, at: now, to: &shared) }
            return request
        }
    }

    func confirm(_ request: UInt64) { shared.withLock { $0.unconfirmed.confirm(request) } }

    /// Restores what the request has replaced.
    func undo(_ request: UInt64) {
        shared.withLock { (shared: inout Shared) in
            for reversal in shared.unconfirmed.undo(request, in: shared.stored.local) {
                apply([reversal.change], from: reversal.origin, at: reversal.time ?? now, to: &shared)
            }
        }
    }

    private func apply(
        _ changes: [NodeChange], from origin: LocalState.Origin, at time: Int64, to shared: inout Shared
    ) {
        for change in changes { shared.stored.local.apply(change, from: origin, at: time) }
        append(StoredState.record(changes, from: origin, at: time), to: &shared)
    }

    subscript(setting: StoredState.Setting) -> JSONValue? { shared.withLock { $0.stored.settings[setting] } }

    func set(_ setting: StoredState.Setting, to value: JSONValue) {
        shared.withLock { (shared: inout Shared) in
            guard shared.stored.settings.updateValue(value, forKey: setting) != value else { return }
            append(StoredState.record(setting, value), to: &shared)
        }
    }

    /// Succeeds when everything that has been committed is durable. Fails with a `ConsulFault`.
    func save(on loop: any EventLoop) -> EventLoopFuture<Void> {
        guard isPersistent else { return loop.makeSucceededVoidFuture() }
        let promise: EventLoopPromise<Void> = loop.makePromise()
        shared.withLock { (shared: inout Shared) in
            shared.waiters.append(promise)
            startWriting(&shared)
        }
        return promise.futureResult
    }

    /// Whether a record has yet to reach the file.
    var hasUnwritten: Bool { shared.withLock { $0.isWriting || $0.lastFailure != nil } }

    private func append(_ record: @autoclosure () -> JSONValue, to shared: inout Shared) {
        guard isPersistent else { return }
        shared.unwritten += StateFile.line(record())
        startWriting(&shared)
    }

    private func startWriting(_ shared: inout Shared) {
        guard !shared.isWriting else { return }
        shared.isWriting = true
        // Starting a pool that runs already has no effect.
        thread.start()
        thread.submit { [self] _ in file.withLock { while writeBatch(to: &$0) {} } }
    }

    /// Returns false when nothing is left.
    private func writeBatch(to file: inout StateFile?) -> Bool {
        let rewrites: Bool = file?.needsRewrite == true
        let batch: (lines: [UInt8], whole: StoredState?, waiters: [EventLoopPromise<Void>])? = shared.withLock
        {
            (shared: inout Shared) in
            shared.isWriting = !shared.unwritten.isEmpty || !shared.waiters.isEmpty
            guard shared.isWriting else { return nil }
            defer { (shared.unwritten, shared.waiters) = ([], []) }
            return (shared.unwritten, rewrites ? shared.stored : nil, shared.waiters)
        }
        guard let batch else { return false }
        var failure: String?
        do throws(StateFile.Failure) {
            if let whole: StoredState = batch.whole {
                try file?.rewrite(whole.records.flatMap(StateFile.line))
            } else {
                try file?.append(batch.lines, isDurable: !batch.waiters.isEmpty)
            }
        } catch { failure = error.message }
        let isNewFailure: Bool = shared.withLock { [failure] (shared: inout Shared) in
            defer { shared.lastFailure = failure }
            return shared.lastFailure != failure
        }
        if let failure, isNewFailure { warn(failure + "; recent changes may not survive a restart") }
        for waiter in batch.waiters {
            waiter.completeWith(failure.map { .failure(ConsulFault($0)) } ?? .success(()))
        }
        return true
    }
}
