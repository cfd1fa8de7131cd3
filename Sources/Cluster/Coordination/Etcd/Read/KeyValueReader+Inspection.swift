// Scans for the admin API. They take time in proportion to the data, so they must not run on an event loop.
extension KeyValueReader {
    /// Calls `body` for each stored revision of each key that starts with `prefix`, with the size of its record.
    /// `isCurrent` is false for an overwritten value and for a deletion.
    package func visitRevisions(
        prefix: [UInt8], _ body: (_ key: [UInt8], _ bytes: Int, _ isCurrent: Bool) throws -> Void
    ) throws {
        let start: [UInt8] = IndexKey.prefix(of: prefix).dropLast(2)
        let cursor: any OrderedCursor = try reader.cursor(in: .index)
        var previous: [UInt8]?
        var hasRow: Bool = try start.isEmpty ? cursor.seekToFirst() : cursor.seek(atOrAfter: start)
        while hasRow, cursor.key.starts(with: start) {
            let key: [UInt8] = IndexKey.userKey(ofPrefix: IndexKey.prefix(of: cursor.key))
            let version = try Version(indexKey: cursor.key, value: cursor.value)
            let bytes: Int? = try version.position.withHistoryKey {
                try reader.value(of: $0, in: .history)?.count
            }
            // The revisions of a key are stored newest first.
            try body(key, bytes ?? 0, key != previous && !version.isTombstone)
            previous = key
            hasRow = try cursor.next()
        }
    }

    /// Calls `body` for each key that is attached to a lease.
    package func visitLeasedKeys(_ body: (_ key: [UInt8], _ lease: Int64) throws -> Void) throws {
        let cursor: any OrderedCursor = try reader.cursor(in: .attachment)
        var hasRow: Bool = try cursor.seekToFirst()
        while hasRow {
            guard cursor.key.count >= 8 else { throw StoreError(.damaged, "a leased key has no lease ID") }
            try body([UInt8](cursor.key[8...]), cursor.key.bigEndian(Int64.self, at: 0))
            hasRow = try cursor.next()
        }
    }

    /// Nil if the key does not exist.
    package func createRevision(of key: [UInt8]) throws -> Int64? {
        try version(of: key, at: .max).flatMap { $0.isTombstone ? nil : $0.createRevision }
    }

    /// Calls `body` for each existing key that is not before `start`, in order, until it returns false.
    package func visitKeys(atOrAfter start: [UInt8], _ body: (_ key: [UInt8]) throws -> Bool) throws {
        let cursor: any OrderedCursor = try reader.cursor(in: .index)
        var previous: [UInt8]?
        var hasRow: Bool = try cursor.seek(atOrAfter: IndexKey.prefix(of: start))
        while hasRow {
            let key: [UInt8] = IndexKey.userKey(ofPrefix: IndexKey.prefix(of: cursor.key))
            guard key != previous else {
                // Skips the older revisions of the key.
                hasRow = try cursor.seek(atOrAfter: IndexKey.prefix(of: key + [0]))
                continue
            }
            if try !Version(indexKey: cursor.key, value: cursor.value).isTombstone, try !body(key) { return }
            previous = key
            hasRow = try cursor.next()
        }
    }

    /// Nil if the key does not exist.
    package func current(_ key: [UInt8]) throws -> KeyValue? { try previous(of: key, before: .max) }
}
