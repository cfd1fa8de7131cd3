import Glibc
import NIOCore
import Synchronization
import TLS

/// How a check speaks TLS, as its fields say.
struct ProbeEncryption: Sendable {
    private struct Kind: Hashable {
        let verifies: Bool
        let protocols: [String]
    }

    /// Whom the system trusts takes long to read.
    private static let callers = Mutex([Kind: TLSCaller]())

    private let kind: Kind
    /// Whose certificate is shown, where that is not the host.
    private let certifiedName: String?

    init(_ fields: RequestFields, protocols: [String] = []) throws(ConsulFault) {
        kind = Kind(verifies: fields.value["TLSSkipVerify"] != .flag(true), protocols: protocols)
        certifiedName = try fields.text("TLSServerName").flatMap { $0.isEmpty ? nil : $0 }
    }

    func encrypt(_ channel: any Channel, host: String) throws {
        let caller =
            try Self.callers.withLock { $0[kind] }
            ?? TLSCaller(
                authorities: nil, certificate: nil, key: nil, verifies: kind.verifies,
                protocols: kind.protocols,
                extraAuthorities: getenv("SSL_CERT_FILE").map { String(cString: $0) })
        Self.callers.withLock { $0[kind] = caller }
        try caller.encrypt(channel, host: certifiedName ?? host)
    }
}
