// Scans for the admin API. They take time in proportion to the data, so they must not run on an event loop.
extension CatalogReader {
    /// Calls `body` for each key that starts with `prefix`, with the size of its name and record.
    package func visitKeySizes(prefix: [UInt8], _ body: (_ key: [UInt8], _ bytes: Int) throws -> Void) throws
    {
        try CatalogTable.keys.visit(from: prefix, in: reader) { key, value in
            try body([UInt8](key), key.count + value.count)
            return true
        }
    }

    /// Calls `body` for each key that a session holds.
    package func visitHeldKeys(_ body: (_ key: [UInt8], _ session: UniqueID) throws -> Void) throws {
        try CatalogTable.held.visit(in: reader) { row, _ in
            guard row.count >= 16 else { throw StoreError(.damaged, "a held key has no session") }
            try body(
                [UInt8](row[16...]), try UniqueID(tableKey: UnsafeRawBufferPointer(rebasing: row[..<16])))
            return true
        }
    }

    /// Calls `body` for each key that is not before `start`, in order, until it returns false.
    package func visitKeys(atOrAfter start: [UInt8], _ body: (_ key: [UInt8]) throws -> Bool) throws {
        try CatalogTable.keys.visit(atOrAfter: start, in: reader) { key, _ in try body([UInt8](key)) }
    }
}
