import CCrypto
import NIOCore
import NIOSSL

/// The certificate that the other side of a TLS connection has presented.
package struct PeerCertificate: Sendable {
    private let bytes: [UInt8]

    /// Call this on the channel's event loop, after the handshake. Nil if there is no certificate.
    package init?(of channel: any Channel) {
        guard
            let handler: NIOSSLHandler = try? channel.pipeline.syncOperations.handler(
                type: NIOSSLHandler.self),
            let bytes: [UInt8] = try? handler.peerCertificate?.toDERBytes()
        else { return nil }
        self.bytes = bytes
    }

    /// For messages.
    package var names: String { RefusedCertificate(bytes)?.names ?? "no name" }

    /// Empty if there is none.
    package var commonName: String { CertificateSubject.commonName(of: bytes) ?? "" }

    /// - Parameter host: a DNS name or an IP address. The common name counts only if there are no DNS names.
    package func isValid(for host: String) -> Bool {
        defer { ERR_clear_error() }
        guard let parsed: OpaquePointer = CertificateSubject.parsed(bytes) else { return false }
        defer { X509_free(parsed) }
        return X509_check_ip_asc(parsed, host, 0) == 1
            || X509_check_host(parsed, host, host.utf8.count, 0, nil) == 1
    }
}
