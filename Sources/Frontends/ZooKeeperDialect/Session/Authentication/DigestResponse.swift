/// What a client says to the challenge of DIGEST-MD5: names and values, separated by commas, some in quotation marks.
struct DigestResponse {
    /// Whom the client says to be, and how it has written that down for the digest.
    struct Claim {
        let user: String
        let encode: (String) -> [UInt8]
    }

    let nonce: [UInt8]
    let realm: [UInt8]
    /// The client's own nonce, and how often it has used the server's.
    let clientNonce: [UInt8]
    let count: [UInt8]
    /// How what follows is protected: not at all, which is `auth`.
    let protection: [UInt8]
    /// Service and host.
    let address: [UInt8]
    let digest: [UInt8]
    /// As whom the client wants to act. It goes into the digest, and gives nobody another's rights.
    private let authorization: [UInt8]?
    private let name: [UInt8]
    private let isUnicode: Bool

    /// Nil where something is missing, or stands there twice.
    init?(_ token: [UInt8]) {
        guard let values = Self.values(in: token), let name = values["username"],
            let nonce = values["nonce"], let clientNonce = values["cnonce"], let count = values["nc"],
            let address = values["digest-uri"], let digest = values["response"]
        else { return nil }
        (self.name, self.nonce, self.clientNonce, self.count) = (name, nonce, clientNonce, count)
        (self.address, self.digest) = (address, digest)
        realm = values["realm"] ?? []
        protection = values["qop"] ?? Array("auth".utf8)
        authorization = values["authzid"]
        isUnicode = values["charset"] == Array("utf-8".utf8)
    }

    // MARK: Digests

    /// Names and passwords have one byte a character in the digest where that is possible, and are UTF-8 where it is not. A
    /// client that does not say that it writes UTF-8 writes one byte a character; pure-sasl writes UTF-8 all the same.
    var claims: [Claim] {
        let text = String(decoding: name, as: UTF8.self)
        let asUnicode = Claim(user: text) { Array($0.utf8) }
        let asBytes = Claim(user: isUnicode ? text : Self.text(name)) { Self.bytes($0) ?? Array($0.utf8) }
        return isUnicode ? [asBytes] : [asBytes, asUnicode]
    }

    /// 32 hexadecimal digits (RFC 2831, section 2.1.2.1). With an empty prefix it is the server's.
    func proof(_ claim: Claim, _ password: String, prefix: String) -> [UInt8] {
        let colon = [UInt8(ascii: ":")]
        let secret = MD5.hash(claim.encode(claim.user) + colon + realm + colon + claim.encode(password))
        let key = secret + colon + nonce + colon + clientNonce + (authorization.map { colon + $0 } ?? [])
        let purpose = Array("\(prefix):".utf8) + address
        return MD5.digits(
            [MD5.digits(key), nonce, count, clientNonce, protection, MD5.digits(purpose)].joined(
                separator: colon))
    }

    private static func text(_ bytes: [UInt8]) -> String {
        var text = String.UnicodeScalarView()
        for byte in bytes { text.append(Unicode.Scalar(byte)) }
        return String(text)
    }

    private static func bytes(_ text: String) -> [UInt8]? {
        var bytes: [UInt8] = []
        for character in text.unicodeScalars {
            guard let byte = UInt8(exactly: character.value) else { return nil }
            bytes.append(byte)
        }
        return bytes
    }

    // MARK: Names and values

    static func values(in token: [UInt8]) -> [String: [UInt8]]? {
        var (values, rest) = ([String: [UInt8]](), token[...])
        func skipBlanks() {
            while let byte = rest.first, [9, 10, 13, 32].contains(byte) { rest.removeFirst() }
        }
        while true {
            skipBlanks()
            // Empty places between commas mean nothing.
            if rest.first == UInt8(ascii: ",") {
                rest.removeFirst()
                continue
            }
            guard !rest.isEmpty else { return values }
            guard let equals = rest.firstIndex(of: UInt8(ascii: "=")) else { return nil }
            let name = String(decoding: rest[..<equals], as: UTF8.self)
            rest = rest[(equals + 1)...]
            skipBlanks()
            guard let value = value(from: &rest), values.updateValue(value, forKey: name) == nil else {
                return nil
            }
            skipBlanks()
            guard rest.isEmpty || rest.first == UInt8(ascii: ",") else { return nil }
        }
    }

    /// In quotation marks a backslash stands before a character that means nothing but itself.
    private static func value(from rest: inout ArraySlice<UInt8>) -> [UInt8]? {
        guard rest.first == UInt8(ascii: "\"") else {
            let value = rest.prefix { $0 != UInt8(ascii: ",") && $0 > 32 }
            rest = rest[value.endIndex...]
            return Array(value)
        }
        rest.removeFirst()
        var value: [UInt8] = []
        while let byte = rest.popFirst() {
            if byte == UInt8(ascii: "\"") { return value }
            guard byte == UInt8(ascii: "\\") else {
                value.append(byte)
                continue
            }
            guard let escaped = rest.popFirst() else { return nil }
            value.append(escaped)
        }
        return nil
    }
}
