/// Keys as they would be after some operations, of which nothing is written yet.
struct KeyDraft {
    struct Entry {
        let key: [UInt8]
        /// The stored record without its value, so that a deletion holds no value in memory.
        let before: CatalogKey?
        var after: CatalogKey?
        /// The highest that it has had, also while it was gone amid the operations.
        var lockIndex: UInt64
        /// Whether somebody has got it amid the operations.
        var wasAcquired = false
    }

    private let reader: any OrderedReader
    /// What the operations have touched, by key.
    private(set) var entries: [Entry] = []

    /// The size of all values that were set in this draft.
    private(set) var valueBytes: Int = 0

    init(_ reader: any OrderedReader) { self.reader = reader }

    /// Whether a command that changes many keys and cannot fail should commit this draft and start another.
    var isLarge: Bool { valueBytes >= 1 << 20 || entries.count >= 1024 }

    subscript(key: [UInt8]) -> CatalogKey? {
        get throws {
            let (place, isThere) = find(key)
            return isThere ? entries[place].after : try stored(key)
        }
    }

    mutating func set(_ key: [UInt8], _ record: CatalogKey?) throws {
        let (place, isThere) = find(key)
        if !isThere {
            let before = try stored(key, withValue: false)
            entries.insert(Entry(key: key, before: before, lockIndex: before?.lockIndex ?? 0), at: place)
        }
        entries[place].after = record
        guard let record else { return }
        valueBytes += record.value.count
        if record.session != nil, record.lockIndex > entries[place].lockIndex {
            entries[place].wasAcquired = true
        }
        entries[place].lockIndex = max(entries[place].lockIndex, record.lockIndex)
    }

    /// The highest of a key that the operations have touched.
    func lockIndex(of key: [UInt8]) -> UInt64? {
        let (place, isThere) = find(key)
        return isThere ? entries[place].lockIndex : nil
    }

    /// Deletes every key that begins with the prefix, without reading any value.
    mutating func removeTree(_ prefix: [UInt8], within allowance: WorkAllowance?) throws {
        let start = find(prefix).place
        var end = start
        while end < entries.count, entries[end].key.starts(with: prefix) {
            entries[end].after = nil
            end += 1
        }
        // One merge replaces an insertion per key, each of which would move all later entries.
        var merged: [Entry] = []
        var next = start
        try CatalogTable.keys.visit(from: prefix, in: reader) { key, value in
            try allowance?.spend()
            while next < end, entries[next].key.withUnsafeBytes({ compareBytes($0, key) <= 0 }) {
                merged.append(entries[next])
                next += 1
            }
            if merged.last?.key.withUnsafeBytes({ compareBytes($0, key) == 0 }) != true {
                let before = try CatalogKey(tableValue: value, withValue: false)
                merged.append(Entry(key: [UInt8](key), before: before, lockIndex: before.lockIndex))
            }
            return true
        }
        entries.replaceSubrange(start..<next, with: merged)
    }

    /// Calls `body` with each key that begins with the prefix, in order, until it returns false.
    func visitTree(
        _ prefix: [UInt8], within allowance: WorkAllowance?, _ body: ([UInt8], CatalogKey) -> Bool
    ) throws {
        var next = find(prefix).place
        var continues = true
        func visitNextEntry() {
            if continues, let record = entries[next].after { continues = body(entries[next].key, record) }
            next += 1
        }
        try CatalogTable.keys.visit(from: prefix, in: reader) { key, value in
            try allowance?.spend()
            try allowance?.spend(bytes: value.count)
            while next < entries.count, entries[next].key.withUnsafeBytes({ compareBytes($0, key) < 0 }) {
                visitNextEntry()
            }
            if next < entries.count, entries[next].key.withUnsafeBytes({ compareBytes($0, key) == 0 }) {
                visitNextEntry()
            } else if continues {
                continues = body([UInt8](key), try CatalogKey(tableValue: value))
            }
            return continues
        }
        while continues, next < entries.count, entries[next].key.starts(with: prefix) { visitNextEntry() }
    }

    /// Whether writing the entry would leave the stored record as it is.
    func isUnchanged(_ entry: Entry) throws -> Bool {
        guard let after = entry.after, after.modified == entry.before?.modified else { return false }
        return try stored(entry.key) == after
    }

    private func stored(_ key: [UInt8], withValue: Bool = true) throws -> CatalogKey? {
        try CatalogTable.keys.withValue(of: key, in: reader) {
            try CatalogKey(tableValue: $0, withValue: withValue)
        }
    }

    /// Where the key stands, or would.
    private func find(_ key: [UInt8]) -> (place: Int, isThere: Bool) {
        var (low, high) = (0, entries.count)
        while low < high {
            let middle = (low + high) / 2
            let order = entries[middle].key.withUnsafeBytes { left in
                key.withUnsafeBytes { compareBytes(left, $0) }
            }
            if order == 0 { return (middle, true) }
            if order < 0 { low = middle + 1 } else { high = middle }
        }
        return (low, false)
    }
}
