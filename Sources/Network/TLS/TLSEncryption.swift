import Listening
import NIOCore
import NIOSSL
import NIOTLS

/// Encrypts the connections of a port, for whichever protocol is spoken on it.
///
///     socket ─► HandshakeTurnHandler ─► NIOSSLServerHandler ─► HandshakeHandler ─► the protocol's handlers
///
/// These are told of it by `ClientListener.Encryption`, and see what the client says in the clear.
package final class TLSEncryption: Sendable {
    private let identity: TLSIdentity
    private let failures: HandshakeFailures

    /// Throws `TLSFailure`.
    ///
    /// - Parameter notice: is told in a sentence of clients that cannot be encrypted, and of files that cannot be used later on.
    package init(_ settings: TLSSettings, notice: @escaping @Sendable (String) -> Void) throws(TLSFailure) {
        identity = try TLSIdentity(settings, on: .listening, notice: notice)
        let usesSharedKey: Bool = if case .sharedKey = settings.identity { true } else { false }
        failures = HandshakeFailures { (line: String) in
            // A client with another key only sends an alert, because it sees this side's certificate first.
            let remedy: String = "; check encrypt or --peer-secret-file on both sides"
            notice(usesSharedKey && line.contains(" alert ") ? line + remedy : line)
        }
    }

    /// Before the handlers that the channel has already; called on its event loop.
    package func encrypt(_ channel: any Channel) throws {
        try encrypt(channel, at: Self.front(of: channel))
    }

    /// The same for clients that begin with an encryption, while others are served in the clear.
    package func encryptIfWanted(_ channel: any Channel) throws {
        try channel.pipeline.syncOperations.addHandler(
            FirstByteHandler { [self] handler in try encrypt(channel, at: .after(handler)) },
            position: Self.front(of: channel))
    }

    /// For a port whose protection is being changed. A client that asks for the server name of a shared key gets `sharedKey`.
    package func encrypt(
        _ channel: any Channel, orWithSharedKey sharedKey: TLSEncryption?, allowsPlaintext: Bool
    ) throws {
        guard let sharedKey else { return try allowsPlaintext ? encryptIfWanted(channel) : encrypt(channel) }
        let pipeline: ChannelPipeline.SynchronousOperations = channel.pipeline.syncOperations
        func addSelector(at position: ChannelPipeline.SynchronousOperations.Position) throws {
            let selector = SNIHandler { [self] (result: SNIResult) in
                channel.eventLoop.makeCompletedFuture {
                    let chosen: TLSEncryption = result == .hostname(SharedKeyIdentity.name) ? sharedKey : self
                    try chosen.encrypt(
                        channel, at: .after(pipeline.handler(type: ByteToMessageHandler<SNIHandler>.self)))
                }.recover { _ in channel.close(promise: nil) }
            }
            try pipeline.addHandler(ByteToMessageHandler(selector), position: position)
        }
        guard allowsPlaintext else { return try addSelector(at: Self.front(of: channel)) }
        try pipeline.addHandler(
            FirstByteHandler { try addSelector(at: .after($0)) }, position: Self.front(of: channel))
    }

    /// The connection's meter stays first, so that it sees the bytes of the handshake and can close at once.
    private static func front(of channel: any Channel) -> ChannelPipeline.SynchronousOperations.Position {
        ConnectionMeter.of(channel).map { .after($0) } ?? .first
    }

    private func encrypt(
        _ channel: any Channel, at position: ChannelPipeline.SynchronousOperations.Position
    ) throws {
        let (context, judge) = identity.current
        let encryption = NIOSSLServerHandler(context: context)
        let turn = HandshakeTurnHandler()
        let handshake = HandshakeHandler(encryption, turn, judge, failures)
        // The encryption begins as soon as it is there, and tells the handshake how it goes.
        try channel.pipeline.syncOperations.addHandler(handshake, position: position)
        try channel.pipeline.syncOperations.addHandler(encryption, position: .before(handshake))
        try channel.pipeline.syncOperations.addHandler(turn, position: .before(encryption))
    }
}
