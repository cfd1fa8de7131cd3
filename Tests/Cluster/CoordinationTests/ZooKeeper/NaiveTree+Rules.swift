import Coordination

extension NaiveTree {
    static func parent(of path: String) -> String {
        let parent = path[..<path.lastIndex(of: "/")!]
        return parent.isEmpty ? "/" : String(parent)
    }

    static func isValid(_ path: String) -> Bool {
        if path == "/" { return true }
        guard path.first == "/" else { return false }
        return path.split(separator: "/", omittingEmptySubsequences: false).dropFirst()
            .allSatisfy { !["", ".", ".."].contains($0) && !$0.contains("\0") }
    }

    /// Those that are drawn here.
    private static func matches(_ known: ClientIdentity, _ listed: ClientIdentity) -> Bool {
        if listed == ClientIdentity("ip", "10.0.0.0/8") {
            return text(known.scheme) == "ip" && text(known.id).hasPrefix("10.")
        }
        return known == listed
    }

    /// Where there is a node, whether its list lets the actor.
    func allow(_ permission: Permissions, _ path: String, _ actor: TreeActor) throws(TreeRefusal) {
        guard let node = nodes[path] else { throw .noNode }
        let known = actor.identities + [.anyone]
        let isAllowed = node.access.contains { entry in
            entry.permissions.contains(permission) && known.contains { Self.matches($0, entry.identity) }
        }
        if !isAllowed, !actor.isSuperuser { throw .noAuthority }
    }

    static func settle(_ access: [AccessEntry], _ actor: TreeActor) throws(TreeRefusal) -> [AccessEntry] {
        var settled: [AccessEntry] = []
        for entry in access {
            var identities = [entry.identity]
            switch text(entry.identity.scheme) {
            case "auth": identities = actor.identities.filter { text($0.scheme) != "ip" }
            case "world", "digest", "ip": break
            default: throw .invalidAccess
            }
            if identities.isEmpty { throw .invalidAccess }
            for identity in identities {
                let entry = AccessEntry(entry.permissions, identity)
                if !settled.contains(entry) { settled.append(entry) }
            }
        }
        if settled.isEmpty { throw .invalidAccess }
        return settled
    }

    // MARK: looking through all nodes

    static func isBelow(_ path: String, _ ancestor: String) -> Bool {
        path != ancestor && path.hasPrefix(ancestor == "/" ? "/" : ancestor + "/")
    }

    private func sorted(_ paths: some Sequence<String>) -> [String] {
        paths.sorted { $0.utf8.lexicographicallyPrecedes($1.utf8) }
    }

    func children(of path: String) -> [String] {
        sorted(
            nodes.keys.filter { $0 != "/" && Self.parent(of: $0) == path }.map {
                String($0.split(separator: "/").last!)
            })
    }

    func descendantCount(of path: String) -> Int { nodes.keys.filter { Self.isBelow($0, path) }.count }

    func ephemerals(of session: SessionID) -> [String] {
        sorted(nodes.filter { $0.value.owner == session }.keys)
    }

    var passing: [String] {
        sorted(nodes.filter { $0.value.kind != .persistent && $0.value.kind != .ephemeral }.keys)
    }

    func stat(_ path: String) -> NodeStat {
        let node = nodes[path]!
        let children = Int64(children(of: path).count)
        var stat = NodeStat()
        (stat.createRevision, stat.modRevision, stat.childRevision) =
            (node.createRevision, node.modRevision, node.childRevision)
        (stat.createTime, stat.modTime) = (node.createTime, node.modTime)
        (stat.version, stat.accessVersion) = (node.version, node.accessVersion)
        (stat.childVersion, stat.childCount) = (2 * node.childrenMade - children, children)
        (stat.owner, stat.dataCount) = (node.owner, node.data?.count ?? 0)
        return stat
    }

    /// As a client reads it: of a quota's usage the server knows better.
    func shown(_ path: String) -> (stat: NodeStat, data: [UInt8]?) {
        var (stat, data) = (stat(path), nodes[path]!.data)
        if let target = Self.target(path, "zookeeper_stats"), limits(of: target) != nil {
            let usage = usage(of: target)
            data = bytes("count=\(usage.nodes),bytes=\(usage.bytes)")
            stat.dataCount = data!.count
        }
        return (stat, data)
    }

    /// What the key-value space holds of the tree: nodes that everybody may read, and of ZooKeeper's own those that were
    /// ever changed.
    var keys: [[UInt8]: [UInt8]] {
        guard !mirror.isEmpty else { return [:] }
        var keys: [[UInt8]: [UInt8]] = [:]
        for (path, node) in nodes where path != "/" {
            let isPublic = node.access.contains { $0.identity == .anyone && $0.permissions.contains(.read) }
            let isChanged =
                node.createRevision > 0 || node.version != 0
                || node.accessVersion != (path == "/zookeeper/config" ? -1 : 0)
            if isPublic, isChanged { keys[mirror + bytes(path)] = node.data ?? [] }
        }
        return keys
    }

    // MARK: quotas

    static func target(_ path: String, _ name: String) -> String? {
        let (start, end) = ("/zookeeper/quota/", "/" + name)
        guard path.hasPrefix(start), path.hasSuffix(end), path.count > start.count + end.count else {
            return nil
        }
        let target = String(path.dropFirst(start.count - 1).dropLast(end.count))
        return isOfSystem(target) ? nil : target
    }

    private static func isOfSystem(_ path: String) -> Bool {
        path == "/zookeeper" || isBelow(path, "/zookeeper")
    }

    private func limits(of target: String) -> String? {
        guard !Self.isOfSystem(target) else { return nil }
        return nodes["/zookeeper/quota" + target + "/zookeeper_limits"].map { text($0.data ?? []) }
    }

    private func usage(of target: String) -> (nodes: Int, bytes: Int) {
        let counted = nodes.filter { $0.key == target || Self.isBelow($0.key, target) }
        return (counted.count, counted.values.reduce(0) { $0 + ($1.data?.count ?? 0) })
    }

    func admit(_ moreNodes: Int, _ moreBytes: Int, at path: String) throws(TreeRefusal) {
        var target = path
        while target != "/" {
            if let limits = limits(of: target), !newLimits.contains(target) {
                let usage = usage(of: target)
                func isBeyond(_ name: String, _ more: Int, _ used: Int) -> Bool {
                    guard more > 0,
                        let part = limits.split(separator: ";").first(where: { $0.hasPrefix(name + "=") })
                    else { return false }
                    return used + more > Int(part.dropFirst(name.count + 1))!
                }
                if isBeyond("countHardLimit", moreNodes, usage.nodes)
                    || isBeyond("byteHardLimit", moreBytes, usage.bytes)
                {
                    throw .quotaExceeded
                }
                return
            }
            target = Self.parent(of: target)
        }
    }
}
