import TLS

/// The weaker protection that a server still allows between servers, while Consul's settings declare that `encrypt` or TLS
/// is being turned on. The default allows none.
package struct PeerTransition: Equatable, Sendable {
    package private(set) var acceptsPlaintext: Bool = false
    package private(set) var dialsPlaintext: Bool = false
    /// TLS with the `encrypt` key, on a server that prefers its certificate.
    package private(set) var sharedKey: TLSSettings?
    /// A warning that names what is allowed, and the setting that ends it.
    private(set) var notice: String?

    package init() {}

    /// - Parameter hasPlaintextPeers: the data directory lists a server with an `http` URL. Without one, certificates alone
    ///   do not open the port, so a cluster that has always used them stays protected.
    init(_ security: AgentSecurity, hasPlaintextPeers: Bool) {
        let tls: AgentSecurity.TLSOptions = security.internalRPC
        // A server can verify outgoing connections only when all servers have certificates, which they all prefer.
        guard !tls.verifiesIncoming, security.outgoingTLSSetting == nil else { return }
        let remedy: String = "when all servers have certificates, set verify_outgoing and verify_incoming"
        guard security.gossipKey != nil else {
            guard tls.certFile != nil, hasPlaintextPeers else { return }
            (acceptsPlaintext, dialsPlaintext) = (true, true)
            notice = "the server port still accepts servers without TLS; \(remedy)"
            return
        }
        if tls.certFile != nil, tls.caFile != nil {
            sharedKey = security.sharedKeySettings
            notice =
                "the server port still accepts servers that have the encrypt key and no certificate; \(remedy)"
        }
        acceptsPlaintext = !security.requiresKeyIncoming
        dialsPlaintext = !security.requiresKeyOutgoing
    }
}
