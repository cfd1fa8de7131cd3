import CCrypto

/// The hash function in the IDs of the `digest` scheme (`DigestAuthenticationProvider.digestAlg`).
package struct DigestAlgorithm: Sendable {
    package static let names: [String] = [
        "SHA-1", "SHA-224", "SHA-256", "SHA-384", "SHA-512", "SHA3-224", "SHA3-256", "SHA3-384", "SHA3-512",
    ]

    /// As OpenSSL's command line spells it.
    package private(set) var name: String = "sha1"

    init() {}

    /// Nil unless it is one of `names`. As in Java, the case and the hyphen after `SHA` do not matter.
    package init?(_ text: String) {
        func normalized(_ name: String) -> String { name.lowercased().replacing("sha-", with: "sha") }
        name = normalized(text)
        guard Self.names.map(normalized).contains(name), EVP_get_digestbyname(name) != nil else { return nil }
    }

    package func hash(_ bytes: [UInt8]) -> [UInt8] {
        var digest = [UInt8](repeating: 0, count: Int(EVP_MAX_MD_SIZE))
        var count: UInt32 = 0
        let isDone: Bool =
            EVP_Digest(bytes, bytes.count, &digest, &count, EVP_get_digestbyname(name), nil) == 1
        precondition(isDone, "libcrypto has no \(name)")
        return Array(digest.prefix(Int(count)))
    }
}
