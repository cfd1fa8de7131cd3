/// The keys of what has a name of its own: in small letters, as clients may write it in any, and with an end that no name has,
/// so that several stand behind each other and none is taken for the beginning of another.
package enum CatalogNames {
    /// A zero byte, with which clients may write a name as well, would be such an end.
    static func key(_ names: String...) -> [UInt8] {
        names.flatMap { StableUnicode.lowercasedBytes(of: $0).map { max($0, 1) } + [0] }
    }

    /// Whether two are names of the same thing.
    package static func areSame(_ left: String, _ right: String) -> Bool { key(left) == key(right) }

    /// The last part of a key of several.
    static func last(of key: UnsafeRawBufferPointer) -> [UInt8] {
        let start = key.dropLast().lastIndex(of: 0).map { $0 + 1 } ?? 0
        return [UInt8](key[start...])
    }
}
