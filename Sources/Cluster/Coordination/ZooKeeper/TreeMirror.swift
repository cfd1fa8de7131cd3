import Automata

/// The tree as keys of the key-value space, for who comes from ZooKeeper's clients to etcd's: each node that anybody may read
/// is a key, its path behind a prefix, and changes at the same revision. Whoever writes to the keys changes no node.
struct TreeMirror {
    let prefix: [UInt8]
    private var writer: VersionWriter

    init(at prefix: [UInt8], from reader: any OrderedReader) throws {
        self.prefix = prefix
        writer = VersionWriter(try KeyCounts(from: reader))
    }

    mutating func follow(
        _ kind: TreeChange.Kind, _ path: [UInt8], _ node: NodeRecord, in turn: inout Turn
    ) throws {
        switch kind {
        case .created, .dataChanged: if node.isPublic { try put(path, node, in: &turn) }
        case .deleted: try remove(path, in: &turn)
        case .accessChanged:
            guard node.isPublic else { return try remove(path, in: &turn) }
            // What could be read before has not changed.
            let known = try KeyValueReader(turn.transaction).version(of: prefix + path, at: .max)
            guard known?.isTombstone != false else { return }
            try put(path, node, in: &turn)
        }
    }

    /// Writes all nodes that there are.
    mutating func begin(in turn: inout Turn) throws {
        var nodes: [(path: [UInt8], record: NodeRecord)] = []
        try TreeTable.nodes.visit(in: turn.transaction) { key, value in
            var record = NodeRecord()
            try turn.allowance?.spend(10)
            try record.decode(value, withData: true)
            if record.isPublic { nodes.append((key.map { $0 == 0 ? TreePath.slash : $0 }, record)) }
            return true
        }
        for (path, record) in nodes { try put(path, record, in: &turn) }
    }

    /// Takes all keys away.
    mutating func end(in turn: inout Turn) throws {
        let slash = prefix + [TreePath.slash]
        let end = prefix + [TreePath.slash + 1]
        _ = try writer.delete(DeleteOperation(range: KeyRange(key: slash, end: end)), in: &turn)
    }

    private mutating func put(_ path: [UInt8], _ node: NodeRecord, in turn: inout Turn) throws {
        // The root has nothing to say but by its children.
        guard path != TreePath.root else { return }
        _ = try writer.put(
            PutOperation(key: prefix + path, value: node.data ?? []), requiringPrevious: false, in: &turn)
    }

    private mutating func remove(_ path: [UInt8], in turn: inout Turn) throws {
        _ = try writer.delete(prefix + path, keepingPrevious: false, in: &turn)
    }
}

extension NodeRecord {
    fileprivate var isPublic: Bool {
        access.contains { $0.identity == .anyone && $0.permissions.contains(.read) }
    }
}
