import NIOCore
import NIOSSL

/// Encrypts connections that this process makes to others of its kind, and shows them its own certificate.
package final class TLSDialler: Sendable {
    private let identity: TLSIdentity
    private let requiredName: String?

    /// Throws `TLSFailure`. The settings about clients are ignored, except for `clientLimits.hostNames`: the
    /// other side's certificate must have the first of these names in place of the host that is dialled.
    ///
    /// - Parameter notice: is told of files that cannot be used later on.
    package init(_ settings: TLSSettings, notice: @escaping @Sendable (String) -> Void) throws(TLSFailure) {
        identity = try TLSIdentity(settings, on: .dialling, notice: notice)
        requiredName =
            if case .sharedKey = settings.identity {
                SharedKeyIdentity.name
            } else {
                settings.clientLimits.hostNames.first
            }
    }

    /// Before the handlers that the channel has already; called on its event loop. What goes wrong they hear as `TLSFailure`.
    ///
    /// - Parameter host: a name or an address, for which the other's certificate must be.
    package func encrypt(_ channel: any Channel, host: String) throws {
        let host = requiredName ?? host
        let encryption = try NIOSSLClientHandler(
            context: identity.current.context, serverHostname: SelfSigned.isAddress(host) ? nil : host)
        try channel.pipeline.syncOperations.addHandlers(
            [encryption, FailureTranslator(encryption, host)], position: .first)
        if requiredName != nil || RevocationLists.areInUse {
            try ServerNameCheck.add(to: channel, name: requiredName)
        }
    }
}

/// Says in a sentence why a connection cannot be encrypted.
final class FailureTranslator: ChannelInboundHandler {
    typealias InboundIn = ByteBuffer
    typealias InboundOut = ByteBuffer

    private let encryption: NIOSSLHandler
    private let host: String

    init(_ encryption: NIOSSLHandler, _ host: String) {
        self.encryption = encryption
        self.host = host
    }

    func errorCaught(context: ChannelHandlerContext, error: any Error) {
        switch error {
        case NIOSSLError.uncleanShutdown:
            context.fireErrorCaught(TLSFailure.closed)
        case is NIOSSLError, is BoringSSLError, is NIOSSLExtraError:
            let reason = HandshakeFailures.reason(of: error, in: encryption, wanting: host)
            context.fireErrorCaught(TLSFailure(description: "TLS error: \(reason)"))
        default: context.fireErrorCaught(error)
        }
    }
}
