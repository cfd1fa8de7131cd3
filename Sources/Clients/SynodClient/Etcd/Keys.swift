/// Which keys a call is about. A string literal stands for that one key.
public struct Keys: Hashable, Sendable, ExpressibleByStringInterpolation {
    let start: [UInt8]
    /// As etcd has it: empty for `start` alone, a zero byte for no end.
    let end: [UInt8]

    init(start: [UInt8], end: [UInt8]) {
        // The least key that there can be.
        self.start = start.isEmpty && !end.isEmpty ? [0] : start
        self.end = end
    }

    public init(stringLiteral key: String) { self = .one(key) }

    public static func one(_ key: some BytesConvertible) -> Keys { Keys(start: key.storedBytes, end: []) }

    public static func prefix(_ prefix: some BytesConvertible) -> Keys {
        var end = prefix.storedBytes
        while end.last == 0xFF { end.removeLast() }
        if end.isEmpty { end = [0] } else { end[end.count - 1] += 1 }
        return Keys(start: prefix.storedBytes, end: end)
    }

    /// From `start` on, in the order of bytes, up to and without `end`.
    public static func range(from start: some BytesConvertible, to end: some BytesConvertible) -> Keys {
        end.storedBytes.isEmpty || end.storedBytes == [0]
            ? Keys(start: [1], end: [1]) : Keys(start: start.storedBytes, end: end.storedBytes)
    }

    public static func from(_ start: some BytesConvertible) -> Keys {
        Keys(start: start.storedBytes, end: [0])
    }

    public static let all = Keys.from("")
}

/// A key with its value.
public struct Entry: Hashable, Sendable {
    public internal(set) var key: [UInt8] = []
    public internal(set) var value: [UInt8] = []
    /// The revision at which the key came to be.
    public internal(set) var created: Int64 = 0
    /// The revision of its last change.
    public internal(set) var modified: Int64 = 0
    /// 1 for a new key, one more for each put since.
    public internal(set) var version: Int64 = 0
    /// The key is deleted when this lease ends.
    public internal(set) var lease: Lease.ID?

    /// The key as UTF-8.
    public var name: String { String(decoding: key, as: UTF8.self) }
    /// The value as UTF-8.
    public var text: String { String(decoding: value, as: UTF8.self) }
}

/// Entries in the order of their keys, as the store had them at one revision.
public struct Page: Hashable, Sendable {
    public internal(set) var entries: [Entry] = []
    public internal(set) var revision: Int64 = 0
    /// How many keys the range has from this page's beginning on, those of later pages included.
    public internal(set) var count = 0
    public internal(set) var hasMore = false
}

/// How new the answer to a read must be.
public struct Consistency: Hashable, Sendable {
    let isLocal: Bool
    let revision: Int64

    /// It shows every write that was answered before the read began.
    public static let linearizable = Consistency(isLocal: false, revision: 0)
    /// It shows what one member has, which may be old. That member needs no quorum to answer.
    public static let serializable = Consistency(isLocal: true, revision: 0)
    /// It shows the store as it was at a revision.
    public static func at(_ revision: Int64) -> Consistency {
        Consistency(isLocal: false, revision: revision)
    }
}
