import ChubbyProtocol

// Scans for the admin API. They take time in proportion to the data, so they must not run on an event loop.
extension CellReader {
    package func cellName() throws -> String { try CellState(from: reader).rules.name }

    /// Nil if the session has ended.
    package func principal(of id: UInt64) throws -> String? { try session(id)?.principal }

    /// Calls `body` for each file and directory whose path within the cell starts with `prefix`, with the size of
    /// its path, metadata and contents.
    package func visitNodes(prefix: [UInt8], _ body: (_ path: CellPath, _ bytes: Int) throws -> Void) throws {
        let slash = UInt8(ascii: "/")
        let directory: [UInt8] = [UInt8](prefix[..<(prefix.lastIndex(of: slash) ?? 0)])
        try CellTable.nodes.visit(from: directory, in: reader) { key, value in
            // The key of a child of the root starts with both a slash and the separator.
            let path: [UInt8] = key.dropFirst(key.starts(with: [slash, 0]) ? 1 : 0).map {
                $0 == 0 ? slash : $0
            }
            guard !path.isEmpty, path.starts(with: prefix) else { return true }
            let length = Int(min(try CellNode(stored: value).stat.length, 1 << 32))
            try body(CellPath(bytes: path), key.count + value.count + length)
            return true
        }
    }

    /// Calls `body` for each handle that holds a lock.
    package func visitHolders(_ body: (_ path: CellPath, _ session: UInt64, _ isShared: Bool) throws -> Void)
        throws
    {
        try CellTable.held.visit(in: reader) { key, value in
            let handle = try HandleID(tableKey: key)
            let path = CellPath(bytes: [UInt8](value))
            if let hold: LockHold = try hold(of: path, by: handle) {
                try body(path, handle.session, hold.isShared)
            }
            return true
        }
    }

    /// The paths of the first `limit` children whose names are not before `start`.
    package func children(of path: CellPath, atOrAfter start: [UInt8], limit: Int) throws -> [CellPath] {
        let prefix: [UInt8] = path.bytes + [0]
        var children: [CellPath] = []
        try CellTable.nodes.visit(atOrAfter: prefix + start, keysBeginningWith: prefix, in: reader) {
            key, _ in
            children.append(path.child(named: String(decoding: key[prefix.count...], as: UTF8.self)))
            return children.count < limit
        }
        return children
    }

    /// Whether a client without a principal passes the ACL of that name.
    package static func isOpenToAll(acl name: String) -> Bool { name.isEmpty }

    package func sessionPrincipals() throws -> [(id: UInt64, principal: String)] {
        try sessions().map { ($0.id, $0.record.principal) }
    }
}
