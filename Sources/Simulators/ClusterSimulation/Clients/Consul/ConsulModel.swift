import Automata
import Coordination

/// A reference model of the Consul state machine. It shares only the command types with the product, keeps
/// its data in dictionaries without secondary indexes, and rolls a transaction back by discarding a copy.
struct ConsulModel {
    struct LockDelay {
        let millis: UInt64
        /// The revision at which the holder's session ended.
        let since: Int64
        /// Nil until a leader that has seen that revision advances the clock.
        var end: UInt64?
    }

    var state = ConsulState()
    /// The revision that the changes of the current command get.
    private(set) var revision: Int64 = 0
    /// The highest `LockIndex` that each key has ever had.
    var lockIndexes: [[UInt8]: UInt64] = [:]
    /// The replicated clock. It and all deadlines are in milliseconds.
    private(set) var clock: UInt64 = 0
    private(set) var sessionDeadlines: [UniqueID: UInt64] = [:]
    var checkDeadlines: [ConsulState.ID: UInt64] = [:]
    private(set) var lockDelays: [[UInt8]: LockDelay] = [:]
    /// The row numbers that have arrived of each snapshot.
    private(set) var stagedRows: [UniqueID: Set<UInt64>] = [:]
    var points: [MemberPoint: Int] = [:]

    /// - Parameter snapshot: Returns the state that the snapshot with this ID was taken from.
    mutating func apply(
        _ command: CatalogCommand, isBulkDeletion: Bool = false, at revision: Int64,
        snapshot: (UniqueID) throws -> ConsulState
    ) rethrows -> ConsulResponse {
        self.revision = revision
        let before: ConsulModel = self
        let response: ConsulResponse = try perform(command, snapshot)
        for (key, lockIndex) in lockIndexes {
            if state.keys[key] != nil {
                state.tombstones[key] = nil
            } else if isBulkDeletion, lockIndex == 0 {
                if before.state.keys[key] != nil { points[.treeDeletedInBulk, default: 0] += 1 }
            } else if before.state.keys[key] != nil || lockIndex > before.lockIndexes[key, default: 0] {
                state.tombstones[key] = ConsulState.Tombstone(deleted: revision, lockIndex: lockIndex)
            }
        }
        return response
    }

    private mutating func perform(_ command: CatalogCommand, _ snapshot: (UniqueID) throws -> ConsulState)
        rethrows -> ConsulResponse
    {
        switch command {
        case .key(let operation, let fence): return onKey(operation, fence: fence)
        case .transaction(let operations): return onTransaction(operations)
        case .createSession(let id, let session): return onCreateSession(id, session)
        case .renewSession(let id): return onRenewSession(id)
        case .endSession(let id):
            guard let session: ConsulState.Session = state.sessions[id] else { return .noSuchSession }
            endSessions { other, _ in other == id }
            return .session(session)
        case .register(let registration): return onRegister(registration)
        case .deregister(let node, let service?, _): removeService(ConsulState.ID(service, on: node))
        case .deregister(let node, nil, let check?): removeCheck(ConsulState.ID(check, on: node))
        case .deregister(let node, nil, nil): removeNode(node.lowercased())
        case .updateCheck(let node, let check, let status, let output):
            return updateCheck(ConsulState.ID(check, on: node), status: status, output: output)
        case .restore(let part): return try onSnapshotPart(part, snapshot)
        case .tellTime(let from, let to, let seen): onTime(from: from, to: to, seen: seen)
        case .fire, .setQuery, .removeQuery, .changeDocuments:
            preconditionFailure("the model does not cover \(command), which no simulated client sends")
        }
        return .done
    }

    // MARK: Sessions

    private mutating func onCreateSession(_ id: UniqueID, _ request: CatalogSession) -> ConsulResponse {
        if let known: ConsulState.Session = state.sessions[id] { return .session(known) }
        guard state.nodes[request.node.lowercased()] != nil else { return .refusedSession(.noNode) }
        for name in request.nodeChecks + (request.serviceChecks ?? []).map(\.id) {
            guard let check: ConsulState.Check = state.checks[ConsulState.ID(name, on: request.node)]?.value
            else { return .refusedSession(.noCheck(name)) }
            if check.isCritical { return .refusedSession(.criticalCheck(name)) }
        }
        state.sessions[id] = ConsulState.Session(request)
        return onRenewSession(id)
    }

    private mutating func onRenewSession(_ id: UniqueID) -> ConsulResponse {
        guard let session: ConsulState.Session = state.sessions[id] else { return .noSuchSession }
        if session.ttlMillis > 0 { sessionDeadlines[id] = clock + 2 * session.ttlMillis }
        return .session(session)
    }

    /// Returns how many sessions ended.
    @discardableResult
    mutating func endSessions(where ends: (UniqueID, ConsulState.Session) -> Bool) -> Int {
        let ended: [UniqueID: ConsulState.Session] = state.sessions.filter { ends($0.key, $0.value) }
        for (id, session) in ended {
            (state.sessions[id], sessionDeadlines[id]) = (nil, nil)
            for (name, record) in state.keys where record.value.session == id {
                var released: ConsulState.Key = record.value
                released.session = nil
                state.keys[name] = session.deletesKeys ? nil : .writing(released, over: record, at: revision)
                guard session.lockDelayMillis > 0 else { continue }
                lockDelays[name] = LockDelay(millis: session.lockDelayMillis, since: revision)
            }
        }
        return ended.count
    }

    // MARK: Time

    private mutating func onTime(from: UInt64, to now: UInt64, seen: Int64) {
        guard from == clock, now >= from else { return }
        clock = now
        for (key, delay) in lockDelays {
            if let end: UInt64 = delay.end {
                if end <= now { lockDelays[key] = nil }
            } else if delay.since <= seen {
                // The extra millisecond makes up for the rounding of the clock.
                lockDelays[key]?.end = now + delay.millis + 1
            }
        }
        let deadlines: [UniqueID: UInt64] = sessionDeadlines
        endSessions { id, _ in deadlines[id, default: .max] <= now }
        for (id, deadline) in checkDeadlines where deadline <= now {
            _ = updateCheck(id, status: CatalogCheck.critical, output: "TTL expired")
        }
    }

    // MARK: Snapshots

    private mutating func onSnapshotPart(_ part: SnapshotPart, _ snapshot: (UniqueID) throws -> ConsulState)
        rethrows -> ConsulResponse
    {
        let end: UInt64 = part.number + UInt64(part.rows.count)
        if part.number == 0 { stagedRows = [:] }
        stagedRows[part.picture, default: []].formUnion(part.number..<end)
        guard part.isLast else { return .done }
        let isComplete: Bool = stagedRows[part.picture] == Set(0..<end)
        stagedRows = [:]
        guard isComplete else { return .notFound }
        restore(try snapshot(part.picture))
        return .done
    }

    private mutating func restore(_ saved: ConsulState) {
        for node in state.nodes.keys { removeNode(node) }
        state.keys = state.keys.filter { saved.keys[$0.key] != nil }
        for (name, record) in saved.keys {
            var key: ConsulState.Key = record.value
            (key.session, key.lockIndex) = (nil, max(key.lockIndex, lockIndexes[name, default: 0]))
            write(key, to: name)
        }
        for node in saved.nodes.values { setNode(node.value) }
        for (id, service) in saved.services { setService(service.value, id) }
        for (id, check) in saved.checks { setCheck(check.value, id) }
        points[.snapshotRestored, default: 0] += 1
    }
}
