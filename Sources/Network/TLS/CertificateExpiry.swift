import NIOSSL
import Synchronization

/// When the certificates that this process has loaded from one file stop being usable.
package struct CertificateExpiry: Hashable, Sendable {
    package enum Kind: String, Sendable {
        /// The process's own chain, which expires with its first certificate to expire.
        case identity
        /// Trusted CA certificates. A bundle may hold expired ones, so it expires with its last certificate.
        case ca
    }

    /// The path of the file, or "self-signed" for a certificate that the server generated.
    package let file: String
    package let kind: Kind
    package let unixSeconds: Int

    private struct Registration: Sendable {
        weak var identity: TLSIdentity?
    }

    private static let registrations: Mutex<[Registration]> = Mutex([])

    static func register(_ identity: TLSIdentity) {
        registrations.withLock { registrations in
            registrations.removeAll { $0.identity == nil }
            registrations.append(Registration(identity: identity))
        }
    }

    /// One entry for each file and kind that new connections use, sorted by file. Changed files are reloaded first.
    package static var inUse: [CertificateExpiry] {
        let identities: [TLSIdentity] = registrations.withLock { $0.compactMap(\.identity) }
        var result: [CertificateExpiry] = []
        for expiry in identities.flatMap(\.expiries).sorted(by: { $0.order < $1.order })
        where result.last?.file != expiry.file || result.last?.kind != expiry.kind {
            result.append(expiry)
        }
        return result
    }

    private var order: (String, String, Int) { (file, kind.rawValue, unixSeconds) }

    init?(_ certificates: [NIOSSLCertificate], file: String, kind: Kind) {
        let ends: [Int] = certificates.map { Int($0.notValidAfter) }
        guard let end = kind == .identity ? ends.min() : ends.max() else { return nil }
        (self.file, self.kind, unixSeconds) = (file, kind, end)
    }
}
