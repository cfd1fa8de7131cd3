import NIOCore

/// Marks an internal connection that carries a request from a client's connection, and keeps that client's identity.
///
/// The internal connection's own address and credentials are the server's. Code that identifies a client must use these.
package final class RelayedConnection: ChannelInboundHandler, Sendable {
    package typealias InboundIn = NIOAny

    /// The client's connection. It is on the same event loop.
    package let client: any Channel
    /// A channel forgets its address when it closes, which may happen before the request is served.
    package let remoteAddress: SocketAddress?
    /// The client's verified certificate in DER.
    package let certificate: [UInt8]?

    package init(from client: any Channel, certificate: [UInt8]?) {
        (self.client, remoteAddress, self.certificate) = (client, client.remoteAddress, certificate)
    }

    /// Nil for a client's own connection. Call this on the channel's event loop.
    package static func of(_ channel: any Channel) -> RelayedConnection? {
        guard channel.remoteAddress?.ipAddress == nil else { return nil }
        return try? channel.pipeline.syncOperations.handler(type: RelayedConnection.self)
    }
}
