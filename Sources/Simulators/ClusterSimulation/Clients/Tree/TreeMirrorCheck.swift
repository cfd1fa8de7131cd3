import Coordination

/// The tree as etcd's clients find it: behind a prefix each node that anybody may read is a key, and nothing else is there.
struct TreeMirrorCheck {
    static let prefixes = ["", "tree", "copy"].map { Array($0.utf8) }

    /// Nil where all is as it should be, else a path that is not.
    static func difference(in reader: any OrderedReader) throws -> [UInt8]? {
        let tree = TreeReader(reader)
        let mirror = try tree.mirror()
        for prefix in prefixes where !prefix.isEmpty {
            var expected: [[UInt8]: [UInt8]] = [:]
            if prefix == mirror { try visit(TreePath.root, in: tree) { expected[prefix + $0] = $1 } }
            let range = KeyRange(key: prefix, end: prefix + [0xFF])
            let found = try KeyValueReader(reader).range(RangeQuery(range: range))
            for pair in found.keyValues where expected.removeValue(forKey: pair.key) != pair.value {
                return pair.key
            }
            if let missing = expected.keys.first { return missing }
            guard found.count == Int64(found.keyValues.count) else { return prefix }
        }
        return nil
    }

    private static func visit(
        _ path: [UInt8], in tree: TreeReader, _ body: ([UInt8], [UInt8]) -> Void
    ) throws {
        var names: [[UInt8]] = []
        try tree.visitChildren(of: path) {
            names.append([UInt8]($0))
            return true
        }
        for name in names {
            let child = (path == TreePath.root ? path : path + TreePath.root) + name
            // What every tree has from the beginning is no client's.
            guard let node = try tree.node(at: child), child != Array("/zookeeper".utf8) else { continue }
            if node.access.contains(where: { $0.identity == .anyone && $0.permissions.contains(.read) }) {
                body(child, node.data ?? [])
            }
            try visit(child, in: tree, body)
        }
    }
}
