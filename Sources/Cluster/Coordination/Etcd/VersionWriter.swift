/// Writes versions of keys.
struct VersionWriter: Sendable {
    // Buffers that outlive the commands, so that writing allocates nothing.
    private var indexKey: [UInt8] = []
    private var record: [UInt8] = []
    var counts: KeyCounts

    init(_ counts: KeyCounts) { self.counts = counts }

    /// Returns the previous key-value pair where the operation asks for it. The lease is known to exist.
    /// Throws `.keyNotFound` where `ignore…` finds nothing and `requiringPrevious` says so: before writing.
    mutating func put(
        _ put: PutOperation, requiringPrevious: Bool, in turn: inout Turn
    ) throws -> KeyValue? {
        let current = try findNewest(put.key, in: turn.transaction)
        if current == nil, requiringPrevious, put.ignoreValue || put.ignoreLease {
            throw KeyValueRefusal.keyNotFound
        }
        var previous: KeyValue?
        if let current, put.ignoreValue || (put.previousKeyValue && turn.response.isOpen) {
            previous = try turn.reader.keyValue(at: current.position)
        }
        let position = turn.nextPosition
        var written = Change(
            .put, put.key, put.ignoreValue ? previous?.value ?? [] : put.value, of: .keyValue,
            at: position.revision, created: current?.createRevision ?? position.revision,
            version: (current?.version ?? 0) + 1, lease: put.ignoreLease ? current?.lease ?? 0 : put.lease)
        written.replacedPosition.position = current?.position

        IndexKey.append(position, to: &indexKey)
        let version = Version(
            position: position, createRevision: written.created, version: written.version,
            lease: written.lease)
        try indexKey.withUnsafeBytes { key in
            try version.withIndexValue { try turn.transaction.put($0, for: key, in: .index) }
        }
        turn.journal(.put, put.key, of: .keyValue)
        try turn.record(written, in: &record)
        if current == nil {
            try KeyCounts.Stretches.onCreated(put.key, in: turn.transaction, &turn.counted[.keyValue])
        }
        let leaseBefore = current?.lease ?? 0
        if leaseBefore != written.lease {
            try moveAttachment(of: put.key, from: leaseBefore, to: written.lease, in: turn.transaction)
        }
        guard put.previousKeyValue, let previous, turn.response.admit(previous) else { return nil }
        return previous
    }

    /// How many keys were deleted, and their last pairs where the operation asks for them.
    mutating func delete(
        _ delete: DeleteOperation, in turn: inout Turn
    ) throws -> (count: Int64, previous: [KeyValue]) {
        guard delete.range.end != nil else {
            let keepsPrevious = delete.previousKeyValue && turn.response.isOpen
            guard let previous = try self.delete(delete.range.key, keepingPrevious: keepsPrevious, in: &turn)
            else { return (0, []) }
            return (1, keepsPrevious && turn.response.admit(previous) ? [previous] : [])
        }
        var keys: [[UInt8]] = []
        var walk = try VersionWalk(over: delete.range, at: .max, in: turn.transaction, within: turn.allowance)
        while try walk.next() != nil { keys.append(walk.userKey) }
        var previous: [KeyValue] = []
        for key in keys {
            let keepsPrevious = delete.previousKeyValue && turn.response.isOpen
            let pair = try self.delete(key, keepingPrevious: keepsPrevious, in: &turn)
            if keepsPrevious, let pair, turn.response.admit(pair) { previous.append(pair) }
        }
        return (Int64(keys.count), previous)
    }

    /// Deletes one key; nil when there is none. The pair is filled in only where it is to be kept.
    mutating func delete(_ key: [UInt8], keepingPrevious: Bool, in turn: inout Turn) throws -> KeyValue? {
        guard let current = try findNewest(key, in: turn.transaction) else { return nil }
        try turn.allowance?.spend(10)
        let previous =
            try keepingPrevious ? turn.reader.keyValue(at: current.position) : KeyValue(key: key)
        let position = turn.nextPosition
        IndexKey.append(position, to: &indexKey)
        try indexKey.withUnsafeBytes { key in
            try Version(tombstoneAt: position).withIndexValue {
                try turn.transaction.put($0, for: key, in: .index)
            }
        }
        turn.journal(.delete, key, of: .keyValue)
        try turn.record(Change(.delete, key, of: .keyValue), in: &record)
        try KeyCounts.Stretches.onDeleted(key, in: turn.transaction, &turn.counted[.keyValue])
        if current.lease != 0 {
            try moveAttachment(of: key, from: current.lease, to: 0, in: turn.transaction)
        }
        return previous
    }

    /// Writes an event of another server. After a compaction there, the key's earlier versions may be unknown here.
    mutating func copy(_ event: Change, in turn: inout Turn) throws {
        try turn.allowance?.spend(5)
        guard turn.skip(to: event.revision) else { return }
        let current: Version? = try findNewest(event.key, in: turn.transaction)
        let position: HistoryPosition = turn.nextPosition
        let version: Version =
            event.kind == .delete
            ? Version(tombstoneAt: position)
            : Version(
                position: position, createRevision: event.created, version: event.version, lease: event.lease)
        IndexKey.append(position, to: &indexKey)
        try indexKey.withUnsafeBytes { key in
            try version.withIndexValue { try turn.transaction.put($0, for: key, in: .index) }
        }
        turn.journal(event.kind, event.key, of: .keyValue)
        try turn.record(event, in: &record)
        if current == nil, event.kind == .put {
            try KeyCounts.Stretches.onCreated(event.key, in: turn.transaction, &turn.counted[.keyValue])
        } else if current != nil, event.kind == .delete {
            try KeyCounts.Stretches.onDeleted(event.key, in: turn.transaction, &turn.counted[.keyValue])
        }
        if current?.lease ?? 0 != event.lease {
            try moveAttachment(
                of: event.key, from: current?.lease ?? 0, to: event.lease, in: turn.transaction)
        }
    }

    /// The version of a key that lives; leaves what its versions begin with in `indexKey`.
    private mutating func findNewest(
        _ key: [UInt8], in transaction: any OrderedTransaction
    ) throws -> Version? {
        indexKey.removeAll(keepingCapacity: true)
        key.withUnsafeBytes { IndexKey.append(prefixOf: $0, to: &indexKey) }
        return try indexKey.withUnsafeBytes { prefix in
            let cursor = try transaction.sharedCursor(in: .index)
            guard try cursor.seek(atOrAfter: prefix, confinedTo: prefix) else { return nil }
            let found = cursor.key
            guard found.starts(withBytes: prefix) else { return nil }
            let version = try Version(indexKey: found, value: cursor.value)
            return version.isTombstone ? nil : version
        }
    }

    private mutating func moveAttachment(
        of key: [UInt8], from old: Int64, to new: Int64, in transaction: any OrderedTransaction
    ) throws {
        if old != 0 {
            indexKey.removeAll(keepingCapacity: true)
            AttachmentKey.append(old, key, to: &indexKey)
            try transaction.remove(indexKey, in: .attachment)
        }
        if new != 0 {
            indexKey.removeAll(keepingCapacity: true)
            AttachmentKey.append(new, key, to: &indexKey)
            try transaction.put([], for: indexKey, in: .attachment)
        }
    }
}

extension Turn {
    /// Sees what was written so far.
    var reader: KeyValueReader { KeyValueReader(transaction, revision: revision, within: allowance) }
}
