import NIOCore

/// Encrypts the connections between members whose URLs say `https`, by whatever means. What it adds stands nearest to the
/// socket, before the handlers that the channel has already; it is asked on the channel's event loop.
package struct PeerEncryption: Sendable {
    /// Of a connection that another member has made.
    package var listening: @Sendable (any Channel) throws -> Void
    /// Of one that this process makes to `host`, a name or an address.
    package var dialling: @Sendable (_ channel: any Channel, _ host: String) throws -> Void

    /// Whether `http` URLs are dialed like `https` URLs.
    package var ignoresScheme: Bool = false
    /// Takes the place of `dialling` while the cluster changes its protection. It needs `ignoresScheme`.
    package var negotiation: PeerNegotiation?
    /// Whether `listening` applies to `http` listeners too. It must then let plaintext pass.
    package var listensOnHTTP: Bool = false

    package init(
        listening: @escaping @Sendable (any Channel) throws -> Void,
        dialling: @escaping @Sendable (_ channel: any Channel, _ host: String) throws -> Void
    ) {
        self.listening = listening
        self.dialling = dialling
    }
}

extension PeerURL {
    /// Makes a connection ready that the listener at this URL has accepted.
    func prepare(accepted channel: any Channel, by encryption: PeerEncryption?) throws {
        if isSecure || encryption?.listensOnHTTP == true { try encryption?.listening(channel) }
    }

    func mayUseTLS(with encryption: PeerEncryption?) -> Bool { isSecure || encryption?.ignoresScheme == true }

    /// Makes a new connection there ready for a handler, which hears what is said in the clear.
    func prepare(
        _ channel: any Channel, for handler: any ChannelHandler & Sendable, by encryption: PeerEncryption?
    ) -> EventLoopFuture<Void> {
        channel.eventLoop.makeCompletedFuture {
            try channel.pipeline.syncOperations.addHandler(handler)
            guard mayUseTLS(with: encryption) else { return }
            guard let encryption else {
                throw PeerProtocolError(
                    "the peer URL uses https, but this member has no peer certificate (see --peer-cert-file)")
            }
            try encryption.dialling(channel, certificateName ?? host)
        }
    }
}
