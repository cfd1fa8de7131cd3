import GRPC
import Listening
import NIOCore

/// Reads the byte with which an agent chooses the protocol of a connection, and adds that protocol's handler. After the
/// byte for TLS, another such byte follows inside the encryption.
final class ProtocolSelector: ChannelInboundHandler {
    typealias InboundIn = ByteBuffer
    typealias InboundOut = ByteBuffer

    enum Choice: UInt8, CaseIterable {
        case tls = 3
        case multiplex = 4
        case snapshot = 5
        case enrollment = 7
        case grpc = 8
    }

    /// An agent pings every 30 s.
    private static let idleTimeout: TimeAmount = .seconds(90)
    /// The life of a connection that is refused or has come for a certificate.
    private static let unauthenticatedTimeout: TimeAmount = .seconds(15)

    private let server: RPCServer
    private var isEncrypted: Bool = false
    private var chosen: Choice?

    init(_ server: RPCServer) { self.server = server }

    func handlerAdded(context: ChannelHandlerContext) {
        ConnectionMeter.of(context.channel)?.setInput(.incomplete)
        // A snapshot request needs this, and TLS can read its end together with its first byte.
        try? context.channel.syncOptions?.setOption(.allowRemoteHalfClosure, value: true)
    }

    func errorCaught(context: ChannelHandlerContext, error: any Error) {
        if chosen == nil { context.close(promise: nil) } else { context.fireErrorCaught(error) }
    }

    func userInboundEventTriggered(context: ChannelHandlerContext, event: Any) {
        context.fireUserInboundEventTriggered(event)
        if event as? ChannelEvent == .inputClosed, chosen != .snapshot { context.close(promise: nil) }
        // A subscription never ends by itself, and its agent resumes it on another server.
        if event is ClientListener.Draining, chosen == nil || chosen == .grpc { context.close(promise: nil) }
    }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        guard chosen == nil else { return context.fireChannelRead(data) }
        var bytes: ByteBuffer = unwrapInboundIn(data)
        guard let first: UInt8 = bytes.readInteger() else { return }
        let wasEncrypted: Bool = isEncrypted
        guard let choice = Choice(rawValue: first), (try? select(choice, context.channel)) != nil else {
            return context.close(promise: nil)
        }
        guard bytes.readableBytes > 0 else { return }
        // The start of a TLS handshake belongs to the handlers that are now in front of this one.
        if isEncrypted != wasEncrypted {
            context.pipeline.fireChannelRead(bytes)
        } else {
            context.fireChannelRead(wrapInboundOut(bytes))
        }
    }

    private func select(_ choice: Choice, _ channel: any Channel) throws {
        if choice == .tls || choice == .enrollment {
            guard !exchange(&isEncrypted, with: true) else { throw RPCFailure("TLS inside TLS") }
            try server.encrypt(channel, forEnrollment: choice == .enrollment)
        }
        guard choice != .tls else { return }
        chosen = choice
        let admission: RPCBackend.Admission = server.admit(channel, isEncrypted: isEncrypted)
        if choice == .enrollment || (try? admission.get()) == nil {
            channel.close(in: Self.unauthenticatedTimeout)
        }
        let pipeline: ChannelPipeline.SynchronousOperations = channel.pipeline.syncOperations
        switch choice {
        case .tls: break
        case .multiplex:
            try pipeline.addHandlers(
                IdleStateHandler(readTimeout: Self.idleTimeout), MultiplexHandler(admission))
        case .snapshot: try pipeline.addHandler(SnapshotHandler(admission))
        case .enrollment: try pipeline.addHandler(EnrollmentHandler(admission))
        case .grpc:
            try GRPCServer.serve(channel, settings: SubscriptionService.settings) { _ in
                SubscriptionService(admission, on: channel)
            }
        }
    }
}
