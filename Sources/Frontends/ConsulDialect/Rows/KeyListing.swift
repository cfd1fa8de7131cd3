import Coordination

/// Finds the names that `?keys` lists. With a separator, all keys of a folder give one name, and the listing seeks past
/// a large folder instead of reading it.
struct KeyListing {
    /// A folder with more readable keys than this is large.
    private static let largeFolderKeys: Int = 256
    /// Once one folder is large, the listing reads this many keys of each further one before it seeks.
    private static let keysBeforeSeek: Int = 4

    private let prefix: [UInt8]
    private let separator: [UInt8]
    private let readsEveryKey: Bool
    /// The highest `ModifyIndex` among the keys that were read, including those that the client may not see.
    private(set) var latest: Int64 = 0
    private(set) var hasLargeFolder: Bool = false

    init(prefix: [UInt8], separator: [UInt8], readsEveryKey: Bool) {
        (self.prefix, self.separator, self.readsEveryKey) = (prefix, separator, readsEveryKey)
    }

    /// Calls `body` once with each name, in order. The bytes are valid during that call.
    mutating func visitNames(in reader: SeenCatalog, _ body: (UnsafeRawBufferPointer) throws -> Void) throws {
        var start: [UInt8]? = prefix
        while let from: [UInt8] = start.take() {
            var last: [UInt8] = []
            var keysOfLast: Int = 0
            try reader.all.visitRows(of: .keys, from: prefix, atOrAfter: from) { key, stored in
                latest = max(latest, try KeyRow(stored).modified)
                guard reader.rights.allowsReading(.key, key) else { return true }
                let name: UnsafeRawBufferPointer = self.name(of: key)
                guard keysOfLast > 0, last.withUnsafeBytes(name.equals) else {
                    if !separator.isEmpty { (last, keysOfLast) = ([UInt8](name), 1) }
                    try body(name)
                    return true
                }
                keysOfLast += 1
                guard keysOfLast > (hasLargeFolder ? Self.keysBeforeSeek : Self.largeFolderKeys) else {
                    return true
                }
                hasLargeFolder = true
                guard !readsEveryKey else { return true }
                // The name ends with the separator, which is UTF-8 and therefore has no byte 0xFF.
                last[last.count - 1] += 1
                start = last
                return false
            }
        }
    }

    /// The key up to and including the first separator behind the prefix.
    private func name(of key: UnsafeRawBufferPointer) -> UnsafeRawBufferPointer {
        guard !separator.isEmpty, key.count >= prefix.count + separator.count else { return key }
        for place: Int in prefix.count...(key.count - separator.count)
        where key[place] == separator[0] && key[place..<place + separator.count].elementsEqual(separator) {
            return UnsafeRawBufferPointer(rebasing: key[..<(place + separator.count)])
        }
        return key
    }
}
