import CCrypto

/// What DIGEST-MD5 is made of. It is no protection against who can compute much: the exchange is for clients that know no
/// better, and goes well with TLS.
enum MD5 {
    /// 16 bytes.
    static func hash(_ bytes: some Sequence<UInt8>) -> [UInt8] {
        let bytes = Array(bytes)
        var digest = [UInt8](repeating: 0, count: 16)
        let isDone = EVP_Digest(bytes, bytes.count, &digest, nil, EVP_md5(), nil)
        precondition(isDone == 1, "MD5 is not there")
        return digest
    }

    /// 32 hexadecimal digits.
    static func digits(_ bytes: some Sequence<UInt8>) -> [UInt8] {
        hash(bytes).flatMap { byte in [byte >> 4, byte & 15].map { Array("0123456789abcdef".utf8)[Int($0)] } }
    }
}
