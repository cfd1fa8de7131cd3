/// The name of a node within its cell: `/` or `/a/b`. Names are compared byte by byte, so no two spellings are one name.
package struct CellPath: Hashable, Comparable, Sendable, CustomStringConvertible {
    package static let mostBytes = 1024
    package static let root = CellPath(bytes: [slash])
    /// The directory of the files that access lists name.
    package static let accessLists = root.child(named: "acl")
    private static let slash = UInt8(ascii: "/")

    package let bytes: [UInt8]

    /// Of bytes that were a path before.
    package init(bytes: [UInt8]) { self.bytes = bytes }

    /// Splits `/ls/CELL/a/b`. A slash at the end is passed over.
    package static func split(_ name: String) throws(CellRefusal) -> (cell: String, path: CellPath) {
        func wrong(_ reason: String) -> CellRefusal {
            CellRefusal(.invalid, "\"\(name.prefix(200))\": \(reason)")
        }
        guard name.utf8.count <= mostBytes else { throw wrong("a name has at most \(mostBytes) bytes") }
        var parts = Array(name.utf8).split(separator: slash, omittingEmptySubsequences: false)[...]
        if parts.last?.isEmpty == true { parts.removeLast() }
        guard parts.popFirst()?.isEmpty == true, parts.popFirst()?.elementsEqual("ls".utf8) == true,
            let cell = parts.popFirst(), !cell.isEmpty
        else { throw wrong("a name begins with /ls/CELL, such as /ls/local") }
        guard parts.allSatisfy(isName) else {
            throw wrong("no part of a name is empty, . or .., or has a control character")
        }
        return (
            String(decoding: cell, as: UTF8.self), CellPath(bytes: [slash] + parts.joined(separator: [slash]))
        )
    }

    /// Whether a directory can have a child of this name.
    package static func isName(_ part: some Collection<UInt8>) -> Bool {
        !part.isEmpty && !part.elementsEqual(".".utf8) && !part.elementsEqual("..".utf8)
            && !part.contains { $0 < 0x20 || $0 == slash }
    }

    /// Nil for the root.
    package var parent: CellPath? {
        guard bytes.count > 1, let last = bytes.lastIndex(of: Self.slash) else { return nil }
        return last == 0 ? .root : CellPath(bytes: Array(bytes[..<last]))
    }

    /// The last part.
    package var name: ArraySlice<UInt8> { bytes[((bytes.lastIndex(of: Self.slash) ?? -1) + 1)...] }

    package func child(named name: String) -> CellPath {
        CellPath(bytes: (bytes.count > 1 ? bytes : []) + [Self.slash] + name.utf8)
    }

    package func name(in cell: String) -> String { "/ls/" + cell + (bytes.count > 1 ? description : "") }

    package var description: String { String(decoding: bytes, as: UTF8.self) }

    package static func < (a: CellPath, b: CellPath) -> Bool { a.bytes.lexicographicallyPrecedes(b.bytes) }
}

/// One thing that a client can cache.
package struct CacheKey: Hashable, Comparable, Sendable {
    package let path: CellPath
    /// The children of a directory with their stats; otherwise the node's stat and contents, or its absence.
    package let isListing: Bool

    package static func node(_ path: CellPath) -> CacheKey { CacheKey(path: path, isListing: false) }
    package static func listing(_ path: CellPath) -> CacheKey { CacheKey(path: path, isListing: true) }

    /// All that a change of the node outdates.
    package static func touched(by path: CellPath) -> [CacheKey] {
        [.node(path), .listing(path)] + (path.parent.map { [.listing($0)] } ?? [])
    }

    package static func < (a: CacheKey, b: CacheKey) -> Bool {
        a.path == b.path ? !a.isListing && b.isListing : a.path < b.path
    }
}

/// The state of a lock just after it was acquired: `exclusive:42:/ls/cell/a` (Burrows 2006, section 2.4).
package struct LockSequencer: Hashable, Sendable, CustomStringConvertible {
    package let isShared: Bool
    /// The revision at which the lock went from free to held.
    package let generation: Int64
    package let cell: String
    package let path: CellPath

    package init(isShared: Bool, generation: Int64, cell: String, path: CellPath) {
        (self.isShared, self.generation, self.cell, self.path) = (isShared, generation, cell, path)
    }

    package init(_ text: String) throws(CellRefusal) {
        let parts = text.utf8.split(separator: UInt8(ascii: ":"), maxSplits: 2).map {
            String(decoding: $0, as: UTF8.self)
        }
        guard parts.count == 3, ["shared", "exclusive"].contains(parts[0]), let generation = Int64(parts[1])
        else {
            throw CellRefusal(
                .invalid, "\"\(text.prefix(200))\" is no sequencer: expected MODE:GENERATION:PATH")
        }
        let (cell, path) = try CellPath.split(parts[2])
        self.init(isShared: parts[0] == "shared", generation: generation, cell: cell, path: path)
    }

    package var description: String {
        "\(isShared ? "shared" : "exclusive"):\(generation):\(path.name(in: cell))"
    }
}
