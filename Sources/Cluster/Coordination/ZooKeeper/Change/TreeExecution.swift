/// Executes the operations of one command on a draft, in the order of ZooKeeper's checks, as clients tell refusals apart by
/// which comes first. (`PrepRequestProcessor`.)
struct TreeExecution {
    /// A change, with the node as it has become or as it was before its deletion.
    struct NodeChange {
        let kind: TreeChange.Kind
        let change: Change
        let node: NodeRecord
    }

    private let actor: TreeActor
    /// Milliseconds since 1970.
    private let time: Int64
    /// That of what is changed.
    let revision: Int64
    var draft: TreeDraft
    var quotas: QuotaDraft
    /// What has come of it, in order, each with its node.
    private(set) var changes: [NodeChange] = []
    /// Of `changes`, as history has them.
    private(set) var recordedBytes = 0
    private(set) var ephemerals: Int64 = 0
    private(set) var dataBytes: Int64 = 0

    init(
        by actor: TreeActor, at time: Int64, revision: Int64, quotas: Int64, isEnforcingQuotas: Bool,
        in reader: any OrderedReader
    ) {
        self.actor = actor
        // Whatever a clock says, it can be reckoned with.
        self.time = min(max(time, 0), 1 << 50)
        self.revision = revision
        draft = TreeDraft(reader)
        self.quotas = QuotaDraft(reader, count: quotas, isEnforced: isEnforcingQuotas)
    }

    /// One command records no more. A change holds the access to its node, so that a few bytes for each of many operations
    /// could come to more than there is memory.
    static let mostRecordedBytes = 32 << 20

    /// Throws `TreeRefusal`, and what the store throws.
    mutating func execute(_ operation: TreeOperation) throws -> TreeAnswer {
        guard recordedBytes < Self.mostRecordedBytes else { throw TreeRefusal.badArguments }
        switch operation {
        case .create(let create): return try onCreate(create)
        case .delete(let path, let version): return try onDelete(path, version)
        case .setData(let path, let data, let version): return try onSetData(path, data, version)
        case .setAccess(let path, let access, let version): return try onSetAccess(path, access, version)
        case .check(let path, let version): return try onCheck(path, version)
        case .collect(let path): return try onCollect(path)
        }
    }

    private mutating func onCreate(_ create: TreeOperation.Create) throws -> TreeAnswer {
        guard create.kind.isValid, TreePath.hasParent(create.path) else { throw TreeRefusal.badArguments }
        var record = NodeRecord()
        record.access = try actor.settled(create.access)
        let parentPath = TreePath.parent(of: create.path)
        let parent = try node(at: parentPath, allowing: .create)
        var tally = try draft.tally(of: parentPath, parent.record)
        let path = create.isSequential ? create.path + Self.suffix(tally.created) : create.path
        guard TreePath.isValid(path) else { throw TreeRefusal.badArguments }
        guard try draft.node(at: path) == nil else { throw TreeRefusal.nodeExists }
        if parent.record.owner != nil { throw TreeRefusal.noChildrenForEphemerals }
        let bytes = Int64(create.data?.count ?? 0)
        try quotas.admit(nodes: 1, bytes: bytes, at: path)

        record.kind = create.kind
        if create.kind == .ephemeral { record.owner = actor.session }
        (record.createRevision, record.modRevision) = (revision, revision)
        (record.createTime, record.modTime) = (time, time)
        record.data = create.data
        try draft.put(record, at: path)
        tally.created += 1
        tally.count += 1
        tally.revision = revision
        try draft.put(tally, of: parentPath)
        note(.created, path, record)
        try account(path, owner: record.owner, nodes: 1, bytes: bytes)
        try followLimits(path, record.data ?? [])
        return .created(path, NodeStat(record, dataCount: record.data?.count ?? 0, ChildTally()))
    }

    /// Ten digits, and more where ten are not enough: Apache's number turns negative there.
    private static func suffix(_ number: Int64) -> [UInt8] {
        let digits = Array(String(number).utf8)
        return [UInt8](repeating: UInt8(ascii: "0"), count: max(0, 10 - digits.count)) + digits
    }

    private mutating func onDelete(_ path: [UInt8], _ version: Int64?) throws -> TreeAnswer {
        guard TreePath.hasParent(path), !BuiltInNodes.contains(path) else { throw TreeRefusal.badArguments }
        _ = try node(at: TreePath.parent(of: path), allowing: .delete)
        guard let node = try draft.node(at: path) else { throw TreeRefusal.noNode }
        try Self.check(version, node.record.version)
        guard try draft.tally(of: path, node.record).count == 0 else { throw TreeRefusal.notEmpty }
        try remove(path, node)
        return .done
    }

    /// Takes away a node that has no children.
    mutating func remove(_ path: [UInt8], _ node: TreeDraft.Node) throws {
        try draft.remove(path)
        let parentPath = TreePath.parent(of: path)
        if let parent = try draft.node(at: parentPath) {
            var tally = try draft.tally(of: parentPath, parent.record)
            tally.count -= 1
            tally.revision = revision
            try draft.put(tally, of: parentPath)
        }
        note(.deleted, path, node.record)
        try account(path, owner: node.record.owner, nodes: -1, bytes: -Int64(node.dataCount))
        try followLimits(path, nil)
    }

    private mutating func onSetData(
        _ path: [UInt8], _ data: [UInt8]?, _ version: Int64?
    ) throws -> TreeAnswer {
        guard TreePath.isValid(path) else { throw TreeRefusal.badArguments }
        let node = try node(at: path, allowing: .write)
        let growth = Int64(data?.count ?? 0) - Int64(node.dataCount)
        try quotas.admit(nodes: 0, bytes: growth, at: path)
        try Self.check(version, node.record.version)
        var record = node.record
        record.data = data
        record.version += 1
        record.modRevision = revision
        // Two processes may tell the time differently.
        record.modTime = max(time, record.createTime)
        try draft.put(record, at: path)
        note(.dataChanged, path, record)
        try account(path, owner: nil, nodes: 0, bytes: growth)
        try followLimits(path, data ?? [])
        return .changed(try stat(path, record))
    }

    private mutating func onSetAccess(
        _ path: [UInt8], _ access: [AccessEntry], _ version: Int64?
    ) throws -> TreeAnswer {
        guard TreePath.isValid(path) else { throw TreeRefusal.badArguments }
        let access = try actor.settled(access)
        try Self.check(version, try node(at: path, allowing: .administer).record.accessVersion)
        guard var record = try draft.wholeNode(at: path)?.record else { throw TreeRefusal.noNode }
        record.access = access
        record.accessVersion += 1
        try draft.put(record, at: path)
        note(.accessChanged, path, record)
        return .changed(try stat(path, record))
    }

    private mutating func onCheck(_ path: [UInt8], _ version: Int64?) throws -> TreeAnswer {
        guard TreePath.isValid(path) else { throw TreeRefusal.badArguments }
        let node = try node(at: path, allowing: .read)
        try Self.check(version, node.record.version)
        return .done
    }

    /// What is asked for may have been due where it was looked at and no longer be.
    private mutating func onCollect(_ path: [UInt8]) throws -> TreeAnswer {
        guard TreePath.hasParent(path), !BuiltInNodes.contains(path) else { throw TreeRefusal.badArguments }
        guard let node = try draft.node(at: path) else { throw TreeRefusal.noNode }
        let tally = try draft.tally(of: path, node.record)
        guard tally.count == 0 else { throw TreeRefusal.notEmpty }
        guard node.record.isDue(tally, at: time) else { throw TreeRefusal.badVersion }
        try remove(path, node)
        return .done
    }

    /// The node, where there is one with which the actor may do this.
    private mutating func node(at path: [UInt8], allowing permission: Permissions) throws -> TreeDraft.Node {
        guard let node = try draft.node(at: path) else { throw TreeRefusal.noNode }
        let granted = node.granted ?? actor.permissions(by: node.record.access)
        if node.granted == nil { draft.remember(granted, by: node.record.access, at: path) }
        guard granted.contains(permission) else { throw TreeRefusal.noAuthority }
        return node
    }

    // MARK: what follows

    private static func check(_ expected: Int64?, _ version: Int64) throws {
        // On the wire a version has 32 bits.
        guard let expected else { return }
        guard Int32(truncatingIfNeeded: expected) == Int32(truncatingIfNeeded: version) else {
            throw TreeRefusal.badVersion
        }
    }

    private mutating func stat(_ path: [UInt8], _ record: NodeRecord) throws -> NodeStat {
        NodeStat(record, dataCount: record.data?.count ?? 0, try draft.tally(of: path, record))
    }

    private mutating func note(_ kind: TreeChange.Kind, _ path: [UInt8], _ record: NodeRecord) {
        let change = TreeChange(kind, path, record.access, at: revision).change
        changes.append(NodeChange(kind: kind, change: change, node: record))
        recordedBytes += change.byteCount
    }

    /// A node has changed, or gone where `text` is nil, that may be where the limits of another stand.
    private mutating func followLimits(_ path: [UInt8], _ text: [UInt8]?) throws {
        guard let target = QuotaPath.target(ofLimits: path) else { return }
        if let text { return try quotas.limit(target, to: text) }
        // What was used last stays to be read.
        let path = QuotaPath.usage(of: target)
        guard let last = try quotas.unlimit(target), let node = try draft.node(at: path) else { return }
        var record = node.record
        record.data = last.text
        dataBytes += Int64(last.text.count) - Int64(node.dataCount)
        try draft.put(record, at: path)
    }

    /// `owner`: of a node that has come or gone.
    private mutating func account(
        _ path: [UInt8], owner: SessionID?, nodes: Int64, bytes: Int64
    ) throws {
        if owner != nil { ephemerals += nodes }
        dataBytes += bytes
        try quotas.add(nodes: nodes, bytes: bytes, at: path)
    }
}

extension NodeKind {
    /// ZooKeeper has 40 bits for the time of a node.
    fileprivate var isValid: Bool {
        if case .timed(let span) = self { return (1..<1 << 40).contains(span) }
        return true
    }
}

extension NodeRecord {
    /// Whether a node that has no children is to go by itself.
    func isDue(_ tally: ChildTally, at time: Int64) -> Bool {
        switch kind {
        case .container: tally.created > 0
        case .timed(let span): time - modTime > span
        case .persistent, .ephemeral: false
        }
    }
}
