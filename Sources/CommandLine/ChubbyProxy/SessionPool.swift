import Automata
import ChubbyProtocol
import SynodClient

/// The proxy's sessions with the master.
///
/// The master remembers only the last write of a session, so exactly-once writes go one at a time in each.
/// A write therefore takes a session that is not writing, and the pool begins another if there is none. A
/// handle stays in the session that opened it, together with its lock, its events and its ephemeral node.
actor SessionPool {
    /// A handle of one of the proxy's clients.
    struct Entry: Sendable {
        let handle: Handle
        fileprivate let id: UInt64
        fileprivate let session: UInt64
        fileprivate let instance: Int64?
        fileprivate let rights: HandleRights
    }

    private struct Session {
        let cell: Cell
        var writes: Int = 0
        var handles: Int = 0
        var lastUse: ContinuousClock.Instant = .now
    }

    private static let mostSessions: Int = 32
    private static let idleTime: Duration = .seconds(5)
    private static let firstID: UInt64 = 0

    /// Serves the reads, so that all clients share one cache. It is never closed for being idle.
    nonisolated let first: Cell
    /// Finishes when a session has expired. Clients may have lost locks with it.
    nonisolated let expiry: AsyncStream<Never>
    private let expired: AsyncStream<Never>.Continuation
    private let connect: @Sendable () async throws -> Cell
    private var sessions: [UInt64: Session]
    private var connecting: Int = 0
    private var lastID: UInt64 = firstID
    private var isClosed: Bool = false
    /// No lease of a client runs beyond this.
    private var promisedUntil: ContinuousClock.Instant = .now
    private var openEntries: Set<UInt64> = []
    /// The writes that have been sent, by the ID of their entry.
    private var sentWrites: [UInt64: Task<CellAnswer, any Error>] = [:]
    /// The last write to each node that has not finished.
    private var lastWrites: [CellPath: (id: UInt64, done: Task<Void, Never>)] = [:]

    init(first: Cell, connect: @escaping @Sendable () async throws -> Cell) {
        (self.first, self.connect, sessions) = (first, connect, [Self.firstID: Session(cell: first)])
        (expiry, expired) = AsyncStream.makeStream()
        Task { [expired] in
            for await _ in first.states {}
            expired.finish()
        }
    }

    // MARK: Sessions

    /// How long all sessions surely last from now on.
    var remainingLease: Duration {
        get async {
            var end: ContinuousClock.Instant?
            var asked: Set<UInt64> = []
            // A session may join or leave during each `await`.
            while let (id, session) = sessions.first(where: { !asked.contains($0.key) }) {
                asked.insert(id)
                let own: ContinuousClock.Instant = await Self.leaseEnd(of: session.cell)
                if sessions[id] != nil { end = min(end ?? own, own) }
            }
            return max(.zero, (end ?? .now) - .now)
        }
    }

    /// The lease for a client, which ends before that of any session in which it can have a handle.
    func promiseLease(upTo limit: TimeSpan) async -> TimeSpan {
        let lease: Duration = min(await remainingLease, .nanoseconds(limit.nanoseconds))
        promisedUntil = max(promisedUntil, .now + lease)
        return TimeSpan(nanoseconds: UInt64(lease / .nanoseconds(1)))
    }

    private static func leaseEnd(of cell: Cell) async -> ContinuousClock.Instant {
        let now: ContinuousClock.Instant = .now
        return now + .nanoseconds(await cell.remainingLease.nanoseconds)
    }

    func closeIdleSessions() {
        for (id, session) in sessions
        where id != Self.firstID && session.writes == 0 && session.handles == 0
            && .now >= session.lastUse + Self.idleTime
        {
            sessions[id] = nil
            Task { await session.cell.close() }
        }
    }

    func close() async {
        isClosed = true
        let cells: [Cell] = sessions.values.map(\.cell)
        await withTaskGroup { group in
            for cell in cells { group.addTask { await cell.close() } }
        }
    }

    /// Reserves a session for one write. If no other can be had, the write queues in the preferred one.
    private func reserve(preferring preferred: UInt64) async -> (id: UInt64, cell: Cell) {
        func idle() -> UInt64? {
            sessions[preferred]?.writes == 0 ? preferred : sessions.filter { $0.value.writes == 0 }.keys.min()
        }
        if idle() == nil, let added = await addSession() { return added }
        let id: UInt64 = idle() ?? (sessions[preferred] == nil ? Self.firstID : preferred)
        sessions[id]?.writes += 1
        return (id, sessions[id]?.cell ?? first)
    }

    private func release(_ id: UInt64) {
        sessions[id]?.writes -= 1
        sessions[id]?.lastUse = .now
    }

    /// The new session is reserved.
    private func addSession() async -> (id: UInt64, cell: Cell)? {
        guard sessions.count + connecting < Self.mostSessions else { return nil }
        connecting += 1
        let connected: Cell? = try? await connect()
        connecting -= 1
        guard let cell: Cell = connected else { return nil }
        guard !isClosed else {
            await cell.close()
            return nil
        }
        lastID += 1
        let (id, promised): (UInt64, ContinuousClock.Instant) = (lastID, promisedUntil)
        sessions[id] = Session(cell: cell, writes: 1)
        Task {
            for await _ in cell.states {}
            if sessions[id] != nil { expired.finish() }
        }
        // Leases that were promised before did not take this session into account.
        while !isClosed, await Self.leaseEnd(of: cell) < promised {
            try? await Task.sleep(for: .milliseconds(20))
        }
        return (id, cell)
    }

    // MARK: Handles

    /// The entry is nil if there is no such node. Pass every other entry to `close`.
    func open(_ request: CellRequest) async throws -> (Entry?, CellAnswer) {
        guard request.creation != .never else { return try await open(request, in: Self.firstID, first) }
        return try await inTurn(at: request.path) { pool in
            let (id, cell): (UInt64, Cell) = await pool.reserve(preferring: Self.firstID)
            defer { pool.release(id) }
            return try await pool.open(request, in: id, cell)
        }
    }

    private func open(_ request: CellRequest, in session: UInt64, _ cell: Cell) async throws -> (
        Entry?, CellAnswer
    ) {
        let (found, answer): (Handle?, CellAnswer) = try await cell.open(request)
        guard let handle: Handle = found else { return (nil, answer) }
        lastID += 1
        openEntries.insert(lastID)
        sessions[session]?.handles += 1
        let entry = Entry(
            handle: handle, id: lastID, session: session, instance: answer.stat?.instance,
            rights: request.rights)
        return (entry, answer)
    }

    /// Waits for a write that has been sent for the handle. Giving it up would let later writes overtake it.
    func close(_ entry: Entry, holderFailed: Bool) async {
        guard openEntries.remove(entry.id) != nil else { return }
        _ = await sentWrites[entry.id]?.result
        await entry.handle.close(holderFailed: holderFailed)
        sessions[entry.session]?.handles -= 1
        sessions[entry.session]?.lastUse = .now
    }

    // MARK: Writes

    /// Performs `SetContents`, `SetACL` or `Delete`.
    func write(_ method: CellMethod, _ request: CellRequest, on entry: Entry) async throws -> CellAnswer {
        try await inTurn(at: entry.handle.path) { pool in
            try await pool.writeInIdleSession(method, request, on: entry)
        }
    }

    private func writeInIdleSession(_ method: CellMethod, _ request: CellRequest, on entry: Entry)
        async throws
        -> CellAnswer
    {
        let reserved: (id: UInt64, cell: Cell) = await reserve(preferring: entry.session)
        var id: UInt64 = reserved.id
        defer { release(id) }
        var substitute: Handle?
        if id != entry.session {
            substitute = try await Self.reopen(entry, in: reserved.cell)
            if substitute == nil {
                release(id)
                id = entry.session
                sessions[id]?.writes += 1
            }
        }
        var result: Result<CellAnswer, any Error> = .failure(CellRefusal.handleClosed)
        if openEntries.contains(entry.id) {
            let handle: Handle = substitute ?? entry.handle
            let write: Task<CellAnswer, any Error> = Task { try await handle.perform(method, request) }
            sentWrites[entry.id] = write
            result = await write.result
            sentWrites[entry.id] = nil
        }
        await substitute?.close()
        return try result.get()
    }

    /// A handle for the same node with the same permissions. Nil if the master refuses it, as after a
    /// change of the ACLs, which does not affect the original handle.
    private static func reopen(_ entry: Entry, in cell: Cell) async throws -> Handle? {
        var request = CellRequest()
        (request.path, request.rights) = (entry.handle.path, entry.rights)
        guard let (handle, answer) = try? await cell.open(request) else { return nil }
        guard answer.stat?.instance != entry.instance else { return handle }
        await handle?.close()
        throw CellRefusal.nodeDeleted
    }

    /// Runs the writes to one node in the order of their arrival. They would all wait for the same caches, so
    /// a node that is blocked occupies only one session.
    private func inTurn<Value: Sendable>(
        at name: String, _ body: @escaping @Sendable (isolated SessionPool) async throws -> Value
    ) async throws -> Value {
        let path: CellPath = try CellPath.split(name).path
        lastID += 1
        let (id, previous): (UInt64, Task<Void, Never>?) = (lastID, lastWrites[path]?.done)
        let task: Task<Value, any Error> = Task {
            await previous?.value
            return try await body(self)
        }
        lastWrites[path] = (id, Task { _ = await task.result })
        defer { if lastWrites[path]?.id == id { lastWrites[path] = nil } }
        return try await task.value
    }
}
