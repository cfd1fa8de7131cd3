import ChubbyProtocol

// Changes of nodes. Each function refuses before it writes anything.
extension CellSpace {
    mutating func onWrite(_ write: NodeWrite, in turn: inout Turn) throws -> CellOutcome {
        var session = CellSessionRecord()
        let creates = if case .create = write.change { true } else { false }
        if write.session != 0 {
            guard let record = try CellReader(turn.transaction).session(write.session) else {
                return .refused(.expired)
            }
            if let earlier = record.outcome(of: write.number, creates: creates) { return earlier }
            session = record
        }
        var outcome: CellOutcome
        do { outcome = try carryOut(write, by: session.principal, in: &turn) } catch let refusal
            as CellRefusal
        {
            outcome = .refused(refusal)
        }
        // The master's own writes have no session in which their outcome could be stored.
        guard write.session != 0 else { return outcome }
        guard write.number != 0 else { return outcome }
        switch outcome {
        case .written(let stat):
            (session.lastStat, session.lastRefusalKind, session.lastRefusal) = (stat, 0, "")
        case .refused(let refusal):
            (session.lastRefusalKind, session.lastRefusal) = (refusal.kind.rawValue, refusal.description)
        default: return outcome
        }
        (session.lastNumber, session.lastCreates) = (write.number, creates)
        try CellTable.sessions.put(session.encoded, for: write.session.cellKey, in: turn.transaction)
        return outcome
    }

    private mutating func carryOut(_ write: NodeWrite, by principal: String, in turn: inout Turn) throws
        -> CellOutcome
    {
        // The master proposes only valid paths. A zero byte in one would corrupt the keys of the lock table.
        guard write.path.isWellFormed else {
            throw CellRefusal(.invalid, "the path is not a valid node name")
        }
        let reader = CellReader(turn.transaction)
        if let sequencer = write.sequencer, try !reader.isValid(sequencer) {
            throw CellRefusal.staleSequencer
        }
        if case .create = write.change { return try create(write, by: principal, in: &turn) }
        guard var node = try reader.node(write.path), node.stat.instance == write.instance else {
            throw CellRefusal.nodeDeleted
        }
        switch write.change {
        case .setContents(let contents, let generation):
            guard !node.stat.isDirectory else { throw CellRefusal(.invalid, "a directory has no contents") }
            try Self.compare(generation, node.stat.contentGeneration, "content generation")
            try charge(node.owner, nodes: 0, bytes: Int64(contents.count) - Int64(node.stat.length), in: turn)
            try turn.journal(.put, write.path, replacing: node)
            try store(contents, of: write.path, &node.stat, in: turn)
        case .setAccess(let access, let generation):
            try Self.compare(generation, node.stat.accessGeneration, "generation of the access lists")
            try Self.check(access, in: reader)
            try turn.journal(.put, write.path, replacing: node)
            (node.stat.access, node.stat.accessGeneration) = (access, turn.nextRevision)
        case .acquire(let number, let isShared, let delay):
            let handle = HandleID(session: write.session, number: number)
            if try reader.hold(of: write.path, by: handle)?.isShared == isShared {
                return .repeated(node.stat)
            }
            guard try reader.isFree(write.path, shared: isShared), try reader.path(heldBy: handle) == nil
            else {
                return .busy
            }
            if try reader.holds(of: write.path, limit: 1).isEmpty {
                node.stat.lockGeneration = turn.nextRevision
            }
            let hold = LockHold(isShared: isShared, delayMillis: delay)
            try CellTable.holds.put(
                hold.encoded, for: write.path.bytes + [0] + handle.tableKey, in: turn.transaction)
            try CellTable.held.put(write.path.bytes, for: handle.tableKey, in: turn.transaction)
        case .delete, .create: return try delete(write.path, node, in: &turn)
        }
        return try commit(node, at: write.path, in: &turn)
    }

    private mutating func create(_ write: NodeWrite, by principal: String, in turn: inout Turn) throws
        -> CellOutcome
    {
        let reader = CellReader(turn.transaction)
        guard case .create(let isDirectory, let isEphemeral, let contents, let access) = write.change,
            try reader.node(write.path) == nil
        else { return .exists }
        guard let parent = try write.path.parent.flatMap(reader.stat), parent.instance == write.instance
        else {
            throw CellRefusal(
                .notFound, "the directory of \(write.path.name(in: state.rules.name)) was deleted")
        }
        if let access { try Self.check(access, in: reader) }
        try charge(principal, nodes: 1, bytes: Int64(contents.count), in: turn)
        try turn.journal(.put, write.path, replacing: nil)
        var node = CellNode(owner: principal)
        (node.stat.instance, node.stat.accessGeneration) = (turn.nextRevision, turn.nextRevision)
        (node.stat.isDirectory, node.stat.isEphemeral, node.stat.access) = (
            isDirectory, isEphemeral, access ?? parent.access
        )
        if !isDirectory { try store(contents, of: write.path, &node.stat, in: turn) }
        if isEphemeral { try CellTable.ephemerals.put([], for: write.path.bytes, in: turn.transaction) }
        return try commit(node, at: write.path, in: &turn)
    }

    private mutating func delete(_ path: CellPath, _ node: CellNode, in turn: inout Turn) throws
        -> CellOutcome
    {
        let reader = CellReader(turn.transaction)
        guard path != .root, path != .accessLists else {
            throw CellRefusal(.invalid, "\(path.name(in: state.rules.name)) cannot be deleted")
        }
        guard try reader.children(of: path, limit: 1).isEmpty else {
            throw CellRefusal(.conflict, "the directory is not empty")
        }
        for (handle, _) in try reader.holds(of: path) { _ = try release(handle, hasFailed: false, in: turn) }
        try charge(node.owner, nodes: -1, bytes: -Int64(node.stat.length), in: turn)
        try turn.journal(.delete, path, replacing: node)
        try CellTable.nodes.remove(path.tableKey, in: turn.transaction)
        try CellTable.contents.remove(path.tableKey, in: turn.transaction)
        try CellTable.ephemerals.remove(path.bytes, in: turn.transaction)
        try record(.delete, path, in: &turn)
        return .written(nil)
    }

    private mutating func commit(_ node: CellNode, at path: CellPath, in turn: inout Turn) throws
        -> CellOutcome
    {
        try CellTable.nodes.put(node.encoded, for: path.tableKey, in: turn.transaction)
        try record(.put, path, in: &turn)
        return .written(node.stat)
    }

    private func store(_ contents: [UInt8], of path: CellPath, _ stat: inout CellStat, in turn: Turn) throws {
        try CellTable.contents.put(contents, for: path.tableKey, in: turn.transaction)
        (stat.contentGeneration, stat.length) = (turn.nextRevision, UInt64(contents.count))
        stat.checksum = CellStat.checksum(of: contents)
    }

    /// Counts growth against the owner's quota, or refuses it. What shrinks is never refused.
    private func charge(_ owner: String, nodes: Int64, bytes: Int64, in turn: Turn) throws {
        guard nodes != 0 || bytes != 0 else { return }
        var usage: CellUsage =
            try CellTable.usage.record(Array(owner.utf8), in: turn.transaction) ?? CellUsage()
        usage.nodes += nodes
        usage.bytes += bytes
        for (growth, used, most, unit) in [
            (nodes, usage.nodes, state.rules.mostNodes, "nodes"),
            (bytes, usage.bytes, state.rules.mostBytes, "bytes"),
        ] where growth > 0 && most > 0 && used > most {
            throw CellRefusal(.overLimit, "the quota of \"\(owner)\" is \(most) \(unit)")
        }
        if usage.nodes == 0 {
            try CellTable.usage.remove(Array(owner.utf8), in: turn.transaction)
        } else {
            try CellTable.usage.put(usage.encoded, for: Array(owner.utf8), in: turn.transaction)
        }
    }

    private static func compare(_ wanted: Int64, _ present: Int64, _ what: String) throws {
        guard wanted == 0 || wanted == present else {
            throw CellRefusal(.conflict, "the \(what) is \(present), not \(wanted)")
        }
    }

    /// A misspelt name would lock everybody out.
    private static func check(_ access: AccessNames, in reader: CellReader) throws {
        for name in [access.read, access.write, access.change] where !name.isEmpty {
            guard CellPath.isName(name.utf8),
                try reader.stat(of: CellPath.accessLists.child(named: name))?.isDirectory == false
            else {
                throw CellRefusal(
                    .notFound, "there is no access list \"\(name.prefix(200))\" in /ls/local/acl")
            }
        }
    }
}

extension CellPath {
    fileprivate var isWellFormed: Bool {
        let parts = bytes.split(separator: UInt8(ascii: "/"), omittingEmptySubsequences: false)
        return self == .root
            || parts.count > 1 && parts[0].isEmpty && parts.dropFirst().allSatisfy(Self.isName)
    }
}
