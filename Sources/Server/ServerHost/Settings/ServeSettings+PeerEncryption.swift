import ConsulAgent
import NIOCore
import Runtime
import TLS

extension ServeSettings {
    private var transition: PeerTransition { membership?.transition ?? PeerTransition() }

    /// With `http` peer URLs, members that lack the secret still connect in plaintext and prove their IDs by dialback. So
    /// one rolling restart introduces or changes the secret.
    private var hasOptionalPeerSecret: Bool {
        hasPeerSecret && !server.listenPeerURLs.contains { $0.hasPrefix("https://") }
    }

    /// Whether the peer listeners that have TLS accept plaintext too.
    var acceptsPlaintextPeers: Bool {
        server.isInTLSTransition || transition.acceptsPlaintext || hasOptionalPeerSecret
    }

    /// Loads the certificates for the connections between members. Nil if there are none.
    func makePeerEncryption(notice: @escaping @Sendable (String) -> Void) throws -> PeerEncryption? {
        guard var (listening, dialing) = peerEncryption else { return nil }
        let dialer = try TLSDialler(dialing, notice: notice)
        var fallbacks: [TLSSettings] = [transition.sharedKey].compactMap(\.self)
        if server.isInTLSTransition, case .stored = dialing.identity {
            // The others may still use --peer-auto-tls, which is no weaker than plaintext.
            (listening.clientCertificates, dialing.identity) = (.none, .made(names: ["localhost"], years: 1))
            fallbacks.append(dialing)
        }
        let listener = try TLSEncryption(listening, notice: notice)
        let keyListener: TLSEncryption? = try transition.sharedKey.map {
            try TLSEncryption($0, notice: notice)
        }
        var encryption = PeerEncryption(
            listening: { [acceptsPlaintextPeers] in
                try listener.encrypt($0, orWithSharedKey: keyListener, allowsPlaintext: acceptsPlaintextPeers)
            },
            dialling: { try dialer.encrypt($0, host: $1) })
        // Consul's files have no URLs with which an operator could ask for plaintext.
        encryption.ignoresScheme = membership != nil
        encryption.listensOnHTTP = hasOptionalPeerSecret
        let dialsPlaintext: Bool =
            server.isInTLSTransition || transition.dialsPlaintext || hasOptionalPeerSecret
        guard dialsPlaintext || !fallbacks.isEmpty else { return encryption }
        let timeout: TimeAmount = max(
            .seconds(3), .nanoseconds(3 * Int64(server.electionTimeout.nanoseconds)))
        let dialers: [TLSDialler] = try [dialer] + fallbacks.map { try TLSDialler($0, notice: notice) }
        encryption.ignoresScheme = true
        encryption.negotiation = PeerNegotiation(
            handshakes: dialers.map { (dialer: TLSDialler) -> PeerNegotiation.Handshake in
                { dialer.handshake(on: $0, host: $1, within: timeout) }
            },
            allowsPlaintext: dialsPlaintext)
        return encryption
    }
}
