import Coordination

/// Shows a flat key space as a tree, by the slashes in its keys.
protocol FlatKeyBrowser: KeyBrowser {
    func visitKeys(atOrAfter start: [UInt8], _ body: ([UInt8]) throws -> Bool) throws
}

extension FlatKeyBrowser {
    func visitChildren(of directory: [UInt8], after: [UInt8], _ body: (ListedKey) throws -> Bool) throws {
        func successor(_ listed: [UInt8]) -> [UInt8] {
            listed.count > directory.count && listed.last == DataAPI.slash
                ? listed.dropLast() + [DataAPI.slash + 1] : listed + [0]
        }
        var start: [UInt8]? = after.starts(with: directory) && !after.isEmpty ? successor(after) : directory
        while let from: [UInt8] = start.take() {
            try visitKeys(atOrAfter: from) { (key: [UInt8]) in
                guard key.starts(with: directory) else { return false }
                guard try mayKnow(key) else { return true }
                guard let end: Int = key[directory.count...].firstIndex(of: DataAPI.slash) else {
                    return try body(
                        ListedKey(key: key, hasChildren: false, bytes: try entry(key)?.value.count))
                }
                let prefix: [UInt8] = Array(key[...end])
                if try body(ListedKey(key: prefix, hasChildren: true)) { start = successor(prefix) }
                return false
            }
        }
    }

    func visitDescendants(of directory: [UInt8], _ body: ([UInt8]) throws -> Bool) throws {
        try visitKeys(atOrAfter: directory) { try $0.starts(with: directory) && (!mayKnow($0) || body($0)) }
    }
}

struct EtcdBrowser: FlatKeyBrowser {
    let reader: KeyValueReader
    let viewer: Viewer

    func visitKeys(atOrAfter start: [UInt8], _ body: ([UInt8]) throws -> Bool) throws {
        try reader.visitKeys(atOrAfter: start, body)
    }

    func mayKnow(_ key: [UInt8]) -> Bool { viewer.mayRead(KeyRange(key: key)) }

    func entry(_ key: [UInt8]) throws -> KeyEntry? {
        guard mayKnow(key) else { throw AdminFailure.denied("your roles do not allow reading this key") }
        guard let pair: KeyValue = try reader.current(key) else { return nil }
        var entry = KeyEntry(value: pair.value, version: pair.modRevision, hasOwner: pair.lease != 0)
        entry.details = [("Created at revision", "\(pair.createRevision)"), ("Version", "\(pair.version)")]
        if pair.lease != 0 { entry.details.append(("Lease", String(pair.lease, radix: 16))) }
        return entry
    }

    func value(replacedBy change: JournalEntry) throws -> PastValue {
        guard change.revision > (try reader.compactRevision()) else { return .unavailable }
        return try reader.previous(of: [UInt8](change.key), before: change.revision).map { .value($0.value) }
            ?? .absent
    }
}

struct ConsulBrowser: FlatKeyBrowser {
    let reader: CatalogReader
    let viewer: Viewer

    func visitKeys(atOrAfter start: [UInt8], _ body: ([UInt8]) throws -> Bool) throws {
        try reader.visitKeys(atOrAfter: start, body)
    }

    func mayKnow(_ key: [UInt8]) -> Bool { viewer.consulAllows { $0.mayList(key: key) } }

    func entry(_ key: [UInt8]) throws -> KeyEntry? {
        guard viewer.consulAllows({ $0.mayRead(key: key) }) else {
            throw AdminFailure.denied("your token does not allow reading this key")
        }
        guard let record: CatalogKey = try reader.key(key) else { return nil }
        var entry = KeyEntry(
            value: record.value, version: record.modified, flags: record.flags,
            hasOwner: record.session != nil)
        entry.details = [("Created at revision", "\(record.created)"), ("Flags", "\(record.flags)")]
        if let session: UniqueID = record.session {
            entry.details.append(("Locked by session", "\(session)"))
        }
        return entry
    }

    func value(replacedBy change: JournalEntry) throws -> PastValue {
        try change.isCreation ? .absent : change.previousConsulKey().map { .value($0.value) } ?? .unavailable
    }
}
