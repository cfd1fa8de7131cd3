/// The X25519 keys of a key file, in the form that `age-keygen` writes (https://age-encryption.org/v1).
///
/// Files are encrypted to the first secret key and to every public key. Any secret key can decrypt, so an old one can stay
/// behind its successor until the files that need it are gone.
package struct AgeKeys: Sendable {
    package struct Invalid: Error, CustomStringConvertible {
        /// It never quotes the file.
        package let description: String
    }

    static let maxKeys: Int = 64

    private(set) var identities: [(secret: [UInt8], publicKey: [UInt8])] = []
    private(set) var recipients: [[UInt8]] = []

    /// Blank lines and comments that start with `#` are ignored.
    package init(text: String) throws(Invalid) {
        for (index, whole) in text.split(omittingEmptySubsequences: false, whereSeparator: \.isNewline)
            .enumerated()
        {
            let line: String = whole.prefix { $0 != "#" }.filter { !$0.isWhitespace }.lowercased()
            guard !line.isEmpty else { continue }
            if let secret: [UInt8] = Self.key(line, prefix: "age-secret-key-") {
                guard let publicKey: [UInt8] = Primitives.publicKey(of: secret) else {
                    throw Invalid(description: "this system's libcrypto does not offer X25519")
                }
                if identities.isEmpty { recipients.append(publicKey) }
                identities.append((secret, publicKey))
            } else if let publicKey: [UInt8] = Self.key(line, prefix: "age"),
                Primitives.sharedSecret(Primitives.random(32), publicKey) != nil
            {
                recipients.append(publicKey)
            } else {
                throw Invalid(
                    description:
                        "line \(index + 1) is not an X25519 key of age, such as AGE-SECRET-KEY-1… or age1…, or is mistyped"
                )
            }
        }
        guard !recipients.isEmpty else {
            throw Invalid(description: "it has no key; create one with age-keygen")
        }
        guard recipients.count + identities.count <= Self.maxKeys else {
            throw Invalid(description: "it has more than \(Self.maxKeys - 1) keys")
        }
    }

    package var canDecrypt: Bool { !identities.isEmpty }

    /// Decodes 32 bytes in Bech32 (BIP 173): the prefix, `1`, 52 digits of 5 bits and a checksum of 6.
    private static func key(_ text: String, prefix: String) -> [UInt8]? {
        let alphabet: [UInt8] = Array("qpzry9x8gf2tvdw0s3jn54khce6mua7l".utf8)
        let rest: [UInt8] = Array(text.utf8.dropFirst(prefix.utf8.count + 1))
        let digits: [UInt32] = rest.compactMap { alphabet.firstIndex(of: $0).map(UInt32.init) }
        guard text.hasPrefix(prefix + "1"), rest.count == 58, digits.count == 58 else { return nil }
        let letters: [UInt32] = prefix.utf8.map(UInt32.init)
        let generators: [UInt32] = [0x3B6A_57B2, 0x2650_8E6D, 0x1EA1_19FA, 0x3D42_33DD, 0x2A14_62B3]
        var checksum: UInt32 = 1
        for value in letters.map({ $0 >> 5 }) + [0] + letters.map({ $0 & 31 }) + digits {
            let top: UInt32 = checksum >> 25
            checksum = (checksum & 0x1FF_FFFF) << 5 ^ value
            for (bit, generator) in generators.enumerated() where top >> UInt32(bit) & 1 == 1 {
                checksum ^= generator
            }
        }
        guard checksum == 1 else { return nil }
        return (0..<32).map { (byte: Int) -> UInt8 in
            let first: Int = byte * 8 / 5
            let window: UInt32 = digits[first] << 10 | digits[first + 1] << 5 | digits[first + 2]
            return UInt8(truncatingIfNeeded: window >> UInt32(7 - byte * 8 % 5))
        }
    }
}
