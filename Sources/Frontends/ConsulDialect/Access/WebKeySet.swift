import Endpoints
import TextForms

/// The public signing keys of a JSON Web Key Set (RFC 7517). Keys of other types or uses are skipped.
struct WebKeySet: Sendable {
    private struct Key {
        let id: JSONValue?
        let algorithm: JSONValue?
        let pem: String
    }

    static let maxBytes: Int = 256 << 10
    private static let maxKeys: Int = 128

    private var keys: [Key] = []

    init() {}

    init(json: [UInt8]) throws(ConsulFault) {
        guard json.count <= Self.maxBytes,
            case .list(let entries)? = (try? JSONReader.value(in: json))?["keys"]
        else {
            throw ConsulFault("the response is not a JSON Web Key Set")
        }
        guard entries.count <= Self.maxKeys else {
            throw ConsulFault("the key set has more than \(Self.maxKeys) keys")
        }
        for entry in entries where entry["use"] == nil || entry["use"] == .text("sig") {
            guard let info: [UInt8] = Self.publicKeyInfo(entry) else { continue }
            let text = String(decoding: Base64.encode(info), as: UTF8.self)
            keys.append(
                Key(
                    id: entry["kid"], algorithm: entry["alg"],
                    pem: "-----BEGIN PUBLIC KEY-----\n\(text)\n-----END PUBLIC KEY-----\n"))
        }
    }

    /// The keys, in PEM, that match the header of a JWT.
    func candidates(for token: String) -> [String] {
        guard let bytes: [UInt8] = Base64URL.decode(token.prefix { $0 != "." }),
            let header: JSONValue = try? JSONReader.value(in: bytes)
        else { return [] }
        let (id, algorithm): (JSONValue?, JSONValue?) = (header["kid"], header["alg"])
        return keys.filter { id == nil || id == $0.id }.filter {
            $0.algorithm == nil || $0.algorithm == algorithm
        }.map(\.pem)
    }

    /// Encodes a key as a SubjectPublicKeyInfo in DER (RFC 3279, RFC 5480 and RFC 8410). OpenSSL validates it later.
    private static func publicKeyInfo(_ key: JSONValue) -> [UInt8]? {
        func field(_ name: String, maxBytes: Int) -> [UInt8]? {
            guard case .text(let text)? = key[name], text.utf8.count <= 2 * maxBytes,
                let bytes: [UInt8] = Base64URL.decode(text.prefix { $0 != "=" }),
                (1...maxBytes).contains(bytes.count)
            else { return nil }
            return bytes
        }
        func info(_ algorithm: [UInt8], parameters: [UInt8], key: [UInt8]) -> [UInt8] {
            der(.sequence, der(.sequence, der(.objectID, algorithm), parameters), der(.bitString, [0], key))
        }
        func point(onCurve curve: [UInt8]) -> [UInt8]? {
            guard let x = field("x", maxBytes: 66), let y = field("y", maxBytes: 66) else { return nil }
            return info(
                [0x2A, 0x86, 0x48, 0xCE, 0x3D, 2, 1], parameters: der(.objectID, curve), key: [4] + x + y)
        }
        switch (key["kty"], key["crv"]) {
        case (.text("RSA")?, _):
            guard let modulus = field("n", maxBytes: 1025), let exponent = field("e", maxBytes: 8) else {
                return nil
            }
            return info(
                [0x2A, 0x86, 0x48, 0x86, 0xF7, 0x0D, 1, 1, 1], parameters: der(.null),
                key: der(.sequence, integer(modulus), integer(exponent)))
        case (.text("EC")?, .text("P-256")?): return point(onCurve: [0x2A, 0x86, 0x48, 0xCE, 0x3D, 3, 1, 7])
        case (.text("EC")?, .text("P-384")?): return point(onCurve: [0x2B, 0x81, 4, 0, 0x22])
        case (.text("EC")?, .text("P-521")?): return point(onCurve: [0x2B, 0x81, 4, 0, 0x23])
        case (.text("OKP")?, .text("Ed25519")?):
            return field("x", maxBytes: 32).map { info([0x2B, 0x65, 0x70], parameters: [], key: $0) }
        default: return nil
        }
    }

    private enum Tag: UInt8 {
        case integer = 2
        case bitString = 3
        case null = 5
        case objectID = 6
        case sequence = 0x30
    }

    private static func integer(_ magnitude: [UInt8]) -> [UInt8] {
        let digits = Array(magnitude.drop { $0 == 0 })
        return der(.integer, digits.isEmpty || digits[0] >= 0x80 ? [0] : [], digits)
    }

    /// The content must be shorter than 64 KiB.
    private static func der(_ tag: Tag, _ parts: [UInt8]...) -> [UInt8] {
        let content: [UInt8] = parts.flatMap { $0 }
        let (high, low) = (UInt8(content.count >> 8), UInt8(truncatingIfNeeded: content.count))
        let length: [UInt8] = high > 0 ? [0x82, high, low] : low >= 0x80 ? [0x81, low] : [low]
        return [tag.rawValue] + length + content
    }
}
