// Scans for the admin API. They take time in proportion to the data, so they must not run on an event loop.
extension TreeReader {
    /// Calls `body` for each stored znode whose path starts with `prefix`, with the size of its path and record.
    package func visitNodes(prefix: [UInt8], _ body: (_ path: [UInt8], _ bytes: Int) throws -> Void) throws {
        let directory: [UInt8] = [UInt8](prefix[..<(prefix.lastIndex(of: TreePath.slash) ?? 0)])
        try TreeTable.nodes.visit(from: directory, in: reader) { key, value in
            let path: [UInt8] = key.map { $0 == 0 ? TreePath.slash : $0 }
            if path != TreePath.root, path.starts(with: prefix) { try body(path, key.count + value.count) }
            return true
        }
    }

    package func visitEphemerals(_ body: (_ path: [UInt8], _ owner: SessionID) throws -> Void) throws {
        try TreeTable.owned.visit(in: reader) { key, _ in
            guard key.count > 8 else { throw StoreError(.damaged, "an ephemeral znode has no owner") }
            try body([UInt8](key[8...]), SessionID(key.bigEndian(Int64.self, at: 0)))
            return true
        }
    }

    /// The paths of the first `limit` children whose names are not before `start`.
    package func children(of path: [UInt8], atOrAfter start: [UInt8], limit: Int) throws -> [[UInt8]] {
        let prefix: [UInt8] = TreePath.childPrefix(of: path)
        var names: [[UInt8]] = []
        try TreeTable.nodes.visit(atOrAfter: prefix + start, keysBeginningWith: prefix, in: reader) {
            key, _ in
            if key.count > prefix.count { names.append([UInt8](key[prefix.count...])) }
            return names.count < limit
        }
        for name in BuiltInNodes.children(of: path).map(Array.init)
        where compareBytes(name, start) >= 0 && !names.contains(name) {
            names.insert(name, at: names.firstIndex { compareBytes($0, name) > 0 } ?? names.count)
        }
        let directory: [UInt8] = path == TreePath.root ? path : path + TreePath.root
        return names.prefix(limit).map { directory + $0 }
    }
}
