import NIOCore
import NIOSSL
import NIOTLS

/// Requires the certificate of a server to be issued for one DNS name or IP address, and sends nothing before it has seen
/// that. It also refuses a revoked certificate, which is all that it checks without a name.
///
/// NIOSSL also accepts a certificate that lists the IP address it connected to. That is not enough where the
/// name states a role, as `server.dc1.consul` does, because certificates of other roles may list any address.
package final class ServerNameCheck: ChannelDuplexHandler, RemovableChannelHandler {
    package typealias InboundIn = ByteBuffer
    package typealias OutboundIn = NIOAny

    private let encryption: NIOSSLHandler
    private let name: String?
    private var heldWrites: [(data: NIOAny, promise: EventLoopPromise<Void>?)] = []

    private init(_ encryption: NIOSSLHandler, name: String?) {
        self.encryption = encryption
        self.name = name
    }

    /// Adds the check to an outgoing connection that already has its TLS handler. Call it on the channel's
    /// event loop. A mismatch reaches the later handlers as `TLSFailure` and closes the connection.
    package static func add(to channel: any Channel, name: String?) throws {
        let pipeline = channel.pipeline.syncOperations
        let encryption = try pipeline.handler(type: NIOSSLClientHandler.self)
        try pipeline.addHandler(ServerNameCheck(encryption, name: name), position: .after(encryption))
    }

    package func write(context: ChannelHandlerContext, data: NIOAny, promise: EventLoopPromise<Void>?) {
        heldWrites.append((data, promise))
    }

    /// Drops the data that a rejected server sent together with its handshake.
    package func channelRead(context: ChannelHandlerContext, data: NIOAny) {}

    package func userInboundEventTriggered(context: ChannelHandlerContext, event: Any) {
        guard case TLSUserEvent.handshakeCompleted = event else {
            return context.fireUserInboundEventTriggered(event)
        }
        if let fault = certificateFault() {
            context.fireErrorCaught(TLSFailure(description: "the server was rejected: \(fault)"))
            return context.close(promise: nil)
        }
        let channel = context.channel
        context.fireUserInboundEventTriggered(event)
        for write in heldWrites { context.write(write.data, promise: write.promise) }
        heldWrites = []
        context.pipeline.syncOperations.removeHandler(context: context, promise: nil)
        channel.flush()
    }

    package func handlerRemoved(context: ChannelHandlerContext) {
        for write in heldWrites { write.promise?.fail(ChannelError.ioOnClosedChannel) }
        heldWrites = []
    }

    private func certificateFault() -> String? {
        var limits = ClientLimits()
        limits.hostNames = [name].compactMap(\.self)
        guard let certificate = try? encryption.peerCertificate?.toDERBytes() else {
            return "it presented no certificate"
        }
        return ClientJudge(limits).fault(of: certificate)
    }
}
