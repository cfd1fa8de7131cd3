import ConsulWire
import Glibc
import NIOCore
import Synchronization
import TLS

/// How a check speaks TLS, as its fields say.
package struct ProbeEncryption: Sendable {
    private struct Kind: Hashable {
        let verifies: Bool
        let protocols: [String]
        /// NIOSSL cannot check `TLSServerName`, because it takes the connected IP address in place of any name.
        var checksNameItself: Bool = false
    }

    /// Whom the system trusts takes long to read.
    private static let callers = Mutex([Kind: TLSCaller]())

    private let kind: Kind
    /// Whose certificate is shown, where that is not the host.
    private let certifiedName: String?

    /// Replaces the system's trust store.
    private var ownCaller: TLSCaller?

    init(_ fields: RequestFields, protocols: [String] = []) throws(ConsulFault) {
        let verifies: Bool = fields.value["TLSSkipVerify"] != .flag(true)
        // As in Go, an IPv6 address may have brackets, and a DNS name a final dot.
        var name: Substring = (try fields.text("TLSServerName") ?? "").drop { $0 == "[" }
        if name.last == "]" || name.last == "." { name.removeLast() }
        certifiedName = name.isEmpty ? nil : String(name)
        kind = Kind(verifies: verifies, protocols: protocols, checksNameItself: verifies && !name.isEmpty)
    }

    /// - Parameter authorities: CA certificates in PEM, or empty for the system's trust store.
    package init(authorities: String) throws {
        (kind, certifiedName) = (Kind(verifies: true, protocols: []), nil)
        if !authorities.isEmpty {
            ownCaller = try TLSCaller(trusting: Array(authorities.utf8), verifiesHost: true)
        }
    }

    private func sharedCaller() throws -> TLSCaller {
        if let known: TLSCaller = Self.callers.withLock({ $0[kind] }) { return known }
        let caller: TLSCaller =
            try kind.verifies
            ? TLSCaller(
                trusting: nil, verifiesHost: !kind.checksNameItself, protocols: kind.protocols,
                extraAuthorities: getenv("SSL_CERT_FILE").map { String(cString: $0) })
            : TLSCaller(
                authorities: nil, certificate: nil, key: nil, verifies: false, protocols: kind.protocols)
        Self.callers.withLock { $0[kind] = caller }
        return caller
    }

    func encrypt(_ channel: any Channel, host: String) throws {
        try (ownCaller ?? sharedCaller()).encrypt(channel, host: certifiedName ?? host)
        if kind.checksNameItself, let certifiedName {
            try ServerNameCheck.add(to: channel, name: certifiedName)
        }
    }
}
