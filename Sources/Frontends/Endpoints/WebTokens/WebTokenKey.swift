import CCrypto
import FoundationEssentials

/// Signs and judges JSON Web Tokens (RFC 7519) by one method (RFC 7518, section 3; RFC 8037 for `EdDSA`).
package final class WebTokenKey: @unchecked Sendable {
    /// Why keys cannot be used.
    package struct Failure: Error, CustomStringConvertible, Equatable {
        package let description: String
    }

    private enum Family { case secret, rsa, pss, ecdsa, eddsa }

    package static let methods = [
        "HS256", "HS384", "HS512", "RS256", "RS384", "RS512", "PS256", "PS384", "PS512", "ES256", "ES384",
        "ES512", "EdDSA",
    ]

    private let method: String
    private let family: Family
    private let secret: [UInt8]
    // Set once; libcrypto counts who uses them.
    private let publicKey: OpaquePointer?
    private let privateKey: OpaquePointer?

    /// - Parameters:
    ///   - privateKey: what the file holds: a key in PEM, or the secret itself for the methods whose names begin with `HS`. Without
    ///     it tokens are judged and not made.
    package init(method: String, publicKey: [UInt8]?, privateKey: [UInt8]?) throws(Failure) {
        guard Self.methods.contains(method) else {
            throw Failure(
                description:
                    "unknown signing method \(method); use one of \(Self.methods.joined(separator: ", "))")
        }
        self.method = method
        family =
            switch method.prefix(2) {
            case "HS": .secret
            case "RS": .rsa
            case "PS": .pss
            case "ES": .ecdsa
            default: .eddsa
            }
        secret = family == .secret ? privateKey ?? [] : []
        guard family != .secret else {
            (self.publicKey, self.privateKey) = (nil, nil)
            guard !secret.isEmpty else {
                throw Failure(description: "priv-key must name a file with the secret")
            }
            return
        }
        let own = privateKey.flatMap { Self.key(in: $0) { PEM_read_bio_PrivateKey($0, nil, nil, nil) } }
        let other = publicKey.flatMap { pem in
            Self.key(in: pem) { PEM_read_bio_PUBKEY($0, nil, nil, nil) }
                ?? Self.key(in: pem, Self.certifiedKey)
        }
        (self.privateKey, self.publicKey) = (own, other ?? own)
        if privateKey != nil, own == nil {
            throw Failure(description: "the priv-key file contains no PEM private key")
        }
        if publicKey != nil, other == nil {
            throw Failure(description: "the pub-key file contains no PEM public key or certificate")
        }
        guard let judge = other ?? own else {
            throw Failure(description: "pub-key or priv-key is required")
        }
        let wanted: Int32 =
            switch family {
            case .ecdsa: EVP_PKEY_EC
            case .eddsa: EVP_PKEY_ED25519
            default: EVP_PKEY_RSA
            }
        guard EVP_PKEY_get_base_id(judge) == wanted else {
            throw Failure(description: "the key type does not match the signing method \(method)")
        }
        if let own, let other, EVP_PKEY_eq(own, other) != 1 {
            throw Failure(description: "public and private keys don't match")
        }
    }

    deinit {
        if publicKey != privateKey { EVP_PKEY_free(publicKey) }
        EVP_PKEY_free(privateKey)
    }

    private static func key(in pem: [UInt8], _ read: (OpaquePointer) -> OpaquePointer?) -> OpaquePointer? {
        defer { ERR_clear_error() }
        guard let source = BIO_new_mem_buf(pem, Int32(pem.count)) else { return nil }
        defer { BIO_free(source) }
        return read(source)
    }

    /// That of a certificate, which the file may hold instead.
    private static func certifiedKey(_ source: OpaquePointer) -> OpaquePointer? {
        guard let certificate = PEM_read_bio_X509(source, nil, nil, nil) else { return nil }
        defer { X509_free(certificate) }
        return X509_get_pubkey(certificate)
    }

    // MARK: Tokens

    /// - Parameter claims: an object of JSON.
    package func token(claims: [UInt8]) -> String? {
        guard family == .secret || privateKey != nil else { return nil }
        let text =
            Base64URL.encode(Array(#"{"alg":"\#(method)","typ":"JWT"}"#.utf8)) + "."
            + Base64URL.encode(claims)
        return signature(of: Array(text.utf8)).map { text + "." + Base64URL.encode($0) }
    }

    /// Nil where the token is not signed by the key, is signed by another method, or has a `crit` header.
    package func claims(of token: String) -> [UInt8]? {
        struct Head: Decodable {
            var alg: String
            /// Extensions that a recipient must understand (RFC 7515, section 4.1.11). Synod supports none.
            var crit: [String]?
        }
        let parts = token.split(separator: ".", omittingEmptySubsequences: false)
        guard parts.count == 3, let head = Base64URL.decode(parts[0]), let body = Base64URL.decode(parts[1]),
            let signature = Base64URL.decode(parts[2]),
            let header = try? JSONDecoder().decode(Head.self, from: Data(head)), header.alg == method,
            header.crit == nil,
            isSigned(Array((parts[0] + "." + parts[1]).utf8), signature)
        else { return nil }
        return body
    }

    // MARK: Signatures

    private var digest: OpaquePointer? {
        switch method.suffix(3) {
        case "256": EVP_sha256()
        case "384": EVP_sha384()
        case "512": EVP_sha512()
        default: nil
        }
    }

    private func signature(of text: [UInt8]) -> [UInt8]? {
        defer { ERR_clear_error() }
        if family == .secret { return code(of: text) }
        return withContext(EVP_DigestSignInit, privateKey) { context in
            var count = 0
            guard EVP_DigestSign(context, nil, &count, text, text.count) == 1 else { return nil }
            var signature = [UInt8](repeating: 0, count: count)
            guard EVP_DigestSign(context, &signature, &count, text, text.count) == 1 else { return nil }
            signature.removeLast(signature.count - count)
            return family == .ecdsa ? plain(signature) : signature
        }
    }

    private func isSigned(_ text: [UInt8], _ signature: [UInt8]) -> Bool {
        defer { ERR_clear_error() }
        if family == .secret {
            return MessageCode.areEqual(code(of: text), signature)
        }
        guard let signature = family == .ecdsa ? encoded(signature) : signature else { return false }
        return withContext(EVP_DigestVerifyInit, publicKey) { context in
            EVP_DigestVerify(context, signature, signature.count, text, text.count) == 1 ? true : nil
        } ?? false
    }

    private typealias Begin = (
        OpaquePointer?, UnsafeMutablePointer<OpaquePointer?>?, OpaquePointer?, OpaquePointer?, OpaquePointer?
    ) -> Int32

    private func withContext<R>(_ begin: Begin, _ key: OpaquePointer?, _ body: (OpaquePointer) -> R?) -> R? {
        guard let context = EVP_MD_CTX_new() else { return nil }
        defer { EVP_MD_CTX_free(context) }
        var keyContext: OpaquePointer?
        guard begin(context, &keyContext, digest, nil, key) == 1 else { return nil }
        if family == .pss {
            // As long as the digest (RFC 7518, section 3.5).
            guard EVP_PKEY_CTX_set_rsa_padding(keyContext, RSA_PKCS1_PSS_PADDING) == 1,
                EVP_PKEY_CTX_set_rsa_pss_saltlen(keyContext, RSA_PSS_SALTLEN_DIGEST) == 1
            else { return nil }
        }
        return body(context)
    }

    private func code(of text: [UInt8]) -> [UInt8] {
        var code = [UInt8](repeating: 0, count: Int(EVP_MAX_MD_SIZE))
        var count: UInt32 = 0
        guard HMAC(digest, secret, Int32(secret.count), text, text.count, &code, &count) != nil else {
            return []
        }
        return Array(code.prefix(Int(count)))
    }

    // MARK: ECDSA: two numbers of a fixed length, where libcrypto has them in DER (RFC 7518, section 3.4)

    private var numberBytes: Int {
        switch method {
        case "ES256": 32
        case "ES384": 48
        default: 66
        }
    }

    private func plain(_ signature: [UInt8]) -> [UInt8]? {
        let parsed = signature.withUnsafeBufferPointer { buffer in
            var start = buffer.baseAddress
            return d2i_ECDSA_SIG(nil, &start, buffer.count)
        }
        guard let parsed else { return nil }
        defer { ECDSA_SIG_free(parsed) }
        var numbers = [UInt8](repeating: 0, count: 2 * numberBytes)
        let count = Int32(numberBytes)
        let isWritten = numbers.withUnsafeMutableBufferPointer { bytes in
            BN_bn2binpad(ECDSA_SIG_get0_r(parsed), bytes.baseAddress, count) == count
                && BN_bn2binpad(ECDSA_SIG_get0_s(parsed), bytes.baseAddress! + numberBytes, count) == count
        }
        return isWritten ? numbers : nil
    }

    private func encoded(_ signature: [UInt8]) -> [UInt8]? {
        guard signature.count == 2 * numberBytes, let numbers = ECDSA_SIG_new() else { return nil }
        defer { ECDSA_SIG_free(numbers) }
        let count = Int32(numberBytes)
        let isSet = signature.withUnsafeBufferPointer { bytes in
            ECDSA_SIG_set0(
                numbers, BN_bin2bn(bytes.baseAddress, count, nil),
                BN_bin2bn(bytes.baseAddress! + numberBytes, count, nil))
        }
        guard isSet == 1 else { return nil }
        var bytes: UnsafeMutablePointer<UInt8>?
        let length = i2d_ECDSA_SIG(numbers, &bytes)
        guard length > 0, let bytes else { return nil }
        defer { CRYPTO_free(bytes, nil, 0) }
        return Array(UnsafeBufferPointer(start: bytes, count: Int(length)))
    }
}
