/// A table of one family's own: an ordered map from byte string to byte string, as `StoreTable` has them. It takes no
/// room before it is written to, so that a family needs nothing of the store but its id.
///
/// The entries of all such tables stand in `StoreTable.family`, behind the space's id and the table's number (1 byte
/// each).
public struct FamilyTable: Sendable {
    private static var prefixBytes: Int { 2 }

    // An array would be reference-counted by all threads, for every row.
    private let space: UInt8
    private let number: UInt8
    private var prefix: [UInt8] { [space, number] }

    public init(_ number: UInt8, of space: SpaceID) { (self.space, self.number) = (space.rawValue, number) }

    /// Calls `body` with the key as `StoreTable.family` has it, with the end behind it. It is made on the stack, as every
    /// command asks for several rows.
    @inline(__always)
    private func withKey<R>(
        _ key: some Collection<UInt8>, _ end: [UInt8] = [], _ body: (UnsafeRawBufferPointer) throws -> R
    ) rethrows -> R {
        let count = Self.prefixBytes + key.count + end.count
        return try withUnsafeTemporaryAllocation(byteCount: count, alignment: 1) { bytes in
            (bytes[0], bytes[1]) = (space, number)
            UnsafeMutableRawBufferPointer(rebasing: bytes[Self.prefixBytes...]).copyBytes(from: key)
            UnsafeMutableRawBufferPointer(rebasing: bytes[(count - end.count)...]).copyBytes(from: end)
            return try body(UnsafeRawBufferPointer(bytes))
        }
    }

    /// Whether a key of `StoreTable.family` is of this table.
    func has(_ key: UnsafeRawBufferPointer) -> Bool {
        key.count >= Self.prefixBytes && key[0] == space && key[1] == number
    }

    /// Whether any table of the family has an entry.
    static func holdsAny(of space: SpaceID, in reader: any OrderedReader) throws -> Bool {
        let cursor = try reader.cursor(in: .family)
        return try cursor.seek(atOrAfter: [space.rawValue]) && cursor.key[0] == space.rawValue
    }

    public func value(of key: [UInt8], in reader: any OrderedReader) throws -> [UInt8]? {
        try withValue(of: key, in: reader) { [UInt8]($0) }
    }

    /// Calls `body` with the value of the key, which it may not keep; nil when there is none.
    public func withValue<R>(
        of key: [UInt8], in reader: any OrderedReader, _ body: (UnsafeRawBufferPointer) throws -> R
    ) throws -> R? {
        try withKey(key) { try reader.value(of: $0, in: .family) }.map(body)
    }

    /// The result points into the store, and is valid as long as that of `OrderedReader.value(of:in:)`.
    func borrowedValue(of key: UnsafeRawBufferPointer, in reader: any OrderedReader) throws
        -> UnsafeRawBufferPointer?
    {
        try withKey(key) { try reader.value(of: $0, in: .family) }
    }

    func put(_ value: [UInt8], forBytes key: UnsafeRawBufferPointer, in transaction: any OrderedTransaction)
        throws
    {
        try value.withUnsafeBytes { value in
            try withKey(key) { try transaction.put(value, for: $0, in: .family) }
        }
    }

    public func put(_ value: [UInt8], for key: [UInt8], in transaction: any OrderedTransaction) throws {
        try value.withUnsafeBytes { try put($0, for: key, in: transaction) }
    }

    /// The value may not point into the store.
    public func put(
        _ value: UnsafeRawBufferPointer, for key: [UInt8], in transaction: any OrderedTransaction
    ) throws {
        try withKey(key) { try transaction.put(value, for: $0, in: .family) }
    }

    /// Whether there was such a key.
    @discardableResult
    public func remove(_ key: [UInt8], in transaction: any OrderedTransaction) throws -> Bool {
        try withKey(key) { try transaction.remove($0, in: .family) }
    }

    /// Removes the entries whose keys begin with `common`; see `OrderedTransaction.removeRows`.
    func removeAll(
        beginningWith common: [UInt8] = [], from start: [UInt8]? = nil,
        in transaction: any OrderedTransaction,
        while shouldRemove: (_ key: UnsafeRawBufferPointer, _ value: UnsafeRawBufferPointer) throws -> Bool =
            {
                _, _ in true
            }
    ) throws {
        let skipped: Int = Self.prefixBytes
        try transaction.removeRows(
            beginningWith: prefix + common, from: prefix + (start ?? common), in: .family
        ) { key, value in
            try shouldRemove(UnsafeRawBufferPointer(rebasing: key[skipped...]), value)
        }
    }

    /// Calls `body` with the last entry whose key is not after `key`; nil when there is none. It must not write.
    public func withLast<R>(
        notAfter key: [UInt8], in reader: any OrderedReader,
        _ body: (_ key: UnsafeRawBufferPointer, _ value: UnsafeRawBufferPointer) throws -> R
    ) throws -> R? {
        let cursor = try reader.sharedCursor(in: .family)
        // The least key after it.
        guard try withKey(key, [0], { try cursor.seek(before: $0) }),
            has(cursor.key)
        else { return nil }
        return try body(UnsafeRawBufferPointer(rebasing: cursor.key[Self.prefixBytes...]), cursor.value)
    }

    /// Calls `body` with the entries whose keys begin with `start`, in order, until it returns false. It must not
    /// write.
    public func visit(
        from start: [UInt8] = [], in reader: any OrderedReader,
        _ body: (_ key: UnsafeRawBufferPointer, _ value: UnsafeRawBufferPointer) throws -> Bool
    ) throws {
        try visit(atOrAfter: start, keysBeginningWith: start, in: reader, body)
    }

    /// Calls `body` with the entries whose keys are not before `start`, in order, until it returns false. It must not
    /// write.
    public func visit(
        atOrAfter start: [UInt8], in reader: any OrderedReader,
        _ body: (_ key: UnsafeRawBufferPointer, _ value: UnsafeRawBufferPointer) throws -> Bool
    ) throws {
        try visit(atOrAfter: start, keysBeginningWith: [], in: reader, body)
    }

    /// Walks the keys of a range, in order. Nobody may write meanwhile.
    func keys(
        in range: KeyRange, of reader: any OrderedReader, within allowance: WorkAllowance?
    ) throws -> KeyWalk {
        KeyWalk(
            prefix: prefix, start: range.key, end: range.end ?? range.key + [0],
            cursor: try reader.cursor(in: .family), allowance: allowance)
    }

    struct KeyWalk {
        let prefix: [UInt8]
        let start: [UInt8]
        /// Empty: none.
        let end: [UInt8]
        let cursor: any OrderedCursor
        let allowance: WorkAllowance?
        private var hasBegun = false

        fileprivate init(
            prefix: [UInt8], start: [UInt8], end: [UInt8], cursor: any OrderedCursor,
            allowance: WorkAllowance?
        ) {
            self.prefix = prefix
            self.start = start
            self.end = end
            self.cursor = cursor
            self.allowance = allowance
            if end.isEmpty { cursor.confine(toPrefix: prefix) } else { cursor.confine(before: prefix + end) }
        }

        mutating func advance() throws -> Bool {
            let stands = try hasBegun ? cursor.next() : cursor.seek(atOrAfter: prefix + start)
            hasBegun = true
            try allowance?.spend()
            guard stands, prefix.withUnsafeBytes({ cursor.key.starts(withBytes: $0) }) else { return false }
            return end.isEmpty
                || end.withUnsafeBytes {
                    compareBytes(UnsafeRawBufferPointer(rebasing: cursor.key[prefix.count...]), $0) < 0
                }
        }

        var key: [UInt8] { [UInt8](cursor.key[prefix.count...]) }
    }

    func visit(
        atOrAfter start: [UInt8], keysBeginningWith common: [UInt8], in reader: any OrderedReader,
        _ body: (_ key: UnsafeRawBufferPointer, _ value: UnsafeRawBufferPointer) throws -> Bool
    ) throws {
        let cursor = try reader.cursor(in: .family)
        let common = prefix + common
        cursor.confine(toPrefix: common)
        var stands = try cursor.seek(atOrAfter: prefix + start)
        while stands {
            let key: UnsafeRawBufferPointer = cursor.key
            guard common.withUnsafeBytes({ key.starts(withBytes: $0) }),
                try body(UnsafeRawBufferPointer(rebasing: key[Self.prefixBytes...]), cursor.value)
            else { return }
            stands = try cursor.next()
        }
    }
}
