import CCrypto
import NIOCore

/// The contents of a JKS file, in DER.
///
/// The file is a list of keys and trusted certificates, followed by a SHA-1 hash that covers the password.
struct JavaKeyStore {
    static let magic: [UInt8] = [0xfe, 0xed, 0xfe, 0xed]
    private static let hashBytes: Int = 20
    private static let damaged = TLSFailure(description: "the JKS file is truncated or damaged")

    /// The chain of `key`, and then the trusted certificates.
    private(set) var certificates: [[UInt8]] = []
    /// The trusted-certificate entries, without the chains of the keys.
    private(set) var trusted: [[UInt8]] = []
    /// The first private key, in PKCS #8.
    private(set) var key: [UInt8]?

    /// As in Java, a store without keys can be read without its password.
    init(_ bytes: [UInt8], password: String) throws(TLSFailure) {
        let content: [UInt8] = bytes.dropLast(Self.hashBytes)
        let encryptedKey: [UInt8]? = try readEntries(content)
        guard !password.isEmpty || encryptedKey != nil else { return }
        let secret: [UInt8] = password.utf16.flatMap { [UInt8($0 >> 8), UInt8($0 & 0xff)] }
        guard Self.hash(secret + "Mighty Aphrodite".utf8 + content) == bytes.suffix(Self.hashBytes) else {
            throw TLSFailure(
                description: password.isEmpty
                    ? "the JKS file needs a password" : "the password is wrong, or the JKS file was altered")
        }
        if let encryptedKey { key = try Self.decrypt(encryptedKey, secret: secret) }
    }

    /// Returns the first key, still encrypted.
    private mutating func readEntries(_ content: [UInt8]) throws(TLSFailure) -> [UInt8]? {
        var input = ByteBuffer(bytes: content.dropFirst(Self.magic.count))
        func number<Number: FixedWidthInteger>(_ type: Number.Type) throws(TLSFailure) -> Int {
            guard let value: Number = input.readInteger() else { throw Self.damaged }
            return Int(clamping: value)
        }
        func field(_ length: (some FixedWidthInteger).Type) throws(TLSFailure) -> [UInt8] {
            let count: Int = try number(length)
            guard let bytes: [UInt8] = input.readBytes(length: count) else { throw Self.damaged }
            return bytes
        }
        let version: Int = try number(UInt32.self)
        guard version == 1 || version == 2 else { throw Self.damaged }
        var firstKey: [UInt8]?
        for _ in 0..<(try number(UInt32.self)) {
            let tag: Int = try number(UInt32.self)
            guard tag == 1 || tag == 2 else { throw Self.damaged }
            // The alias and the creation time.
            _ = try (field(UInt16.self), number(UInt64.self))
            let key: [UInt8]? = tag == 1 ? try field(UInt32.self) : nil
            var chain: [[UInt8]] = []
            for _ in 0..<(key == nil ? 1 : try number(UInt32.self)) {
                // The certificate's type, which is always X.509.
                if version == 2 { _ = try field(UInt16.self) }
                chain.append(try field(UInt32.self))
            }
            if key == nil {
                trusted += chain
            } else if firstKey == nil {
                (firstKey, certificates) = (key, chain)
            }
        }
        certificates += trusted.filter { !certificates.contains($0) }
        return firstKey
    }

    /// An EncryptedPrivateKeyInfo holds a salt, the key XORed with a chain of hashes, and a checksum.
    private static func decrypt(_ encoded: [UInt8], secret: [UInt8]) throws(TLSFailure) -> [UInt8] {
        defer { ERR_clear_error() }
        let info: OpaquePointer? = encoded.withUnsafeBufferPointer {
            var start: UnsafePointer<UInt8>? = $0.baseAddress
            return d2i_X509_SIG(nil, &start, $0.count)
        }
        guard let info else { throw damaged }
        defer { X509_SIG_free(info) }
        var string: UnsafePointer<ASN1_OCTET_STRING>?
        X509_SIG_get0(info, nil, &string)
        let data: [UInt8] = Array(
            UnsafeBufferPointer(start: ASN1_STRING_get0_data(string), count: Int(ASN1_STRING_length(string))))
        var block: [UInt8] = Array(data.prefix(hashBytes))
        var key: [UInt8] = data.dropFirst(hashBytes).dropLast(hashBytes)
        for index in key.indices {
            if index.isMultiple(of: hashBytes) { block = hash(secret + block) }
            key[index] ^= block[index % hashBytes]
        }
        guard hash(secret + key) == data.suffix(hashBytes) else {
            throw TLSFailure(
                description:
                    "the private key has another password than the store; change it with keytool -keypasswd")
        }
        return key
    }

    private static func hash(_ bytes: [UInt8]) -> [UInt8] {
        var digest = [UInt8](repeating: 0, count: hashBytes)
        let isDone: Bool = EVP_Digest(bytes, bytes.count, &digest, nil, EVP_sha1(), nil) == 1
        precondition(isDone, "libcrypto has no SHA-1")
        return digest
    }
}
