import CCrypto

/// HMAC with SHA-256 (RFC 2104).
package enum MessageCode {
    /// 32 bytes.
    package static func make(of bytes: [UInt8], _ key: [UInt8]) -> [UInt8] {
        var code = [UInt8](repeating: 0, count: 32)
        var count: UInt32 = 0
        let made = HMAC(EVP_sha256(), key, Int32(key.count), bytes, bytes.count, &code, &count)
        precondition(made != nil && count == 32, "libcrypto has no HMAC with SHA-256")
        return code
    }

    /// Takes as long for any two codes of one length.
    package static func areEqual(_ a: [UInt8], _ b: [UInt8]) -> Bool {
        a.count == b.count && zip(a, b).reduce(0) { $0 | ($1.0 ^ $1.1) } == 0
    }
}
