import Automata

/// The tree of nodes, with the semantics of ZooKeeper's clients: sessions, and nodes that go with them; versions, sequential
/// names, access, quotas, and changes that take effect together.
///
/// Apache's numbers have 32 bits where these have 64, which on the wire are the same until they would overflow.
///
/// Sessions begin, move and end by entries of the log, and their passwords are drawn at random, so any member
/// can judge a client that comes back. A node is not written when its children change; its `ChildTally` is.
/// Refusals come in the order of Apache's checks, because clients tell them apart by which comes first.
public struct TreeSpace: Space {
    public static var id: SpaceID { .tree }
    public static var operations: [String] { ["tree_changes_total", "tree_attachments_total", expiries] }
    /// Counts the sessions that were not heard in time.
    package static var expiries: String { "tree_sessions_expired_total" }

    public static func compactRevision(in reader: any OrderedReader) throws -> Int64 {
        let floor = try TreeState(from: reader).window.floor
        return floor > 0 ? floor : -1
    }

    public static func digest(_ reader: any OrderedReader, into hash: inout StableHash) throws {
        for table in TreeTable.compared { try hash.combine(table, in: reader) }
    }

    var state: TreeState

    public init(from reader: any OrderedReader) throws { state = try TreeState(from: reader) }

    public mutating func apply(_ command: TreeCommand, in turn: inout Turn) throws -> TreeOutcome {
        switch command {
        case .openSession(let span, let password): return try onOpen(span, password, in: &turn)
        case .resumeSession(let session, let span, let password):
            return try onResume(session, span, password, in: &turn)
        case .closeSession(let session, let attachment): return try onClose(session, attachment, in: &turn)
        case .change(let request): return try onChange(request, in: &turn)
        case .collect(let paths, let time): return try onCollect(paths, at: time, in: &turn)
        case .mirror(let prefix): return try onMirror(prefix, in: &turn)
        case .configure(let text, let time): return try onConfigure(text, at: time, in: &turn)
        }
    }

    // MARK: sessions

    /// A client counts its timeout from the arrival of the last message. TCP can deliver a lost message about 400 ms late
    /// before the member can see the loss and reset the connection, however short the timeout is.
    public static var gracePeriod: TimeSpan { .milliseconds(500) }

    private mutating func onOpen(
        _ milliseconds: Int64, _ password: [UInt8], in turn: inout Turn
    ) throws -> TreeOutcome {
        state.lastSession += 1
        try state.write(to: turn.transaction)
        let record = SessionRecord(milliseconds: milliseconds, password: password)
        return try attach(SessionID(state.lastSession), record, in: &turn)
    }

    private mutating func onResume(
        _ session: SessionID, _ milliseconds: Int64, _ password: [UInt8], in turn: inout Turn
    ) throws -> TreeOutcome {
        guard var record = try SessionRecord(of: session, in: turn.transaction), record.password == password
        else { return refused(.sessionExpired) }
        try turn.revoke(session.lease(over: record.attachment))
        record.resume(milliseconds: milliseconds)
        return try attach(session, record, in: &turn)
    }

    private func attach(
        _ session: SessionID, _ record: SessionRecord, in turn: inout Turn
    ) throws -> TreeOutcome {
        try record.write(of: session, to: turn.transaction)
        try turn.grant(
            session.lease(over: record.attachment), for: .milliseconds(UInt64(record.milliseconds)))
        return .attached(
            session, attachment: record.attachment, milliseconds: record.milliseconds,
            revision: state.revision)
    }

    private mutating func onClose(
        _ session: SessionID, _ attachment: Int64, in turn: inout Turn
    ) throws -> TreeOutcome {
        guard let record = try SessionRecord(of: session, in: turn.transaction) else {
            return refused(.sessionExpired)
        }
        guard record.attachment == attachment else { return refused(.sessionMoved) }
        try turn.revoke(session.lease(over: attachment))
        try end(session, in: &turn)
        return .closed(revision: state.revision)
    }

    static func session(of lease: LeaseID, in reader: any OrderedReader) throws -> SessionID {
        let short = SessionID(of: lease)
        return try short.rawValue < 0 ? TreeImport.session(short: short, in: reader) : short
    }

    public mutating func ended(_ lease: LeaseID, in turn: inout Turn) throws {
        guard lease.space == .tree else { return }
        let session: SessionID = try Self.session(of: lease, in: turn.transaction)
        let milliseconds = try SessionRecord(of: session, in: turn.transaction)?.milliseconds ?? 0
        let before = state.ephemerals
        try end(session, in: &turn)
        turn.consequences.incidents.append(
            .init(
                operation: Self.expiries,
                text:
                    "session \(session.hexadecimal) has expired: no contact with its client for \(milliseconds) ms; "
                    + "ephemeral nodes deleted: \(before - state.ephemerals)"))
    }

    /// The session is over, and what went with it goes in one revision.
    private mutating func end(_ session: SessionID, in turn: inout Turn) throws {
        try TreeTable.sessions.remove(session.tableKey, in: turn.transaction)
        if session.short != session {
            try TreeTable.adopted.remove(session.short.tableKey, in: turn.transaction)
        }
        let paths = try TreeReader(turn.transaction).ephemerals(of: session)
        try turn.allowance?.spend(Self.unitsPerOperation * paths.count)
        var execution = execution(by: .nobody, at: 0, in: turn)
        for path in paths {
            guard let node = try execution.draft.node(at: path) else {
                throw StoreError(.damaged, "a session has a node that is not there")
            }
            try execution.remove(path, node)
            try turn.allowInterruption()
        }
        try commit(execution, in: &turn)
    }

    // MARK: changes

    /// What an operation costs, where there may be many in one command; see `WorkAllowance`.
    private static let unitsPerOperation = 10

    private mutating func onChange(
        _ request: TreeChangeRequest, in turn: inout Turn
    ) throws -> TreeOutcome {
        guard var session = try SessionRecord(of: request.actor.session, in: turn.transaction) else {
            return refused(.sessionExpired)
        }
        guard session.attachment == request.actor.attachment else { return refused(.sessionMoved) }
        let number = request.actor.number
        if number > 0 {
            guard session.lastChange >= request.actor.predecessor, session.lastChange < number else {
                return refused(.outOfOrder)
            }
            session.lastChange = number
            try session.write(of: request.actor.session, to: turn.transaction)
        }
        if request.operations.count > 1 {
            try turn.allowance?.spend(Self.unitsPerOperation * request.operations.count)
        }
        var execution = execution(
            by: request.actor, at: request.time, isEnforcingQuotas: request.enforcesQuotas, in: turn)
        var answers: [TreeAnswer] = []
        answers.reserveCapacity(request.operations.count)
        for (index, operation) in request.operations.enumerated() {
            do { answers.append(try execution.execute(operation)) } catch let refusal as TreeRefusal {
                return refused(refusal, operation: index)
            }
        }
        try commit(execution, in: &turn)
        return .changed(answers, revision: state.revision)
    }

    private mutating func onCollect(
        _ paths: [[UInt8]], at time: Int64, in turn: inout Turn
    ) throws -> TreeOutcome {
        try turn.allowance?.spend(Self.unitsPerOperation * paths.count)
        var execution = execution(by: .nobody, at: time, in: turn)
        for path in paths {
            do { _ = try execution.execute(.collect(path)) } catch is TreeRefusal {}
        }
        try commit(execution, in: &turn)
        return .changed([], revision: state.revision)
    }

    private mutating func onMirror(_ prefix: [UInt8], in turn: inout Turn) throws -> TreeOutcome {
        guard prefix != state.mirror else { return .changed([], revision: state.revision) }
        if !state.mirror.isEmpty {
            var earlier = try TreeMirror(at: state.mirror, from: turn.transaction)
            try earlier.end(in: &turn)
        }
        if !prefix.isEmpty {
            var mirror = try TreeMirror(at: prefix, from: turn.transaction)
            try mirror.begin(in: &turn)
        }
        state.mirror = prefix
        try state.write(to: turn.transaction)
        return .changed([], revision: state.revision)
    }

    /// What is there already is not written again, so that nobody who watches is told of nothing.
    private mutating func onConfigure(
        _ text: [UInt8], at time: Int64, in turn: inout Turn
    ) throws -> TreeOutcome {
        let path = BuiltInNodes.configuration
        guard try TreeReader(turn.transaction).node(at: path)?.data != text else {
            return .changed([], revision: state.revision)
        }
        var actor = TreeActor.nobody
        actor.isSuperuser = true
        var execution = execution(by: actor, at: time, in: turn)
        do { _ = try execution.execute(.setData(path, text, version: nil)) } catch let refusal as TreeRefusal
        {
            return refused(refusal)
        }
        try commit(execution, in: &turn)
        return .changed([], revision: state.revision)
    }

    private func refused(_ refusal: TreeRefusal, operation: Int = 0) -> TreeOutcome {
        .refused(refusal, operation: operation, revision: state.revision)
    }

    private func execution(
        by actor: TreeActor, at time: Int64, isEnforcingQuotas: Bool = false, in turn: Turn
    ) -> TreeExecution {
        TreeExecution(
            by: actor, at: time, revision: turn.nextRevision, quotas: state.quotas,
            isEnforcingQuotas: isEnforcingQuotas, in: turn.transaction)
    }

    /// Writes what the execution has come to. What only was checked leaves no trace.
    private mutating func commit(_ execution: TreeExecution, in turn: inout Turn) throws {
        guard !execution.changes.isEmpty else { return }
        for each in execution.changes {
            try turn.allowInterruption()
            let path: [UInt8] = each.change.key
            let isNew: Bool = each.kind == .created && execution.changes.count == 1
            try turn.journal(
                each.change.kind, path, of: .tree, replacing: isNew ? nil : TreePath.key(of: path),
                in: TreeTable.nodes)
            if each.kind == .deleted, each.node.hasTally {
                try turn.journalSequenceCounter(of: path, each.node)
            }
        }
        try execution.draft.write(in: &turn)
        try execution.quotas.write(to: turn.transaction, within: turn.allowance)
        var mirror = try state.mirror.isEmpty ? nil : TreeMirror(at: state.mirror, from: turn.transaction)
        for each in execution.changes {
            try turn.allowInterruption()
            try Self.keep(each.kind, each.change.key, each.node, in: turn.transaction)
            try turn.record(each.change)
            try mirror?.follow(each.kind, each.change.key, each.node, in: &turn)
        }
        state.revision = execution.revision
        state.ephemerals += execution.ephemerals
        state.dataBytes += execution.dataBytes
        state.quotas = execution.quotas.count
        if state.window.pass(Int64(execution.recordedBytes), at: execution.revision) {
            turn.requestCompaction()
        }
        try state.write(to: turn.transaction)
    }

    /// Nodes that go by themselves are found without a look at all others.
    static func keep(
        _ kind: TreeChange.Kind, _ path: [UInt8], _ node: NodeRecord, in transaction: any OrderedTransaction
    ) throws {
        let isThere: Bool
        switch kind {
        case .created: isThere = true
        case .deleted: isThere = false
        case .dataChanged, .accessChanged: return
        }
        let (table, key): (FamilyTable, [UInt8])
        switch node.kind {
        case .persistent: return
        case .ephemeral: (table, key) = (TreeTable.owned, (node.owner?.tableKey ?? []) + path)
        case .container, .timed: (table, key) = (TreeTable.passing, path)
        }
        if isThere {
            try table.put([], for: key, in: transaction)
        } else {
            try table.remove(key, in: transaction)
        }
    }
}
