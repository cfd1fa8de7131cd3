/// The nodes that every tree has from the beginning. They are stored only once a client has changed them, so that a store
/// without clients of the tree holds nothing of it.
enum BuiltInNodes {
    static let system = Array("/zookeeper".utf8)
    static let quota = Array("/zookeeper/quota".utf8)
    /// What it says is the cluster's to know and is filled in by whoever serves it.
    static let configuration = Array("/zookeeper/config".utf8)

    private static let all = [TreePath.root, system, configuration, quota]

    static func record(at path: [UInt8]) -> NodeRecord? {
        guard path.count <= configuration.count, all.contains(path) else { return nil }
        var record = NodeRecord()
        record.hasTally = true
        if path == configuration {
            record.access = [AccessEntry(.read, .anyone)]
            record.accessVersion = -1
        }
        return record
    }

    /// Of a node whose children nobody has changed.
    static func tally(of path: [UInt8]) -> ChildTally {
        var tally = ChildTally()
        tally.count = Int64(children(of: path).count)
        return tally
    }

    /// Their names, in order.
    static func children(of path: [UInt8]) -> [ArraySlice<UInt8>] {
        guard path.count <= system.count else { return [] }
        return all.filter { $0 != TreePath.root && TreePath.parent(of: $0) == path }.map {
            TreePath.name(of: $0)
        }
    }

    static func descendants(of path: [UInt8]) -> [[UInt8]] {
        all.filter { $0 != path && TreePath.isWithin($0, path) }
    }

    /// Whether it may never be deleted.
    static func contains(_ path: [UInt8]) -> Bool { all.contains(path) }
}
