/// Names of nodes: bytes in UTF-8 that begin with a slash and have one between the names on the way down.
///
/// In the tables a node's key is its path with a zero byte in place of the last slash. So the children of a node stand
/// together, apart from what is below them, and everything below a node stands in two stretches: behind its path with a
/// zero, and behind its path with a slash.
public enum TreePath {
    static let slash = UInt8(ascii: "/")
    public static let root: [UInt8] = [slash]

    /// The path must begin with a slash and hold no zero byte.
    static func key(of path: [UInt8]) -> [UInt8] {
        var key = path
        if let last = path.lastIndex(of: slash) { key[last] = 0 }
        return key
    }

    /// Calls `body` with `key(of:)` in temporary memory, which saves an allocation.
    @inline(__always)
    static func withKey<R>(of path: [UInt8], _ body: (UnsafeRawBufferPointer) throws -> R) rethrows -> R {
        try withUnsafeTemporaryAllocation(byteCount: path.count, alignment: 1) { key in
            key.copyBytes(from: path)
            if let last: Int = path.lastIndex(of: slash) { key[last] = 0 }
            return try body(UnsafeRawBufferPointer(key))
        }
    }

    /// What the keys of its children begin with. Of the root it is the root's own key.
    static func childPrefix(of path: [UInt8]) -> [UInt8] { path == root ? [0] : path + [0] }

    /// Where the keys of all nodes below `path` stand, and no others.
    static func descendantRanges(of path: [UInt8]) -> [KeyRange] {
        guard path != root else { return [KeyRange(key: [0, 0], end: [])] }
        return [
            KeyRange(key: path + [0], end: path + [1]),
            KeyRange(key: path + [slash], end: path + [slash + 1]),
        ]
    }

    /// "/" for what stands at the top. The path must begin with a slash.
    public static func parent(of path: [UInt8]) -> [UInt8] {
        let last = path.lastIndex(of: slash) ?? 0
        return last == 0 ? root : [UInt8](path[..<last])
    }

    public static func name(of path: [UInt8]) -> ArraySlice<UInt8> {
        path[((path.lastIndex(of: slash) ?? -1) + 1)...]
    }

    /// Whether `path` is `ancestor` or lies below it.
    public static func isWithin(_ path: [UInt8], _ ancestor: [UInt8]) -> Bool {
        guard ancestor != root else { return true }
        return path.starts(with: ancestor) && (path.count == ancestor.count || path[ancestor.count] == slash)
    }

    /// Whether a parent can be told, which may be none that exists: what is asked before anything is looked up.
    static func hasParent(_ path: [UInt8]) -> Bool { path.contains(slash) && !path.contains(0) }

    /// Whether ZooKeeper would take it: no empty name, none that is "." or "..", no slash at the end, and no character
    /// from U+0000 to U+001F, U+007F to U+009F, U+D800 to U+F8FF, U+FFF0 to U+FFFF or above. (`PathUtils`.) What is no
    /// UTF-8 stands there for U+FFFD.
    public static func isValid(_ path: [UInt8]) -> Bool {
        guard path.first == slash else { return false }
        guard path.count > 1 else { return true }
        var name = 1
        for index in 1...path.count where index == path.count || path[index] == slash {
            let count = index - name
            if count == 0 || path[name] == dot && (count == 1 || count == 2 && path[name + 1] == dot) {
                return false
            }
            name = index + 1
        }
        // Nearly all paths are plain.
        if path.allSatisfy({ $0 >= 0x20 && $0 < 0x7F }) { return true }
        var decoder = UTF8()
        var bytes = path.makeIterator()
        while true {
            switch decoder.decode(&bytes) {
            case .emptyInput: return true
            case .error: return false
            case .scalarValue(let scalar): if isBanned(scalar.value) { return false }
            }
        }
    }

    private static let dot = UInt8(ascii: ".")

    private static func isBanned(_ scalar: UInt32) -> Bool {
        switch scalar {
        case 0...0x1F, 0x7F...0x9F, 0xD800...0xF8FF, 0xFFF0...: true
        default: false
        }
    }
}
