import Automata
import ChubbyProtocol

/// What a cell keeps in the log: nodes, sessions, who holds which lock, and the master's epoch (Burrows 2006).
///
/// Leases, handles and caches are the master's alone; see `CellMaster`. Instances and generations are revisions of the ledger, so
/// they never fall and a lock generation compares with the fencing tokens of every other family.
package struct CellSpace: Space {
    package static var id: SpaceID { .cell }

    var state: CellState

    package init(from reader: any OrderedReader) throws { state = try CellState(from: reader) }

    package mutating func apply(_ command: CellCommand, in turn: inout Turn) throws -> CellOutcome {
        guard command.epoch == state.epoch else { return .deposed }
        let before = state
        let outcome = try perform(command.action, in: &turn)
        if state != before { try CellTable.state.put(state.encoded, for: [], in: turn.transaction) }
        return outcome
    }

    private mutating func perform(_ action: CellCommand.Action, in turn: inout Turn) throws -> CellOutcome {
        switch action {
        case .summon:
            state.isWanted = true
            return .freed([])
        case .beginEpoch(let member, let master, let key, let rules, let lease):
            if state.epoch == 0 { try found(with: key, in: turn) }
            (state.epoch, state.master, state.rules) = (state.epoch + 1, master, rules)
            (state.member, state.isWanted) = (member, true)
            state.longestLeaseMillis = max(state.longestLeaseMillis, lease)
            return .epochBegun(state.epoch)
        case .setLongestLease(let millis):
            state.longestLeaseMillis = millis
            return .freed([])
        case .beginSession(let principal, let keepsWhenIdle):
            state.lastSession += 1
            state.sessions += 1
            let record = CellSessionRecord(principal: principal, keepsWhenIdle: keepsWhenIdle)
            try CellTable.sessions.put(record.encoded, for: state.lastSession.cellKey, in: turn.transaction)
            return .sessionBegun(state.lastSession)
        case .endSessions(let sessions, let haveFailed):
            return .freed(try sessions.flatMap { try end($0, hasFailed: haveFailed, in: turn) })
        case .write(let write): return try onWrite(write, in: &turn)
        case .release(let handle, let hasFailed):
            return .freed(try release(handle, hasFailed: hasFailed, in: turn).map { [$0] } ?? [])
        case .endDelay(let path, let number):
            guard try CellReader(turn.transaction).delay(of: path)?.number == number else {
                return .freed([])
            }
            try CellTable.delays.remove(path.bytes, in: turn.transaction)
            return .freed([path])
        }
    }

    /// The root and the directory of access lists are there from the beginning, and take no revision.
    private mutating func found(with key: CellKey, in turn: Turn) throws {
        state.key = key
        var node = CellNode()
        (node.stat.instance, node.stat.accessGeneration, node.stat.isDirectory) = (1, 1, true)
        for path in [CellPath.root, .accessLists] {
            try CellTable.nodes.put(node.encoded, for: path.tableKey, in: turn.transaction)
        }
    }

    private mutating func end(_ session: UInt64, hasFailed: Bool, in turn: Turn) throws -> [CellPath] {
        guard try CellTable.sessions.remove(session.cellKey, in: turn.transaction) else { return [] }
        state.sessions -= 1
        return try CellReader(turn.transaction).holders(in: session).compactMap {
            try release($0, hasFailed: hasFailed, in: turn)
        }
    }

    /// The path whose lock the handle held, if any.
    mutating func release(_ handle: HandleID, hasFailed: Bool, in turn: Turn) throws -> CellPath? {
        try turn.allowance?.spend()
        let reader = CellReader(turn.transaction)
        guard let path = try reader.path(heldBy: handle) else { return nil }
        if hasFailed, let hold = try reader.hold(of: path, by: handle), hold.delayMillis > 0 {
            state.lastDelay += 1
            let millis = max(hold.delayMillis, try reader.delay(of: path)?.millis ?? 0)
            let delay = LockDelay(number: state.lastDelay, millis: millis)
            try CellTable.delays.put(delay.encoded, for: path.bytes, in: turn.transaction)
        }
        try CellTable.held.remove(handle.tableKey, in: turn.transaction)
        try CellTable.holds.remove(path.bytes + [0] + handle.tableKey, in: turn.transaction)
        return path
    }

    // MARK: History

    /// Takes the next revision. No client reads the cell's past, so its part of history goes by itself.
    mutating func record(_ kind: Change.Kind, _ path: CellPath, in turn: inout Turn) throws {
        let revision = try turn.record(Change(kind, path.bytes, of: .cell))
        if state.window.pass(Int64(path.bytes.count + 50), at: revision) { turn.requestCompaction() }
    }

    package static func compactRevision(in reader: any OrderedReader) throws -> Int64 {
        let floor = try CellState(from: reader).window.floor
        return floor > 0 ? floor : -1
    }

    package mutating func removeCompacted(
        at revision: Int64, limit: Int, in transaction: any OrderedTransaction, removed: inout Int
    ) throws -> Bool {
        try HistoryWindow.removePassed(
            of: .cell, before: try Self.compactRevision(in: transaction), progress: CellTable.progress,
            limit: limit,
            in: transaction, removed: &removed)
    }

    /// All but how far history is removed, which is each member's own.
    package static func digest(_ reader: any OrderedReader, into hash: inout StableHash) throws {
        try hash.combineRows(of: id, in: reader, except: CellTable.progress)
    }
}
