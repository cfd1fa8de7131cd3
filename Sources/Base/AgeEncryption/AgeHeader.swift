import TextForms

/// Why a file in the age format cannot be read.
package enum AgeFailure: Error, Equatable, CustomStringConvertible {
    case noMatchingKey
    case damaged

    package var description: String {
        self == .damaged ? "truncated or modified, so it cannot be decrypted" : "encrypted with another key"
    }
}

/// The text at the start of a file in the age format, which holds the file's key once for each recipient.
enum AgeHeader {
    static let firstLine: [UInt8] = Array("age-encryption.org/v1\n".utf8)
    static let maxBytes: Int = 64 << 10
    private static let wrapLabel: String = "age-encryption.org/v1/X25519"
    private static let wrapNonce = [UInt8](repeating: 0, count: 12)
    /// Precedes the header's authentication code, which has 43 characters and ends the last line.
    private static let lastLine: [UInt8] = Array("\n--- ".utf8)

    static func encode(fileKey: [UInt8], for recipients: [[UInt8]]) -> [UInt8] {
        var header: [UInt8] = firstLine
        for recipient in recipients {
            let ephemeral: [UInt8] = Primitives.random(32)
            guard let share: [UInt8] = Primitives.publicKey(of: ephemeral),
                let secret: [UInt8] = Primitives.sharedSecret(ephemeral, recipient)
            else { preconditionFailure("AgeKeys has accepted a public key that cannot be used") }
            let key: [UInt8] = Primitives.deriveKey(from: secret, salt: share + recipient, label: wrapLabel)
            let wrapped: [UInt8] = Primitives.seal(fileKey[...], key: key, nonce: wrapNonce)
            header += Array("-> X25519 \(base64(share))\n\(base64(wrapped))\n".utf8)
        }
        header += Array("---".utf8)
        return header + Array(" \(code(of: header, fileKey: fileKey))\n".utf8)
    }

    /// The length of the header, or nil if the bytes do not hold all of it yet.
    static func length(in bytes: [UInt8]) -> Int? {
        bytes.prefix(maxBytes).firstRange(of: lastLine).map { $0.upperBound + 44 }.flatMap {
            $0 <= bytes.count ? $0 : nil
        }
    }

    /// Stanzas for other kinds of key are passed over.
    static func fileKey(in header: [UInt8], for keys: AgeKeys) throws(AgeFailure) -> [UInt8] {
        let lines: [String] = header.split(separator: UInt8(ascii: "\n")).map {
            String(decoding: $0, as: UTF8.self)
        }
        for (line, next) in zip(lines, lines.dropFirst()) where line.hasPrefix("-> X25519 ") {
            guard let share: [UInt8] = bytes(line.dropFirst("-> X25519 ".count)),
                let wrapped: [UInt8] = bytes(next[...])
            else { throw .damaged }
            for identity in keys.identities {
                guard let secret: [UInt8] = Primitives.sharedSecret(identity.secret, share) else {
                    throw .damaged
                }
                let key: [UInt8] = Primitives.deriveKey(
                    from: secret, salt: share + identity.publicKey, label: wrapLabel)
                guard let fileKey: [UInt8] = Primitives.open(wrapped[...], key: key, nonce: wrapNonce) else {
                    continue
                }
                guard
                    header.suffix(44).elementsEqual(
                        "\(code(of: header.dropLast(45), fileKey: fileKey))\n".utf8)
                else {
                    throw .damaged
                }
                return fileKey
            }
        }
        throw .noMatchingKey
    }

    private static func code(of header: [UInt8], fileKey: [UInt8]) -> String {
        base64(
            Primitives.hmac(of: header, key: Primitives.deriveKey(from: fileKey, salt: [], label: "header")))
    }

    /// The format uses base64 without padding, and all of its values here have 32 bytes.
    private static func base64(_ bytes: [UInt8]) -> String {
        String(decoding: Base64.encode(bytes).dropLast(), as: UTF8.self)
    }

    private static func bytes(_ text: Substring) -> [UInt8]? {
        (try? Base64.decode(text + "=")).flatMap { $0.count == 32 ? $0 : nil }
    }
}
