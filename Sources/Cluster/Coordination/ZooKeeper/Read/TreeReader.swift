import Automata

/// A node as a client reads it.
public struct TreeNode: Hashable, Sendable {
    public var stat: NodeStat
    public var access: [AccessEntry]
    /// Nil where the node was given none; left empty where it was not asked for.
    public var data: [UInt8]?
}

/// Reads the tree in a view; has no state of its own.
public struct TreeReader {
    let reader: any OrderedReader

    public init(_ reader: any OrderedReader) { self.reader = reader }

    /// That of the last change of the tree; 0 before the first.
    public func revision() throws -> Int64 { try TreeState(from: reader).revision }

    /// Behind which prefix the tree stands in the key-value space as well; empty where it does not.
    public func mirror() throws -> [UInt8] { try TreeState(from: reader).mirror }

    /// Nil where there is none. The path is to begin with a slash and to hold no zero byte.
    public func node(at path: [UInt8], withData: Bool = true) throws -> TreeNode? {
        guard let (record, dataCount, _) = try record(at: path, withData: withData) else { return nil }
        var node = TreeNode(
            stat: NodeStat(record, dataCount: dataCount, try tally(of: path, record)), access: record.access,
            data: record.data)
        if let target = QuotaPath.target(ofUsage: path),
            let quota = try TreeTable.quotas.withValue(
                of: target, in: reader, { try QuotaRecord(decoding: $0) })
        {
            if withData { node.data = quota.text }
            node.stat.dataCount = quota.text.count
        }
        return node
    }

    /// Nil where there is no such node.
    package func kind(ofNodeAt path: [UInt8]) throws -> NodeKind? {
        try record(at: path, withData: false)?.record.kind
    }

    /// `isStored`: else it is one of those that every tree has.
    func record(
        at path: [UInt8], withData: Bool
    ) throws -> (record: NodeRecord, dataCount: Int, isStored: Bool)? {
        let row: UnsafeRawBufferPointer? = try TreePath.withKey(of: path) {
            try TreeTable.nodes.borrowedValue(of: $0, in: reader)
        }
        guard let row else { return BuiltInNodes.record(at: path).map { ($0, 0, false) } }
        var record = NodeRecord()
        let dataCount: Int = try record.decode(row, withData: withData)
        return (record, dataCount, true)
    }

    func tally(of path: [UInt8], _ record: NodeRecord) throws -> ChildTally {
        guard record.hasTally else { return ChildTally() }
        return try TreeTable.tallies.withValue(of: path, in: reader) { try ChildTally(decoding: $0) }
            ?? BuiltInNodes.tally(of: path)
    }

    /// Calls `body` with the names of a node's children, in order, until it returns false.
    public func visitChildren(of path: [UInt8], _ body: (UnsafeRawBufferPointer) throws -> Bool) throws {
        // Few names are built in, and they are left out where they are stored as well.
        var others = BuiltInNodes.children(of: path)[...]
        var goesOn = true
        func visitOthers(before name: UnsafeRawBufferPointer?) throws {
            while goesOn, let other = others.first {
                let order = name.map { name in other.withUnsafeBytes { compareBytes($0, name) } } ?? -1
                if order > 0 { return }
                others.removeFirst()
                if order < 0 { goesOn = try other.withUnsafeBytes(body) }
            }
        }
        let prefix = TreePath.childPrefix(of: path)
        try TreeTable.nodes.visit(from: prefix, in: reader) { key, _ in
            let name = UnsafeRawBufferPointer(rebasing: key[prefix.count...])
            // The root's own key is what those of its children begin with.
            guard !name.isEmpty else { return true }
            if others.isEmpty { return try body(name) }
            try visitOthers(before: name)
            if goesOn { goesOn = try body(name) }
            return goesOn
        }
        try visitOthers(before: nil)
    }

    /// Everything below a node, however deep.
    public func descendantCount(of path: [UInt8]) throws -> Int64 {
        var count: Int64 = 0
        for range in TreePath.descendantRanges(of: path) {
            count += try StretchCounts<TreeNodeKeys>.count(range, in: reader, within: nil)
        }
        for other in BuiltInNodes.descendants(of: path) {
            let key = TreePath.key(of: other)
            if try TreeTable.nodes.withValue(of: key, in: reader, { _ in }) == nil { count += 1 }
        }
        return count
    }

    /// The paths that go with a session, in order, of those that begin with `prefix`.
    public func ephemerals(of session: SessionID, beginningWith prefix: [UInt8] = []) throws -> [[UInt8]] {
        var paths: [[UInt8]] = []
        try TreeTable.owned.visit(from: session.tableKey + prefix, in: reader) { key, _ in
            paths.append([UInt8](key[8...]))
            return true
        }
        return paths
    }

    /// Containers and timed nodes, which somebody has to look after: calls `body` with each path until it returns false.
    public func visitPassing(_ body: ([UInt8]) throws -> Bool) throws {
        try TreeTable.passing.visit(in: reader) { path, _ in try body([UInt8](path)) }
    }

    /// Up to `limit` of them that are to go at this time, in milliseconds since 1970: `TreeCommand.collect` takes them away.
    public func due(at time: Int64, limit: Int) throws -> [[UInt8]] {
        var due: [[UInt8]] = []
        try visitPassing { path in
            guard due.count < limit else { return false }
            if let (record, _, _) = try record(at: path, withData: false) {
                let tally = try tally(of: path, record)
                if tally.count == 0, record.isDue(tally, at: time) { due.append(path) }
            }
            return true
        }
        return due
    }
}

/// Sessions, as whoever serves them sees them.
extension TreeReader {
    public struct Session: Hashable, Sendable {
        public var id: SessionID
        public var milliseconds: Int64
        /// The connection that may act for it.
        public var attachment: Int64

        /// What counts its time.
        public var lease: LeaseID { id.lease(over: attachment) }
    }

    /// Nil when it is over, or never was.
    public func session(_ id: SessionID) throws -> Session? {
        try SessionRecord(of: id, in: reader).map {
            Session(id: id, milliseconds: $0.milliseconds, attachment: $0.attachment)
        }
    }

    /// Whether who has this password may go on with the session; nil where there is none of that id.
    public func accepts(_ password: [UInt8], for id: SessionID) throws -> Bool? {
        try SessionRecord(of: id, in: reader).map { $0.password == password }
    }

    public func sessions() throws -> [SessionID] {
        var sessions: [SessionID] = []
        try TreeTable.sessions.visit(in: reader) { key, _ in
            guard key.count == 8 else {
                throw StoreError(.damaged, "a session's id is not stored as 8 bytes")
            }
            sessions.append(SessionID(key.bigEndian(Int64.self, at: 0)))
            return true
        }
        return sessions
    }

    /// What the tree counts of itself: its nodes, those of them that go with a session, and the bytes of all data.
    public func totals() throws -> (nodes: Int64, ephemerals: Int64, dataBytes: Int64) {
        let state = try TreeState(from: reader)
        return (try descendantCount(of: TreePath.root) + 1, state.ephemerals, state.dataBytes)
    }
}
