import NIOCore

/// The first bytes of a client agent's connection to the server port. The two sides choose how the connection is
/// protected, and then speak HTTP/1.1 inside that protection.
///
///     agent    FE 'S' 'Y' 'N' version offers 00 00   ─►
///              ◄─ the chosen protection, or 00 and a reason        server
///
/// The exchange is not encrypted, but neither side offers or chooses anything that its settings do not allow.
enum ServerPortHandshake {
    /// In the server's order of preference.
    enum Protection: UInt8, CaseIterable, Sendable {
        /// TLS with `ca_file`, in which the agent presents its certificate.
        case certificate = 1
        /// TLS with `ca_file`, in which only the server presents a certificate.
        case serverCertificate = 2
        /// TLS with certificates that both derive from the `encrypt` key.
        case key = 4
        case plain = 8
    }

    static let firstByte: UInt8 = 0xFE
    private static let prefix: [UInt8] = [firstByte] + Array("SYN".utf8) + [1]
    private static let requestBytes: Int = 8

    static func request(offering offers: [Protection]) -> ByteBuffer {
        ByteBuffer(bytes: prefix + [offers.reduce(0) { $0 | $1.rawValue }, 0, 0])
    }

    /// Nil if the bytes are not exactly one request.
    static func offers(in request: ByteBuffer) -> [Protection]? {
        let bytes: [UInt8] = Array(request.readableBytesView)
        guard bytes.count == requestBytes, bytes.starts(with: prefix) else { return nil }
        return Protection.allCases.filter { bytes[prefix.count] & $0.rawValue != 0 }
    }

    static func response(choosing protection: Protection) -> ByteBuffer {
        ByteBuffer(bytes: [protection.rawValue])
    }
    static func response(refusing reason: String) -> ByteBuffer { ByteBuffer(bytes: [0] + reason.utf8) }

    /// The reason in a response that refuses the agent.
    static func refusal(in response: ByteBuffer) -> String? {
        guard response.readableBytesView.first == 0 else { return nil }
        return String(
            decoding: response.readableBytesView.dropFirst().prefix(300).filter {
                (0x20..<0x7F).contains($0)
            }, as: UTF8.self)
    }

    static func choice(in response: ByteBuffer) -> Protection? {
        response.readableBytes == 1 ? response.readableBytesView.first.flatMap(Protection.init) : nil
    }
}
