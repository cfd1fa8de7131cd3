import NIOCore
import NIOPosix
import NIOTLS
import TLS

/// Holds back all traffic of a connection between servers until the other side has passed the checks of `QuorumSecurity`:
/// first the host in its certificate, then SASL. The later handlers limit how long that may take.
final class QuorumHandshake: ChannelDuplexHandler, RemovableChannelHandler {
    typealias InboundIn = ByteBuffer
    typealias InboundOut = ByteBuffer
    typealias OutboundIn = NIOAny
    typealias OutboundOut = ByteBuffer

    enum Side {
        case incoming(onFailure: (String) -> Void)
        case outgoing(host: String, isEncrypted: Bool)
    }

    private enum Phase {
        case connecting
        /// Another thread makes a blocking call.
        case working
        /// The first bytes tell whether the other side uses SASL.
        case detecting
        case serving(any SASLServer)
        case authenticating(any SASLClient)
        case passed, failed
    }

    private static let maxHeldBytes: Int = 2 * SASLMechanism.maxTokenBytes

    private let security: QuorumSecurity
    private let side: Side
    private var phase: Phase = .connecting
    private var context: ChannelHandlerContext?
    /// Whether the other side has begun SASL, and so understands a refusal.
    private var usesSASL: Bool = false
    private var received = ByteBuffer()
    private var heldWrites: [(data: NIOAny, promise: EventLoopPromise<Void>?)] = []

    init(_ security: QuorumSecurity, _ side: Side) { (self.security, self.side) = (security, side) }

    // MARK: Channel events

    func handlerAdded(context: ChannelHandlerContext) { self.context = context }

    func handlerRemoved(context: ChannelHandlerContext) {
        self.context = nil
        for write in exchange(&heldWrites, with: []) { write.promise?.fail(ChannelError.ioOnClosedChannel) }
    }

    func channelActive(context: ChannelHandlerContext) {
        context.fireChannelActive()
        if case .outgoing(_, isEncrypted: false) = side { begin(on: context.channel) }
    }

    func userInboundEventTriggered(context: ChannelHandlerContext, event: Any) {
        context.fireUserInboundEventTriggered(event)
        if case .outgoing = side, case TLSUserEvent.handshakeCompleted = event { begin(on: context.channel) }
    }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        if case .passed = phase { return context.fireChannelRead(data) }
        if case .failed = phase { return }
        received.writeImmutableBuffer(unwrapInboundIn(data))
        guard received.readableBytes <= Self.maxHeldBytes else {
            return fail("it has sent more than \(Self.maxHeldBytes) bytes before it was authenticated")
        }
        begin(on: context.channel)
        advance()
    }

    /// The later handlers have received nothing, so they would not ask for more.
    func channelReadComplete(context: ChannelHandlerContext) { context.read() }

    func write(context: ChannelHandlerContext, data: NIOAny, promise: EventLoopPromise<Void>?) {
        if case .passed = phase {
            context.write(data, promise: promise)
        } else {
            heldWrites.append((data, promise))
        }
    }

    // MARK: Checks

    private func begin(on channel: any Channel) {
        guard case .connecting = phase else { return }
        let check = CertificateHostCheck(of: channel, allowsReverseLookup: security.allowsReverseLookup)
        switch side {
        case .incoming where security.verifiesClientHost:
            run({ [hosts = security.hosts] in try check.verifyClient(among: hosts.all) }, then: beginSASL)
        case .outgoing(let host, isEncrypted: true) where security.verifiesServerHost:
            run({ try check.verifyServer(host) }, then: beginSASL)
        default: beginSASL()
        }
    }

    private func beginSASL() {
        guard case .outgoing(let host, _) = side else {
            phase = .detecting
            return
        }
        guard let client: any SASLClient = security.login?.client(for: host) else { return pass() }
        onServerPacket(QuorumAuthPacket(status: .inProgress), client)
    }

    private func advance() {
        do {
            switch phase {
            case .detecting:
                guard let first: UInt64 = received.peekInteger() else { return }
                guard first == QuorumAuthPacket.magic else {
                    return security.requiresSASL
                        ? fail("it does not use SASL, but quorum.auth.serverRequireSasl is true") : pass()
                }
                usesSASL = true
                guard let server: any SASLServer = security.makeServer() else {
                    return fail("it uses SASL, but quorum.auth.enableSasl is false")
                }
                phase = .serving(server)
                advance()
            case .serving(let server):
                if let packet = try QuorumAuthPacket.take(from: &received) { onClientPacket(packet, server) }
            case .authenticating(let client):
                if let packet = try QuorumAuthPacket.take(from: &received) { onServerPacket(packet, client) }
            case .connecting, .working, .passed, .failed: break
            }
        } catch { fail("\(error)") }
    }

    private func onClientPacket(_ packet: QuorumAuthPacket, _ server: any SASLServer) {
        run {
            try server.step(packet.token)
        } then: { [self] (step: SASLStep) in
            switch step {
            case .challenge(let token):
                phase = .serving(server)
                send(QuorumAuthPacket(status: .inProgress, token: token))
            case .accepted(_, let proof):
                send(QuorumAuthPacket(status: .succeeded, token: proof ?? []))
                pass()
            }
        }
    }

    private func onServerPacket(_ packet: QuorumAuthPacket, _ client: any SASLClient) {
        switch packet.status {
        case .failed: fail(client.onRejected())
        case .succeeded: run({ try client.finish(proof: packet.token) }, then: pass)
        case .inProgress:
            run {
                try client.respond(to: packet.token)
            } then: { [self] (token: [UInt8]) in
                phase = .authenticating(client)
                send(QuorumAuthPacket(status: .inProgress, token: token))
            }
        }
    }

    private func run<Value: Sendable>(
        _ work: @escaping @Sendable () throws -> Value, then: @escaping (Value) -> Void
    ) {
        guard let channel: any Channel = context?.channel else { return }
        phase = .working
        let threads: NIOThreadPool =
            if case .incoming = side { SASLMechanism.incomingPeerThreads } else {
                SASLMechanism.outgoingPeerThreads
            }
        threads.run(whileActive: channel, work) { [self] (result: Result<Value, any Error>) in
            guard case .working = phase else { return }
            do { then(try result.get()) } catch { fail("\(error)") }
            advance()
        }
    }

    // MARK: Outcomes

    private func send(_ packet: QuorumAuthPacket) {
        context?.writeAndFlush(wrapOutboundOut(packet.encoded), promise: nil)
    }

    private func pass() {
        guard let context else { return }
        phase = .passed
        for write in exchange(&heldWrites, with: []) { context.write(write.data, promise: write.promise) }
        context.flush()
        if received.readableBytes > 0 {
            context.fireChannelRead(wrapInboundOut(received))
            context.fireChannelReadComplete()
        }
        context.pipeline.syncOperations.removeHandler(context: context, promise: nil)
    }

    private func fail(_ reason: String) {
        phase = .failed
        if case .incoming(let onFailure) = side {
            onFailure(reason)
            if usesSASL { send(QuorumAuthPacket(status: .failed)) }
        }
        context?.fireErrorCaught(SASLFailure("quorum authentication failed: \(reason)"))
        context?.close(promise: nil)
    }
}
