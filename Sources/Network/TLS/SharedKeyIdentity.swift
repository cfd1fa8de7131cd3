import CCrypto
import NIOSSL

/// The certificates with which processes prove to each other that they know one secret key.
///
/// Each process derives the same CA key from the secret, and uses it to sign a certificate for a fresh key of its own.
/// The connection is then ordinary mutual TLS, with forward secrecy.
package struct SharedKeyIdentity: Sendable {
    /// The only name in these certificates.
    package static let name: String = "shared-key.synod"
    /// Before and after the present, so that no difference between clocks matters.
    private static let validDays: Int = 50 * 365

    let authority: NIOSSLCertificate
    let certificate: NIOSSLCertificate
    let key: NIOSSLPrivateKey

    init(secret: [UInt8]) throws(TLSFailure) {
        let issuer = try IssuedCertificate(
            subject: ("CN", "Synod shared key CA"), .authority(domains: []), days: Self.validDays,
            issuer: nil, isBackdated: true, seed: Self.derive("CA key", from: secret))
        let own = try IssuedCertificate(
            subject: ("CN", Self.name), .endpoint(names: [Self.name]), days: Self.validDays, issuer: issuer,
            isBackdated: true)
        do {
            authority = try NIOSSLCertificate(bytes: issuer.certificate, format: .pem)
            certificate = try NIOSSLCertificate(bytes: own.certificate, format: .pem)
            key = try NIOSSLPrivateKey(bytes: own.key, format: .pem)
        } catch {
            throw TLSFailure(description: "cannot use the certificates derived from the key (\(error))")
        }
    }

    /// 32 bytes that depend on the secret and the purpose, and reveal neither (HMAC-SHA-256).
    package static func derive(_ purpose: String, from secret: [UInt8]) -> [UInt8] {
        let label: [UInt8] = Array("synod shared key 1: \(purpose)".utf8)
        var bytes: [UInt8] = [UInt8](repeating: 0, count: 32)
        let isDone: Bool =
            HMAC(EVP_sha256(), secret, Int32(clamping: secret.count), label, label.count, &bytes, nil) != nil
        precondition(isDone, "libcrypto has no SHA-256")
        return bytes
    }
}
