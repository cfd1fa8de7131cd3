import Automata
import Coordination

// The tree's vocabulary in ZooKeeper's records.

/// What most clients give a node is read without making it anew.
private let encodedOpenAccess = {
    var writer = JuteWriter()
    writer.accessEntries(AccessEntry.open)
    return writer.bytes
}()

extension JuteReader {
    /// A null scheme or id is an empty one: some clients send every empty text so.
    mutating func accessEntry() throws(RequestFault) -> AccessEntry {
        let permissions = Permissions(rawValue: try int())
        let scheme = try buffer() ?? []
        return AccessEntry(permissions, ClientIdentity(scheme: scheme, id: try buffer() ?? []))
    }

    /// Null is an empty list, of which the tree says that it is none.
    mutating func accessEntries() throws(RequestFault) -> [AccessEntry] {
        if skip(encodedOpenAccess) { return AccessEntry.open }
        return try vector(ofAtLeast: 12) { reader throws(RequestFault) in try reader.accessEntry() } ?? []
    }
}

extension JuteWriter {
    mutating func identity(_ identity: ClientIdentity) {
        buffer(identity.scheme)
        buffer(identity.id)
    }

    mutating func accessEntries(_ entries: [AccessEntry]) {
        vector(entries) { writer, entry in
            writer.int(entry.permissions.rawValue)
            writer.identity(entry.identity)
        }
    }

    /// Versions and counts have 32 bits here and 64 in the tree: they wrap around, as Apache's own do.
    mutating func stat(_ stat: NodeStat) {
        block(68) {
            $0.long(stat.createRevision)
            $0.long(stat.modRevision)
            $0.long(stat.createTime)
            $0.long(stat.modTime)
            $0.int(Int32(truncatingIfNeeded: stat.version))
            $0.int(Int32(truncatingIfNeeded: stat.childVersion))
            $0.int(Int32(truncatingIfNeeded: stat.accessVersion))
            $0.long(stat.owner?.rawValue ?? 0)
            $0.int(Int32(truncatingIfNeeded: stat.dataCount))
            $0.int(Int32(truncatingIfNeeded: stat.childCount))
            $0.long(stat.childRevision)
        }
    }
}
