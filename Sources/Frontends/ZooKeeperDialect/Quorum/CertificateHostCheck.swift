import Glibc
import NIOCore
import TLS

/// `ssl.quorum.hostnameVerification`. It keeps the holders of other certificates of the same CA from posing as servers.
/// The checks may wait for DNS.
struct CertificateHostCheck: Sendable {
    private let certificate: PeerCertificate?
    private let address: SocketAddress?
    private let allowsReverseLookup: Bool

    /// Call this on the channel's event loop.
    init(of channel: any Channel, allowsReverseLookup: Bool) {
        (certificate, address) = (PeerCertificate(of: channel), channel.remoteAddress)
        self.allowsReverseLookup = allowsReverseLookup
    }

    func verifyServer(_ host: String) throws {
        let isAddress: Bool = (try? SocketAddress(ipAddress: host, port: 0)) != nil
        try verify(among: [host], looksUp: isAddress, expected: host)
    }

    func verifyClient(among hosts: [String]) throws {
        try verify(among: hosts, looksUp: true, expected: "its address or a server of the ensemble")
    }

    private func verify(among hosts: [String], looksUp: Bool, expected: String) throws {
        guard let certificate else { throw SASLFailure("it has presented no certificate") }
        if (hosts + [address?.ipAddress].compactMap(\.self)).contains(where: certificate.isValid) { return }
        if looksUp, allowsReverseLookup, reverseName().map(certificate.isValid) == true { return }
        throw SASLFailure(
            "its certificate is for \(certificate.names), not for \(expected) (ssl.quorum.hostnameVerification)"
        )
    }

    /// Nil unless the name leads back to the address, because the owner of an address chooses its name.
    private func reverseName() -> String? {
        address?.withSockAddr { (socket: UnsafePointer<sockaddr>, size: Int) in
            guard let name: String = Self.text(of: socket, socklen_t(size), NI_NAMEREQD) else { return nil }
            var found: UnsafeMutablePointer<addrinfo>?
            guard getaddrinfo(name, nil, nil, &found) == 0, let found else { return nil }
            defer { freeaddrinfo(found) }
            let leadsBack: Bool = sequence(first: found, next: { $0.pointee.ai_next }).contains {
                Self.text(of: $0.pointee.ai_addr, $0.pointee.ai_addrlen, NI_NUMERICHOST) == address?.ipAddress
            }
            return leadsBack ? name : nil
        }
    }

    private static func text(of socket: UnsafePointer<sockaddr>, _ size: socklen_t, _ flags: Int32) -> String?
    {
        var name = [UInt8](repeating: 0, count: Int(NI_MAXHOST))
        guard getnameinfo(socket, size, &name, socklen_t(NI_MAXHOST), nil, 0, flags) == 0 else { return nil }
        return String(decoding: name.prefix { $0 != 0 }, as: UTF8.self)
    }
}
