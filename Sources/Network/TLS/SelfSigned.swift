import FileAccess
import Glibc
import NIOSSL

/// A certificate that a server makes for itself, for encryption without anybody who vouches for it.
struct SelfSigned: Sendable {
    let certificate: NIOSSLCertificate
    let key: NIOSSLPrivateKey

    /// That of an earlier start, which clients may have been given; nil where there is none or it has expired.
    init?(keptIn folder: String) {
        guard let certificate = try? StoreContent(.init(path: "\(folder)/cert.pem")).certificates.first,
            let key = try? StoreContent.key(.init(path: "\(folder)/key.pem")),
            certificate.notValidAfter > time(nil)
        else { return nil }
        (self.certificate, self.key) = (certificate, key)
    }

    /// - Parameter names: host names and addresses for which it is.
    init(names: [String], years: Int, keepingIn folder: String?) throws(TLSFailure) {
        let issued: IssuedCertificate = try IssuedCertificate(
            subject: ("O", "synod"), .endpoint(names: names), days: max(1, years) * 365, issuer: nil)
        if let folder {
            // The certificate comes last, so that none lies beside another's key.
            unlink("\(folder)/cert.pem")
            try Self.write(issued.key, to: "\(folder)/key.pem", mode: 0o600)
            try Self.write(issued.certificate, to: "\(folder)/cert.pem", mode: 0o644)
        }
        do {
            certificate = try NIOSSLCertificate(bytes: issued.certificate, format: .pem)
            key = try NIOSSLPrivateKey(bytes: issued.key, format: .pem)
        } catch {
            throw TLSFailure(description: "cannot use the generated self-signed certificate (\(error))")
        }
    }

    /// Makes the folders on the way.
    private static func write(_ bytes: [UInt8], to path: String, mode: mode_t) throws(TLSFailure) {
        for slash in path.indices.dropFirst() where path[slash] == "/" {
            mkdir(String(path[..<slash]), 0o700)
        }
        do { try LocalFile.write(bytes, to: path, mode: mode) } catch {
            throw TLSFailure(description: "cannot write \(path): \(error.reason)")
        }
    }

    /// Whether it is one of IPv4 or IPv6, and no host name.
    static func isAddress(_ name: String) -> Bool {
        var room = in6_addr()
        return inet_pton(AF_INET, name, &room) == 1 || inet_pton(AF_INET6, name, &room) == 1
    }
}
