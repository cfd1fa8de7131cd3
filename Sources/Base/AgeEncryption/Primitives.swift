import CCrypto

/// What the age format needs from libcrypto.
enum Primitives {
    static let tagBytes: Int = 16

    static func random(_ count: Int) -> [UInt8] {
        var bytes = [UInt8](repeating: 0, count: count)
        let succeeded: Bool = RAND_bytes(&bytes, Int32(count)) == 1
        precondition(succeeded, "libcrypto has no random bytes")
        return bytes
    }

    static func hmac(of bytes: [UInt8], key: [UInt8]) -> [UInt8] {
        var code = [UInt8](repeating: 0, count: 32)
        let succeeded: Bool = HMAC(EVP_sha256(), key, Int32(key.count), bytes, bytes.count, &code, nil) != nil
        precondition(succeeded, "libcrypto has no HMAC with SHA-256")
        return code
    }

    /// HKDF-SHA-256 (RFC 5869) for one block of output. An empty salt equals one of zeros.
    static func deriveKey(from secret: [UInt8], salt: [UInt8], label: String) -> [UInt8] {
        hmac(of: Array(label.utf8) + [1], key: hmac(of: secret, key: salt.isEmpty ? [0] : salt))
    }

    /// X25519. Nil if libcrypto lacks it, as in FIPS mode.
    static func publicKey(of secret: [UInt8]) -> [UInt8]? {
        let key: OpaquePointer? = EVP_PKEY_new_raw_private_key(EVP_PKEY_X25519, nil, secret, secret.count)
        defer { EVP_PKEY_free(key) }
        var (bytes, count): ([UInt8], Int) = ([UInt8](repeating: 0, count: 32), 32)
        return key != nil && EVP_PKEY_get_raw_public_key(key, &bytes, &count) == 1 ? bytes : nil
    }

    /// Nil for a point of low order, whose result would be all zeros.
    static func sharedSecret(_ secret: [UInt8], _ point: [UInt8]) -> [UInt8]? {
        let own: OpaquePointer? = EVP_PKEY_new_raw_private_key(EVP_PKEY_X25519, nil, secret, secret.count)
        let peer: OpaquePointer? = EVP_PKEY_new_raw_public_key(EVP_PKEY_X25519, nil, point, point.count)
        let context: OpaquePointer? = own.flatMap { EVP_PKEY_CTX_new($0, nil) }
        defer {
            EVP_PKEY_CTX_free(context)
            for key in [own, peer] { EVP_PKEY_free(key) }
            ERR_clear_error()
        }
        var (bytes, count): ([UInt8], Int) = ([UInt8](repeating: 0, count: 32), 32)
        guard context != nil, peer != nil, EVP_PKEY_derive_init(context) == 1,
            EVP_PKEY_derive_set_peer(context, peer) == 1,
            EVP_PKEY_derive(context, &bytes, &count) == 1
        else { return nil }
        return bytes
    }

    /// ChaCha20-Poly1305 (RFC 8439). The tag follows the ciphertext.
    static func seal(_ plain: ArraySlice<UInt8>, key: [UInt8], nonce: [UInt8]) -> [UInt8] {
        var tag = [UInt8](repeating: 0, count: tagBytes)
        guard let sealed: [UInt8] = cipher(plain, key: key, nonce: nonce, tag: &tag, encrypts: true) else {
            preconditionFailure("libcrypto has X25519, but no ChaCha20-Poly1305")
        }
        return sealed + tag
    }

    /// Nil unless the tag is right.
    static func open(_ sealed: ArraySlice<UInt8>, key: [UInt8], nonce: [UInt8]) -> [UInt8]? {
        guard sealed.count >= tagBytes else { return nil }
        var tag = Array(sealed.suffix(tagBytes))
        return cipher(sealed.dropLast(tagBytes), key: key, nonce: nonce, tag: &tag, encrypts: false)
    }

    private static func cipher(
        _ input: ArraySlice<UInt8>, key: [UInt8], nonce: [UInt8], tag: inout [UInt8], encrypts: Bool
    ) -> [UInt8]? {
        let context: OpaquePointer? = EVP_CIPHER_CTX_new()
        defer { EVP_CIPHER_CTX_free(context) }
        // One more byte gives an empty message an address.
        var output = [UInt8](repeating: 0, count: input.count + 1)
        var count: Int32 = 0
        guard EVP_CipherInit_ex(context, EVP_chacha20_poly1305(), nil, key, nonce, encrypts ? 1 : 0) == 1,
            encrypts || EVP_CIPHER_CTX_ctrl(context, EVP_CTRL_AEAD_SET_TAG, Int32(tagBytes), &tag) == 1,
            input.isEmpty
                || input.withUnsafeBufferPointer({
                    EVP_CipherUpdate(context, &output, &count, $0.baseAddress, Int32($0.count))
                })
                    == 1,
            output.withUnsafeMutableBufferPointer({
                EVP_CipherFinal_ex(context, $0.baseAddress! + input.count, &count)
            }) == 1,
            !encrypts || EVP_CIPHER_CTX_ctrl(context, EVP_CTRL_AEAD_GET_TAG, Int32(tagBytes), &tag) == 1
        else { return nil }
        output.removeLast()
        return output
    }
}
