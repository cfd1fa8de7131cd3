import Listening
import NIOCore
import NIOSSL
import NIOTLS

/// Stands behind the encryption until the client and the server have agreed on keys: tells the protocol's handlers who the
/// client is, and ends what takes too long.
final class HandshakeHandler: ChannelInboundHandler, RemovableChannelHandler {
    typealias InboundIn = ByteBuffer
    typealias InboundOut = ByteBuffer

    /// As long as Apache's ZooKeeper gives a client.
    private static let patience = TimeAmount.seconds(10)

    private let encryption: NIOSSLServerHandler
    private let turn: HandshakeTurnHandler
    private let judge: ClientJudge
    private let failures: HandshakeFailures
    private var timer: Scheduled<Void>?
    private var hasFailed = false

    init(
        _ encryption: NIOSSLServerHandler, _ turn: HandshakeTurnHandler, _ judge: ClientJudge,
        _ failures: HandshakeFailures
    ) {
        self.encryption = encryption
        self.turn = turn
        self.judge = judge
        self.failures = failures
    }

    func handlerAdded(context: ChannelHandlerContext) {
        context.fireUserInboundEventTriggered(ClientListener.Encryption.begun)
        let channel = context.channel
        timer = context.eventLoop.scheduleTask(in: Self.patience) { channel.close(promise: nil) }
    }

    func handlerRemoved(context: ChannelHandlerContext) { timer?.cancel() }

    /// A refused client may have sent a request together with its handshake, which must not be carried out.
    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        if !hasFailed { context.fireChannelRead(data) }
    }

    func userInboundEventTriggered(context: ChannelHandlerContext, event: Any) {
        switch event {
        case TLSUserEvent.handshakeCompleted:
            context.pipeline.syncOperations.removeHandler(turn, promise: nil)
            let certificate = try? encryption.peerCertificate?.toDERBytes()
            if let certificate, let fault = judge.fault(of: certificate) {
                hasFailed = true
                failures.note(context.remoteAddress, fault)
                return context.close(promise: nil)
            }
            context.fireUserInboundEventTriggered(ClientListener.Encryption.done(certificate: certificate))
            context.pipeline.syncOperations.removeHandler(self, promise: nil)
        case is ClientListener.Draining:
            // Who has not begun to speak is not waited for.
            context.close(promise: nil)
        default: context.fireUserInboundEventTriggered(event)
        }
    }

    func errorCaught(context: ChannelHandlerContext, error: any Error) {
        if !hasFailed, !Self.isFarewell(error) {
            failures.note(context.remoteAddress, HandshakeFailures.reason(of: error, in: encryption))
        }
        hasFailed = true
        context.fireErrorCaught(error)
    }

    /// Whoever looks whether somebody listens on a port goes without a word, and does so again and again.
    private static func isFarewell(_ error: any Error) -> Bool {
        guard case NIOSSLError.handshakeFailed(.sslError(let causes)) = error else { return false }
        return causes == [.eofDuringHandshake]
    }
}
