import Automata

/// The state of znodes and sessions of a ZooKeeper that a migration follows. Its steps can be repeated, in any order.
///
/// They leave no history, because the target serves no ZooKeeper client before `finish`.
package struct TreeCopy {
    fileprivate enum Tag: UInt8 {
        case node, noNode, session, noSession, finish
    }

    private var encoder = CommandEncoder(capacity: 256)

    package init() {}

    package var byteCount: Int { encoder.bytes.count }
    package var item: MigrationItem { MigrationItem(copy: encoder.bytes, of: .tree) }

    /// Nil removes the znode. Throws `CheckpointError` for a number out of range.
    package mutating func set(_ node: TreeImport.Node?, at path: [UInt8]) throws {
        guard path != BuiltInNodes.configuration else { return }
        guard path.starts(with: TreePath.root), !path.contains(0) else {
            throw CheckpointError(.damaged, "a znode with an invalid path")
        }
        encoder.write((node == nil ? Tag.noNode : .node).rawValue)
        encoder.write(path)
        guard let node else { return }
        let (record, tally): (NodeRecord, ChildTally) = try Self.rows(of: node, at: path)
        encoder.write(record.encoded)
        encoder.write(tally.encoded)
    }

    /// Nil ends the session. Its ephemeral znodes have their own steps.
    package mutating func set(_ session: SessionID, milliseconds: Int64?, password: [UInt8]) {
        encoder.write((milliseconds == nil ? Tag.noSession : .session).rawValue)
        encoder.write(session.rawValue)
        guard let milliseconds else { return }
        encoder.write(milliseconds)
        encoder.write(password)
    }

    /// - Parameter zxid: the latest that clients of the source can have seen.
    package mutating func finish(zxid: Int64) throws {
        try ImportedNumber.check(zxid, "zxid")
        encoder.write(Tag.finish.rawValue)
        encoder.write(zxid)
    }

    /// ZooKeeper updates the usage of a quota without a transaction, and Synod counts it by itself.
    private static func rows(of node: TreeImport.Node, at path: [UInt8]) throws -> (NodeRecord, ChildTally) {
        var node: TreeImport.Node = node
        if QuotaPath.target(ofUsage: path) != nil { node.data = [] }
        let (record, tally): (NodeRecord, ChildTally) = try node.rows(at: path)
        return (record, record.hasTally ? tally : ChildTally())
    }

    /// Whether the store holds exactly this znode. The configuration znode describes each cluster's own members.
    package static func holds(_ node: TreeImport.Node, at path: [UInt8], in reader: any OrderedReader) throws
        -> Bool
    {
        guard path != BuiltInNodes.configuration else { return true }
        let tree = TreeReader(reader)
        guard let stored = try tree.record(at: path, withData: true), stored.isStored else { return false }
        return try (stored.record, tree.tally(of: path, stored.record)) == rows(of: node, at: path)
    }
}

extension TreeSpace {
    public mutating func applyCopy(_ payload: UnsafeRawBufferPointer, in turn: inout Turn) throws {
        var decoder = CommandDecoder(payload)
        while decoder.remaining > 0 {
            try turn.allowance?.spend(10)
            switch TreeCopy.Tag(rawValue: try decoder.byte()) {
            case .node?:
                let path: [UInt8] = try decoder.string()
                var record = NodeRecord()
                try record.decode(decoder.borrowedString(), withData: true)
                try replaceNode(at: path, by: (record, try decoder.string()), in: &turn)
            case .noNode?: try replaceNode(at: try decoder.string(), by: nil, in: &turn)
            case .session?:
                let session = SessionID(try decoder.signedNumber())
                let record = SessionRecord(
                    milliseconds: try decoder.signedNumber(), password: try decoder.string())
                try removeSession(session, in: &turn)
                _ = try TreeImport.adopt(session, record, &state, in: &turn)
            case .noSession?: try removeSession(SessionID(try decoder.signedNumber()), in: &turn)
            case .finish?: try finishCopy(at: try decoder.signedNumber(), in: &turn)
            case nil: throw CommandDecodingError.malformed
            }
        }
        try state.write(to: turn.transaction)
    }

    private mutating func replaceNode(
        at path: [UInt8], by new: (record: NodeRecord, tally: [UInt8])?, in turn: inout Turn
    ) throws {
        let (store, key): (any OrderedTransaction, [UInt8]) = (turn.transaction, TreePath.key(of: path))
        var wasStored: Bool = false
        if let old = try TreeReader(store).record(at: path, withData: false), old.isStored {
            wasStored = true
            try Self.keep(.deleted, path, old.record, in: store)
            if old.record.hasTally { try TreeTable.tallies.remove(path, in: store) }
            if old.record.owner != nil { state.ephemerals -= 1 }
            state.dataBytes -= Int64(old.dataCount)
        }
        guard let (record, tally) = new else {
            guard wasStored else { return }
            try TreeTable.nodes.remove(key, in: store)
            return try StretchCounts<TreeNodeKeys>.onDeleted(key, in: store, &turn.counted[.tree])
        }
        try TreeTable.nodes.put(record.encoded, for: key, in: store)
        if !wasStored { try StretchCounts<TreeNodeKeys>.onCreated(key, in: store, &turn.counted[.tree]) }
        try Self.keep(.created, path, record, in: store)
        if record.hasTally { try TreeTable.tallies.put(tally, for: path, in: store) }
        if record.owner != nil { state.ephemerals += 1 }
        state.dataBytes += Int64(record.data?.count ?? 0)
    }

    private func removeSession(_ session: SessionID, in turn: inout Turn) throws {
        guard let record = try SessionRecord(of: session, in: turn.transaction) else { return }
        try turn.revoke(session.lease(over: record.attachment))
        try TreeTable.sessions.remove(session.tableKey, in: turn.transaction)
        try TreeTable.adopted.remove(session.short.tableKey, in: turn.transaction)
    }

    private mutating func finishCopy(at zxid: Int64, in turn: inout Turn) throws {
        let tree = TreeReader(turn.transaction)
        var paths: [[UInt8]] = []
        try tree.visitNodes(prefix: BuiltInNodes.quota + TreePath.root) { path, _ in paths.append(path) }
        var quotas = QuotaDraft(turn.transaction, count: state.quotas, isEnforced: false)
        for path in paths {
            guard let target: [UInt8] = QuotaPath.target(ofLimits: path) else { continue }
            try quotas.limit(target, to: try tree.node(at: path)?.data ?? [])
        }
        try quotas.write(to: turn.transaction, within: turn.allowance)
        try turn.advance(to: zxid)
        (state.quotas, state.revision) = (quotas.count, turn.revision)
        (state.window.floor, state.window.mark) = (turn.revision + 1, turn.revision + 1)
    }
}
