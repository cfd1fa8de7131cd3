import ChubbyProtocol
import Coordination

/// A tree of nodes, in which the permission to read a node includes listing its children.
protocol NodeBrowser: KeyBrowser {
    var viewer: Viewer { get }

    /// Nil if the node does not exist.
    func mayRead(_ path: [UInt8]) throws -> Bool?
    func childPaths(of path: [UInt8], atOrAfter name: [UInt8], limit: Int) throws -> [[UInt8]]
    func listed(_ path: [UInt8]) throws -> ListedKey
}

extension NodeBrowser {
    private static var batch: Int { 256 }

    func mayKnow(_ key: [UInt8]) throws -> Bool {
        try mayRead(TreePath.parent(of: key)) == true || mayRead(key) == true
    }

    /// A viewer that may list a node sees its children's creation and deletion. Only a node's readers see its writes.
    func mayKnow(of change: JournalEntry) throws -> Bool {
        guard !viewer.isAdministrator else { return true }
        let path = [UInt8](change.key)
        guard !change.isCreation, !change.isDeletion else {
            return try mayKnow(path) || mayKnowAbsence(of: path) && !viewer.isClusterSecured
        }
        let now: Bool? = try mayRead(path)
        if !change.hasPreviousValue { return now == true }
        return try now != false && value(replacedBy: change) != .unavailable
    }

    func visitChildren(of directory: [UInt8], after: [UInt8], _ body: (ListedKey) throws -> Bool) throws {
        let path: [UInt8] = try readableNode(of: directory)
        var start: [UInt8] = after.isEmpty ? [] : TreePath.name(of: after) + [0]
        while true {
            let children: [[UInt8]] = try childPaths(of: path, atOrAfter: start, limit: Self.batch)
            guard try children.allSatisfy({ try body(try listed($0)) }), children.count == Self.batch else {
                return
            }
            start = TreePath.name(of: children[Self.batch - 1]) + [0]
        }
    }

    func visitDescendants(of directory: [UInt8], _ body: ([UInt8]) throws -> Bool) throws {
        // A stack instead of recursion, because a tree can be thousands of levels deep.
        var pending: [(parent: [UInt8], start: [UInt8])] = [(try readableNode(of: directory), [])]
        while let (parent, start) = pending.popLast() {
            let children: [[UInt8]] = try childPaths(of: parent, atOrAfter: start, limit: Self.batch)
            guard try children.allSatisfy(body) else { return }
            if children.count == Self.batch {
                pending.append((parent, TreePath.name(of: children[Self.batch - 1]) + [0]))
            }
            pending += try children.reversed().filter { try listed($0).hasChildren && mayRead($0) == true }
                .map { ($0, []) }
        }
    }

    private func readableNode(of directory: [UInt8]) throws -> [UInt8] {
        let path: [UInt8] = try nodePath(of: directory)
        guard try mayRead(path) ?? mayKnowAbsence(of: path) else {
            throw AdminFailure.denied("the ACL of this node does not allow listing it")
        }
        return path
    }

    /// A missing node is told from a forbidden one only where the viewer could list its nearest ancestor.
    func mayKnowAbsence(of path: [UInt8]) throws -> Bool {
        var ancestor: [UInt8] = path
        while ancestor != TreePath.root {
            ancestor = TreePath.parent(of: ancestor)
            if let isReadable: Bool = try mayRead(ancestor) { return isReadable }
        }
        return try mayRead(ancestor) != false
    }
}

/// The node that a key or a directory stands for.
func nodePath(of key: [UInt8]) throws(AdminFailure) -> [UInt8] {
    guard key.first == DataAPI.slash, !key.contains(0), key.count <= 16 << 10 else {
        throw .invalid("a path starts with a slash, has no zero byte and is at most 16 KiB long")
    }
    return key.count > 1 && key.last == DataAPI.slash ? key.dropLast() : key
}

struct ZnodeBrowser: NodeBrowser {
    let reader: TreeReader
    let viewer: Viewer

    func mayRead(_ path: [UInt8]) throws -> Bool? {
        try reader.node(at: path, withData: false).map { viewer.may(.read, by: $0.access) }
    }

    func childPaths(of path: [UInt8], atOrAfter name: [UInt8], limit: Int) throws -> [[UInt8]] {
        try reader.children(of: path, atOrAfter: name, limit: limit)
    }

    func listed(_ path: [UInt8]) throws -> ListedKey {
        guard let node: TreeNode = try reader.node(at: path, withData: false),
            viewer.may(.read, by: node.access)
        else {
            return ListedKey(key: path, hasChildren: false)
        }
        return ListedKey(key: path, hasChildren: node.stat.childCount > 0, bytes: node.stat.dataCount)
    }

    func entry(_ key: [UInt8]) throws -> KeyEntry? {
        let path: [UInt8] = try nodePath(of: key)
        guard try mayRead(path) ?? mayKnowAbsence(of: path) else {
            throw AdminFailure.denied("the ACL of this znode does not allow reading it")
        }
        guard let node: TreeNode = try reader.node(at: path) else { return nil }
        // The built-in znodes have revision 0, which would mean that they do not exist.
        var entry = KeyEntry(
            value: node.data ?? [], version: max(1, node.stat.modRevision), hasOwner: node.stat.owner != nil)
        entry.acl = NodeACL(ofZnode: node.access.isEmpty ? AccessEntry.open : node.access, for: viewer)
        entry.details = [
            ("Created at revision", "\(node.stat.createRevision)"), ("Version", "\(node.stat.version)"),
            ("Children", "\(node.stat.childCount)"),
            ("ACL", node.access.map(Self.text).joined(separator: ", ")),
        ]
        if let owner: SessionID = node.stat.owner {
            entry.details.append(("Ephemeral, owned by session", owner.hexadecimal))
        }
        return entry
    }

    /// The hash of a `digest` identity is left out.
    private static func text(_ entry: AccessEntry) -> String {
        let (scheme, id): (String, String) = (
            String(decoding: entry.identity.scheme, as: UTF8.self),
            String(decoding: entry.identity.id, as: UTF8.self)
        )
        return "\(scheme):\(scheme == "digest" ? id.prefix { $0 != ":" } : id[...]):"
            + NodeACL.letters(of: entry.permissions)
    }

    func value(replacedBy change: JournalEntry) throws -> PastValue {
        guard !change.isCreation else { return .absent }
        return try change.previousZnode().flatMap { viewer.may(.read, by: $0.access) ? .value($0.data) : nil }
            ?? .unavailable
    }
}

struct CellBrowser: NodeBrowser {
    let reader: CellReader
    let viewer: Viewer

    func mayRead(_ path: [UInt8]) throws -> Bool? {
        try reader.stat(of: CellPath(bytes: path)).map { viewer.passes(chubbyACL: $0.access.read) }
    }

    func childPaths(of path: [UInt8], atOrAfter name: [UInt8], limit: Int) throws -> [[UInt8]] {
        try reader.children(of: CellPath(bytes: path), atOrAfter: name, limit: limit).map(\.bytes)
    }

    func listed(_ path: [UInt8]) throws -> ListedKey {
        let stat: CellStat? = try reader.stat(of: CellPath(bytes: path))
        guard let stat, !stat.isDirectory, viewer.passes(chubbyACL: stat.access.read) else {
            return ListedKey(key: path, hasChildren: stat?.isDirectory == true)
        }
        return ListedKey(key: path, hasChildren: false, bytes: Int(clamping: stat.length))
    }

    func entry(_ key: [UInt8]) throws -> KeyEntry? {
        let path = CellPath(bytes: try nodePath(of: key))
        guard try mayRead(path.bytes) ?? mayKnowAbsence(of: path.bytes) else {
            throw AdminFailure.denied("the ACL of this node does not allow reading it")
        }
        guard let stat: CellStat = try reader.stat(of: path) else { return nil }
        var entry = KeyEntry(
            value: try reader.contents(of: path), version: stat.consoleVersion, isDirectory: stat.isDirectory,
            acl: .chubby(stat.access), hasOwner: stat.isEphemeral)
        entry.details =
            [("Created at revision", "\(stat.instance)"), ("Ephemeral", stat.isEphemeral ? "yes" : "no")]
            + [
                ("Read ACL", stat.access.read), ("Write ACL", stat.access.write),
                ("Change ACL", stat.access.change),
            ].filter { !$0.1.isEmpty }
        return entry
    }

    func value(replacedBy change: JournalEntry) throws -> PastValue {
        guard !change.isCreation else { return .absent }
        return try change.previousCellNode().flatMap {
            viewer.passes(chubbyACL: $0.stat.access.read) ? .value($0.contents) : nil
        } ?? .unavailable
    }
}

extension CellStat {
    var consoleVersion: Int64 { max(1, instance, contentGeneration) }
}
