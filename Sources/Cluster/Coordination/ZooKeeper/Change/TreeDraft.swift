import Automata

/// The tree as it would be after the operations of one command, before any of them is written: a command that is refused
/// half-way leaves nothing behind.
struct TreeDraft {
    /// A node, and its data where they are known.
    struct Node {
        var record: NodeRecord
        var dataCount: Int
        /// Whether `record.data` are the data, and not merely whether there are any.
        var isWhole: Bool
        /// What the actor may do with it, once that was asked.
        var granted: Permissions?
    }

    private struct Entry {
        /// Nil where there is no node, or no more.
        var node: Node?
        let isStored: Bool
        var isChanged = false
    }

    private let reader: TreeReader
    private var entries = PathRows<Entry>()
    private var tallies = PathRows<ChildTally>()

    init(_ reader: any OrderedReader) { self.reader = TreeReader(reader) }

    // MARK: nodes

    mutating func node(at path: [UInt8]) throws -> Node? { try entry(at: path, isWhole: false).node }

    /// With its data.
    mutating func wholeNode(at path: [UInt8]) throws -> Node? { try entry(at: path, isWhole: true).node }

    private mutating func entry(at path: [UInt8], isWhole: Bool) throws -> Entry {
        if let known = entries[path], known.node?.isWhole != false || !isWhole { return known }
        let found = try reader.record(at: path, withData: isWhole)
        let entry = Entry(
            node: found.map { Node(record: $0.record, dataCount: $0.dataCount, isWhole: isWhole) },
            isStored: found?.isStored ?? false)
        entries.set(entry, for: path)
        return entry
    }

    /// The node is as `record` has it, with its data.
    mutating func put(_ record: NodeRecord, at path: [UInt8]) throws {
        func replace(_ entry: inout Entry) {
            let granted: Permissions? = entry.node?.granted
            let isStillGranted: Bool = granted != nil && entry.node?.record.access == record.access
            entry.node = Node(
                record: record, dataCount: record.data?.count ?? 0, isWhole: true,
                granted: isStillGranted ? granted : nil)
            entry.isChanged = true
        }
        if entries.change(path, replace) { return }
        var entry = try entry(at: path, isWhole: false)
        replace(&entry)
        entries.set(entry, for: path)
    }

    /// Many operations of one command may be about a node with a long list of access. What is soon found out is not kept.
    mutating func remember(_ granted: Permissions, by access: [AccessEntry], at path: [UInt8]) {
        if access.count > 4 { _ = entries.change(path) { $0.node?.granted = granted } }
    }

    mutating func remove(_ path: [UInt8]) throws {
        var entry = try entry(at: path, isWhole: false)
        if entry.node?.record.hasTally == true { tallies.set(ChildTally(), for: path) }
        entry.node = nil
        entry.isChanged = true
        entries.set(entry, for: path)
    }

    // MARK: children

    mutating func tally(of path: [UInt8], _ record: NodeRecord) throws -> ChildTally {
        if let known = tallies[path] { return known }
        return try reader.tally(of: path, record)
    }

    /// A child of the node has come or gone.
    mutating func put(_ tally: ChildTally, of path: [UInt8]) throws {
        tallies.set(tally, for: path)
        guard let node = try node(at: path), !node.record.hasTally, let whole = try wholeNode(at: path) else {
            return
        }
        var record = whole.record
        record.hasTally = true
        try put(record, at: path)
    }

    // MARK: writing

    /// Writes all of it.
    func write(in turn: inout Turn) throws {
        let transaction = turn.transaction
        try entries.visit { path, entry in
            try turn.allowInterruption()
            try write(entry, at: path, to: transaction, &turn.counted[.tree])
        }
        try tallies.visit { path, tally in
            if tally == ChildTally() {
                try TreeTable.tallies.remove(path, in: transaction)
            } else {
                try TreeTable.tallies.put(tally.encoded, for: path, in: transaction)
            }
        }
    }

    private func write(
        _ entry: Entry, at path: [UInt8], to transaction: any OrderedTransaction, _ last: inout Stretch?
    ) throws {
        guard entry.isChanged else { return }
        if let row: [UInt8] = entry.node?.record.encoded {
            try TreePath.withKey(of: path) { try TreeTable.nodes.put(row, forBytes: $0, in: transaction) }
            guard !entry.isStored else { return }
            try StretchCounts<TreeNodeKeys>.onCreated(TreePath.key(of: path), in: transaction, &last)
        } else if entry.isStored {
            let key = TreePath.key(of: path)
            try TreeTable.nodes.remove(key, in: transaction)
            try StretchCounts<TreeNodeKeys>.onDeleted(key, in: transaction, &last)
        }
    }
}
