import Automata

/// Keys that sessions hold, with the semantics of Consul's clients.
///
/// Two things are meant to be better than theirs: a key's `lockIndex` never falls, so that it fences whoever held the key
/// before; and the times of sessions and delays stand in the log, so that no change of leader lengthens or forgets one.
///
/// An index is a revision. Each key, session, node and service remembers that of its last change, and a
/// change of a node is one of all its services. The revision at which a name ended stands in a table of its
/// own, so that a blocking read hears of it and no index falls; when there are too many, one floor replaces
/// the older half.
public struct CatalogSpace: Space {
    public static var id: SpaceID { .catalog }
    public static var latestCommandVersion: UInt8 { KeyIndexImport.currentVersion }
    public static func compactRevision(in reader: any OrderedReader) throws -> Int64 {
        let floor = try CatalogState(from: reader).window.floor
        return floor > 0 ? floor : -1
    }

    /// All but how far history is removed, which is each member's own.
    public static func digest(_ reader: any OrderedReader, into hash: inout StableHash) throws {
        try hash.combineRows(of: id, in: reader, except: CatalogTable.progress)
    }

    var state: CatalogState
    var dependencies: SessionDependencies = SessionDependencies()

    public init(from reader: any OrderedReader) throws { state = try CatalogState(from: reader) }

    public mutating func apply(_ command: CatalogCommand, in turn: inout Turn) throws -> CatalogOutcome {
        let outcome = try perform(command, in: &turn)
        // A renewal is a few bytes in the log, but its outcome holds the whole session.
        if case .session(let session) = outcome { turn.response.record(bytes: session.tableValue.count) }
        return outcome
    }

    public mutating func execute(
        _ payload: UnsafeRawBufferPointer, version: UInt8, in turn: inout Turn
    ) throws -> any SpaceOutcome {
        if SessionRestore.versions.contains(version) {
            let restore = try SessionRestore(decoding: payload, version: version)
            if let refusal: LedgerRefusal = turn.state.refusal(of: restore) {
                return CatalogOutcome(refused: refusal, revision: turn.revision)
            }
            return SessionRestore.Outcome(steps: try onSessionRestore(restore, in: &turn))
        }
        if version == KeyIndexImport.currentVersion {
            try apply(try KeyIndexImport(decoding: payload, version: version), in: &turn)
            return CatalogOutcome.done(index: state.keysIndex)
        }
        guard version == BulkTreeDeletion.currentVersion else {
            return try decodeAndApply(payload, version: version, in: &turn)
        }
        let deletion: BulkTreeDeletion = try BulkTreeDeletion(decoding: payload, version: version)
        if let refusal: LedgerRefusal = turn.state.refusal(of: deletion) {
            return CatalogOutcome(refused: refusal, revision: turn.revision)
        }
        try apply(deletion, in: &turn)
        return CatalogOutcome.done(index: state.keysIndex)
    }

    private mutating func perform(_ command: CatalogCommand, in turn: inout Turn) throws -> CatalogOutcome {
        switch command {
        case .key(.deleteTree(let prefix), _):
            try deleteTree(prefix, in: &turn)
            return .done(index: state.keysIndex)
        case .key(let operation, let fence): return try onKey(operation, fence, in: &turn)
        case .transaction(let operations): return try onTransaction(operations, in: &turn)
        case .createSession(let id, let session): return try onCreate(id, session, in: &turn)
        case .renewSession(let id): return try onRenew(id, in: &turn)
        case .endSession(let id):
            guard let session = try session(id, in: turn) else { return .noSuchSession }
            try end(id, session, in: &turn)
            return .session(session)
        case .register(let registration): return try onRegister(registration, in: &turn)
        case .deregister(let node, let service, let check):
            return try onDeregister(node, service: service, check: check, in: &turn)
        case .updateCheck(let node, let check, let status, let output):
            return try onUpdate(check, of: node, status, output, in: &turn)
        case .fire(let event): return try onEvent(event, in: &turn)
        case .setQuery(let query, let isNew): return try onQuery(query, isNew: isNew, in: &turn)
        case .removeQuery(let id): return try onRemovalOfQuery(id, in: &turn)
        case .restore(let part): return try onSnapshotPart(part, in: &turn)
        case .changeDocuments(let changes): return try onDocuments(changes, in: &turn)
        case .tellTime(let before, let now, let seen):
            return try onTime(from: before, to: now, seen, in: &turn)
        }
    }

    public mutating func removeCompacted(
        at revision: Int64, limit: Int, in transaction: any OrderedTransaction, removed: inout Int
    ) throws -> Bool {
        try HistoryWindow.removePassed(
            of: .catalog, before: try CatalogSpace.compactRevision(in: transaction),
            progress: CatalogTable.progress, limit: limit, in: transaction, removed: &removed)
    }

    // MARK: Keys

    private mutating func onKey(
        _ operation: KeyOperation, _ fence: UInt64?, in turn: inout Turn
    ) throws -> CatalogOutcome {
        var execution = execution(in: turn)
        do {
            if let fence, case .put(let key, _, _, _) = operation, try execution.lockIndex(of: key) > fence {
                throw KeyRefusal.fenced
            }
            let result = try execution.perform(operation)
            try commit(execution.draft, in: &turn)
            return .done(index: result?.record.modified ?? state.keysIndex)
        } catch let refusal as KeyRefusal {
            return .refusedKey(refusal, index: state.keysIndex)
        }
    }

    func execution(in turn: Turn) -> KeyExecution {
        KeyExecution(at: turn.nextRevision, state, in: turn.transaction, within: turn.allowance)
    }

    /// Writes what the draft has come to. What only was read leaves no trace.
    mutating func commit(_ draft: KeyDraft, in turn: inout Turn) throws {
        let revision = turn.nextRevision
        var hasChanged = false
        var tombstones: TombstoneWriter = TombstoneWriter(in: turn)
        for entry in draft.entries {
            // What came and went is as if it had never been, but for the numbers under which somebody had it.
            guard entry.before != nil || entry.after != nil || entry.wasAcquired else { continue }
            if try draft.isUnchanged(entry) { continue }
            hasChanged = true
            try turn.allowance?.spend()
            if turn.journalDraft != nil {
                try turn.journal(
                    entry.after == nil ? .delete : .put, [CatalogKind.key.rawValue] + entry.key, of: .catalog,
                    replacing: entry.before == nil ? nil : entry.key, in: CatalogTable.keys)
            }
            if entry.before?.session != entry.after?.session {
                if let session = entry.before?.session {
                    try CatalogTable.held.remove(session.tableKey + entry.key, in: turn.transaction)
                }
                if let session = entry.after?.session {
                    try CatalogTable.held.put([], for: session.tableKey + entry.key, in: turn.transaction)
                }
            }
            if let after = entry.after {
                try CatalogTable.keys.put(after.tableValue, for: entry.key, in: turn.transaction)
                if entry.before == nil { try tombstones.remove(entry.key, &state) }
            } else {
                try CatalogTable.keys.remove(entry.key, in: turn.transaction)
                if entry.before == nil { try tombstones.remove(entry.key, &state) }
                try tombstones.add(entry.key, lockIndex: entry.lockIndex, &state)
            }
            try record(.key, entry.key, isThere: entry.after != nil, in: &turn)
        }
        try tombstones.finish()
        guard hasChanged else { return }
        state.keysIndex = revision
        try state.write(to: turn.transaction)
    }

    /// Commits the draft and empties it once it has grown large. Keys must be added in ascending order, so
    /// that history gets the same changes in the same order as from a single draft.
    mutating func commitIfLarge(_ draft: inout KeyDraft, in turn: inout Turn) throws {
        guard draft.isLarge else { return }
        try commit(draft, in: &turn)
        draft = KeyDraft(turn.transaction)
    }

    mutating func record(
        _ kind: CatalogKind, _ name: [UInt8], isThere: Bool, in turn: inout Turn
    ) throws {
        var buffer: [UInt8] = []
        try record(
            Change(isThere ? .put : .delete, [kind.rawValue] + name, of: .catalog), using: &buffer, in: &turn)
    }

    /// - Parameter buffer: memory that a command with many changes uses for all of them.
    mutating func record(_ change: Change, using buffer: inout [UInt8], in turn: inout Turn) throws {
        try turn.record(change, in: &buffer)
        // A change takes some 50 bytes of history beside its name, which follows the byte of its kind.
        let bytes: Int64 = Int64(change.key.count - 1 + 50)
        if state.window.pass(bytes, at: turn.nextRevision) { turn.requestCompaction() }
    }

    // MARK: Sessions

    func session(_ id: UniqueID, in turn: Turn) throws -> CatalogSession? {
        try CatalogTable.sessions.withValue(of: id.tableKey, in: turn.transaction) {
            try CatalogSession(tableValue: $0)
        }
    }

    /// Clients rely on twice the time that they ask for.
    private func deadline(of session: CatalogSession) -> UInt64 {
        state.clock.saturatingAdding(session.span).saturatingAdding(session.span)
    }

    private mutating func onCreate(
        _ id: UniqueID, _ wanted: CatalogSession, in turn: inout Turn
    ) throws -> CatalogOutcome {
        if let known = try session(id, in: turn) { return .session(known) }
        if let refusal = try refusal(of: wanted, in: turn) { return .refusedSession(refusal) }
        var session = wanted
        session.created = turn.nextRevision
        if session.span > 0 {
            session.deadline = deadline(of: session)
            state.timed += 1
            try CatalogTable.due.put(
                [], for: DueKind.session.row(at: session.deadline, id.tableKey), in: turn.transaction)
        }
        try CatalogTable.sessions.put(session.tableValue, for: id.tableKey, in: turn.transaction)
        let node: [UInt8] = CatalogNames.key(session.node)
        try CatalogTable.sessionsOfNodes.put([], for: node + id.tableKey, in: turn.transaction)
        dependencies.add(session, of: node)
        try record(.session, id.tableKey, isThere: true, in: &turn)
        state.sessionsIndex = turn.nextRevision
        try state.write(to: turn.transaction)
        return .session(session)
    }

    private func onRenew(_ id: UniqueID, in turn: inout Turn) throws -> CatalogOutcome {
        guard var session = try session(id, in: turn) else { return .noSuchSession }
        guard session.span > 0, session.deadline != deadline(of: session) else { return .session(session) }
        try CatalogTable.due.remove(
            DueKind.session.row(at: session.deadline, id.tableKey), in: turn.transaction)
        session.deadline = deadline(of: session)
        try CatalogTable.due.put(
            [], for: DueKind.session.row(at: session.deadline, id.tableKey), in: turn.transaction)
        try CatalogTable.sessions.put(session.tableValue, for: id.tableKey, in: turn.transaction)
        return .session(session)
    }

    /// What it held is free, or goes, in one revision; and nobody may acquire that for a while.
    mutating func end(_ id: UniqueID, _ session: CatalogSession, in turn: inout Turn) throws {
        if session.span > 0 {
            try CatalogTable.due.remove(
                DueKind.session.row(at: session.deadline, id.tableKey), in: turn.transaction)
            state.timed -= 1
        }
        var keys: [[UInt8]] = []
        try CatalogTable.held.visit(from: id.tableKey, in: turn.transaction) { row, _ in
            keys.append([UInt8](row[16...]))
            return true
        }
        try turn.allowance?.spend(10 * keys.count)
        for key in keys where session.delayMilliseconds > 0 {
            try turn.allowInterruption()
            let delay = KeyDelay(length: session.delayMilliseconds, begun: turn.nextRevision)
            try set(delay, of: key, in: turn.transaction)
        }
        try CatalogTable.sessions.remove(id.tableKey, in: turn.transaction)
        try CatalogTable.sessionsOfNodes.remove(
            CatalogNames.key(session.node) + id.tableKey, in: turn.transaction)
        try record(.session, id.tableKey, isThere: false, in: &turn)
        state.sessionsIndex = turn.nextRevision
        try removeQueries(of: id, in: &turn)
        var draft = KeyDraft(turn.transaction)
        for key in keys {
            guard var record = try draft[key] else {
                throw StoreError(.damaged, "a session holds a key that is not there")
            }
            try turn.allowInterruption()
            record.session = nil
            record.modified = turn.nextRevision
            try draft.set(key, session.behavior == .release ? record : nil)
            try commitIfLarge(&draft, in: &turn)
        }
        try commit(draft, in: &turn)
        try state.write(to: turn.transaction)
    }

    // MARK: Time

    /// The clock may be behind by what has passed since it was told last. So a delay is due at once, and begins with a time
    /// that is told by a leader who has seen it: none is cut short.
    func set(_ delay: KeyDelay, of key: [UInt8], in transaction: any OrderedTransaction) throws {
        try removeDelay(of: key, in: transaction)
        try CatalogTable.delays.put(delay.tableValue, for: key, in: transaction)
        try CatalogTable.due.put([], for: DueKind.delay.row(at: delay.end, key), in: transaction)
    }

    private func removeDelay(of key: [UInt8], in transaction: any OrderedTransaction) throws {
        let delay = try CatalogTable.delays.withValue(of: key, in: transaction) {
            try KeyDelay(tableValue: $0)
        }
        guard let delay else { return }
        try CatalogTable.due.remove(DueKind.delay.row(at: delay.end, key), in: transaction)
        try CatalogTable.delays.remove(key, in: transaction)
    }

    /// Of two who tell the time, only one has seen the time that the other begins with.
    ///
    /// - Parameter seen: the revision that whoever tells the time had seen before it looked at its own clock.
    private mutating func onTime(
        from before: UInt64, to now: UInt64, _ seen: Int64, in turn: inout Turn
    ) throws -> CatalogOutcome {
        guard before == state.clock, now >= before else { return .done(index: state.sessionsIndex) }
        state.clock = now
        var due: [(end: UInt64, kind: DueKind, name: [UInt8])] = []
        try CatalogTable.due.visit(in: turn.transaction) { row, _ in
            guard row.count >= 9, let kind = DueKind(rawValue: row[8]) else {
                throw StoreError(.damaged, "what is due is not stored as it was written")
            }
            let end = row.bigEndian(UInt64.self, at: 0)
            guard end <= now, due.count < Self.endingsAtOnce else { return false }
            due.append((end, kind, [UInt8](row[9...])))
            return true
        }
        for (end, kind, name) in due {
            switch kind {
            case .session:
                let id = try name.withUnsafeBytes { try UniqueID(tableKey: $0) }
                // A check that was due as well may have taken it along.
                if let session = try session(id, in: turn) { try self.end(id, session, in: &turn) }
            case .check: try expire(name, at: end, in: &turn)
            case .delay where end > 0: try removeDelay(of: name, in: turn.transaction)
            case .delay:
                let delay = try CatalogTable.delays.withValue(of: name, in: turn.transaction) {
                    try KeyDelay(tableValue: $0)
                }
                guard var delay, delay.begun <= seen else { continue }
                // Times are cut to whole milliseconds.
                delay.end = now.saturatingAdding(delay.length + 1)
                try set(delay, of: name, in: turn.transaction)
            }
        }
        try state.write(to: turn.transaction)
        return .done(index: state.sessionsIndex)
    }

    /// More wait for the next time that is told.
    private static let endingsAtOnce = 256
}
