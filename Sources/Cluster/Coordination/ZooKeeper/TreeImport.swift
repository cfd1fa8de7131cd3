import Automata

/// Fills an empty store with the tree of another server, so that its clients go on: stats, the numbers of sequential nodes and
/// sessions are what they were there. Whoever calls adds every node's parent and owner too, in any order, and `finish` last.
package struct TreeImport {
    /// A node as the other server has kept it.
    package struct Node: Hashable, Sendable {
        package var kind: NodeKind
        /// Its `childVersion` and `dataCount` are not looked at.
        package var stat: NodeStat
        /// The number of its next sequential child.
        package var createdChildren: Int64 = 0
        package var access: [AccessEntry]
        package var data: [UInt8]?

        package init(_ kind: NodeKind, _ stat: NodeStat, access: [AccessEntry], data: [UInt8]?) {
            (self.kind, self.stat, self.access, self.data) = (kind, stat, access, data)
        }
    }

    private var state = TreeState()
    private var limits: [(target: [UInt8], text: [UInt8])] = []

    package init() {}

    /// The nodes that every tree here has, whether the other had them or not.
    package static var builtIn: [(path: [UInt8], node: Node)] {
        ([TreePath.root] + BuiltInNodes.descendants(of: TreePath.root)).map { path in
            (
                path,
                Node(.persistent, NodeStat(), access: BuiltInNodes.record(at: path)?.access ?? [], data: [])
            )
        }
    }

    package mutating func add(_ node: Node, at path: [UInt8], to transaction: any OrderedTransaction) throws {
        let (record, tally): (NodeRecord, ChildTally) = try node.rows(at: path)
        try TreeTable.nodes.put(record.encoded, for: TreePath.key(of: path), in: transaction)
        if record.hasTally { try TreeTable.tallies.put(tally.encoded, for: path, in: transaction) }
        try TreeSpace.keep(.created, path, record, in: transaction)
        if record.owner != nil { state.ephemerals += 1 }
        state.dataBytes += Int64(record.data?.count ?? 0)
        if let target = QuotaPath.target(ofLimits: path) { limits.append((target, node.data ?? [])) }
    }

    /// The session has its whole time from the start of the cluster on. False where it cannot be told from one that was added
    /// before (see `SessionID.short`): its client is then told that it has expired.
    package mutating func add(
        _ session: SessionID, milliseconds: Int64, password: [UInt8], to transaction: any OrderedTransaction
    ) throws -> Bool {
        var turn = Turn(in: transaction)
        return try Self.adopt(
            session, SessionRecord(milliseconds: milliseconds, password: password), &state, in: &turn)
    }

    static func adopt(
        _ session: SessionID, _ record: SessionRecord, _ state: inout TreeState, in turn: inout Turn
    ) throws -> Bool {
        let transaction: any OrderedTransaction = turn.transaction
        if session.short == session {
            state.lastSession = max(state.lastSession, session.rawValue)
        } else {
            guard try TreeTable.adopted.value(of: session.short.tableKey, in: transaction) == nil else {
                return false
            }
            try TreeTable.adopted.put(session.tableKey, for: session.short.tableKey, in: transaction)
        }
        try record.write(of: session, to: transaction)
        try turn.grant(
            session.lease(over: record.attachment), for: .milliseconds(UInt64(record.milliseconds)))
        return true
    }

    /// - Parameter revision: the latest that clients of the other server can have seen.
    package mutating func finish(revision: Int64, in transaction: any OrderedTransaction) throws {
        try ImportedNumber.check(revision, "zxid")
        try StretchCounts<TreeNodeKeys>.countAll(in: transaction, within: nil)
        var quotas = QuotaDraft(transaction, count: 0, isEnforced: false)
        for (target, text) in limits { try quotas.limit(target, to: text) }
        try quotas.write(to: transaction, within: nil)
        (state.quotas, state.revision) = (quotas.count, revision)
        (state.window.floor, state.window.mark) = (revision + 1, revision + 1)
        try state.write(to: transaction)
        var history = HistoryImport()
        try history.finish(revision: revision, compactedAt: -1, in: transaction)
    }

    /// The whole id of a session that was added here.
    static func session(short: SessionID, in reader: any OrderedReader) throws -> SessionID {
        guard let id = try TreeTable.adopted.value(of: short.tableKey, in: reader), id.count == 8 else {
            throw StoreError(.damaged, "a lease belongs to no session")
        }
        return SessionID(id.withUnsafeBytes { $0.bigEndian(Int64.self, at: 0) })
    }
}

extension TreeImport.Node {
    /// Throws `CheckpointError` for a number out of range.
    func rows(at path: [UInt8]) throws -> (NodeRecord, ChildTally) {
        var (record, tally, stat) = (NodeRecord(), ChildTally(), self.stat)
        for zxid in [stat.createRevision, stat.modRevision, stat.childRevision] {
            try ImportedNumber.check(zxid, "zxid")
        }
        for time in [stat.createTime, stat.modTime] { try ImportedNumber.check(time, "timestamp") }
        for counter in [stat.version, stat.accessVersion, stat.childCount, createdChildren] {
            try ImportedNumber.check(counter, "node version")
        }
        if case .timed(let ttl) = kind { try ImportedNumber.check(ttl, "node TTL") }
        if kind != .ephemeral { stat.owner = nil }
        (record.kind, record.owner, record.access) = (kind, stat.owner, access)
        (record.createRevision, record.modRevision) = (stat.createRevision, stat.modRevision)
        (record.createTime, record.modTime) = (stat.createTime, stat.modTime)
        (record.version, record.accessVersion) = (stat.version, stat.accessVersion)
        // The members of the other cluster are not those of this one.
        record.data = path == BuiltInNodes.configuration ? [] : data
        (tally.created, tally.count, tally.revision) = (
            createdChildren, stat.childCount, stat.childRevision
        )
        record.hasTally = tally.created > 0 || tally.count > 0
        return (record, tally)
    }
}
