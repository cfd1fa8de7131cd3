/// The keys of what has a name of its own: in small letters, as clients may write it in any, and with an end that no name has,
/// so that several stand behind each other and none is taken for the beginning of another.
package enum CatalogNames {
    /// A zero byte, with which clients may write a name as well, would be such an end.
    static func key(_ name: String) -> [UInt8] {
        var name: String = name
        var key: [UInt8] = []
        name.withUTF8 { appendIdentity(of: UnsafeRawBufferPointer($0), to: &key) }
        return key
    }

    static func key(_ first: String, _ second: String) -> [UInt8] { key(first) + key(second) }

    /// Appends the key of a name that is given in UTF-8.
    package static func appendIdentity(of name: UnsafeRawBufferPointer, to key: inout [UInt8]) {
        key.reserveCapacity(key.count + name.count + 1)
        if name.allSatisfy({ $0 < 0x80 }) {
            for byte: UInt8 in name { key.append(byte &- 0x41 < 26 ? byte | 0x20 : max(byte, 1)) }
        } else {
            key += StableUnicode.lowercasedBytes(of: String(decoding: name, as: UTF8.self)).map { max($0, 1) }
        }
        key.append(0)
    }

    /// Whether every name that is canonically equivalent to this one has the same key. Three scalars decompose
    /// to ASCII: the Kelvin sign, whose key is that of "K", and U+037E and U+1FEF, which become ";" and "`".
    static func hasOneKey(_ name: String) -> Bool {
        name.utf8.allSatisfy { $0 < 0x80 && $0 != UInt8(ascii: ";") && $0 != UInt8(ascii: "`") }
    }

    /// Whether two are names of the same thing.
    package static func areSame(_ left: String, _ right: String) -> Bool { key(left) == key(right) }
}
