import Coordination

/// The tree and its sessions in the format of Apache ZooKeeper's snapshot files, which `ApacheTree` reads.
struct ApacheSnapshot {
    /// The snapshot would exceed the limit that the caller has set.
    struct TooLarge: Error {}

    /// That of the last change in the snapshot.
    let zxid: Int64
    private(set) var bytes: [UInt8] = []

    private static let openACL: Int64 = -1
    private static let digestVersion: Int32 = 2

    /// Throws `TooLarge`, and what the store throws.
    init(_ tree: TreeReader, limitBytes: Int) throws {
        zxid = try tree.revision()
        var numbers: [[AccessEntry]: Int64] = [:]
        var lists = JuteWriter()
        var nodes = JuteWriter()
        // A parent precedes its children.
        var paths: [[UInt8]] = [TreePath.root]
        while let path: [UInt8] = paths.popLast() {
            guard let node: TreeNode = try tree.node(at: path),
                let kind: NodeKind = try tree.kind(ofNodeAt: path)
            else { continue }
            if node.access != AccessEntry.open, numbers[node.access] == nil {
                let number = Int64(numbers.count + 1)
                numbers[node.access] = number
                lists.long(number)
                lists.accessEntries(node.access)
            }
            let name: [UInt8] = path == TreePath.root ? [] : path
            nodes.buffer(name)
            nodes.storedNode(node, kind, acl: numbers[node.access] ?? Self.openACL)
            guard nodes.bytes.count + lists.bytes.count <= limitBytes else { throw TooLarge() }
            try tree.visitChildren(of: path) { (child: UnsafeRawBufferPointer) in
                paths.append(name + TreePath.root + [UInt8](child))
                return true
            }
        }
        nodes.buffer(TreePath.root)

        var file: JuteWriter = try Self.beginning(tree)
        file.int(Int32(numbers.count))
        file.append(lists.takeBytes())
        file.append(nodes.takeBytes())
        file.seal()
        // A digest at zxid 0 tells ZooKeeper that there is none to compare.
        file.long(0)
        file.int(Self.digestVersion)
        file.long(0)
        file.seal()
        file.long(zxid)
        file.seal()
        bytes = file.takeBytes()
    }

    /// The file's header and the sessions.
    private static func beginning(_ tree: TreeReader) throws -> JuteWriter {
        var file = JuteWriter()
        file.append(Array("ZKSN".utf8))
        file.int(2)
        file.long(-1)
        file.vector(try tree.sessions().compactMap(tree.session)) {
            (file: inout JuteWriter, session: TreeReader.Session) in
            file.long(session.id.rawValue)
            file.int(Int32(clamping: session.milliseconds))
        }
        return file
    }
}

extension JuteWriter {
    fileprivate mutating func storedNode(_ node: TreeNode, _ kind: NodeKind, acl: Int64) {
        let stat: NodeStat = node.stat
        buffer(node.data)
        long(acl)
        for number: Int64 in [stat.createRevision, stat.modRevision, stat.createTime, stat.modTime] {
            long(number)
        }
        let createdChildren: Int64 = (stat.childVersion + stat.childCount) / 2
        for counter: Int64 in [stat.version, createdChildren, stat.accessVersion] {
            int(Int32(truncatingIfNeeded: counter))
        }
        switch kind {
        case .persistent, .ephemeral: long(stat.owner?.rawValue ?? 0)
        case .container: long(.min)
        case .timed(let milliseconds): long(Int64(bitPattern: 0xFF << 56) | milliseconds)
        }
        long(stat.childRevision)
    }

    /// Ends a section with the checksum of everything before it.
    fileprivate mutating func seal() {
        long(bytes.withUnsafeBytes { ApacheFile.checksum($0) })
        buffer(TreePath.root)
    }
}
