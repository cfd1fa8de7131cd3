import ConsulWire
import NIOCore
import NIOPosix
import NIOTLS

/// A TCP check. It passes when the connection is accepted, and with `TCPUseTLS` when the TLS handshake has succeeded.
struct TCPProbe: Sendable {
    private let host: String
    private let port: Int
    private let encryption: ProbeEncryption?

    init(host: String, port: Int, _ fields: RequestFields) throws(ConsulFault) {
        (self.host, self.port) = (host, port)
        encryption = fields.value["TCPUseTLS"] == .flag(true) ? try ProbeEncryption(fields) : nil
    }

    func run(on loop: any EventLoop, timeout: TimeAmount) -> EventLoopFuture<Probe.Result> {
        let (address, deadline): (String, NIODeadline) = ("\(host):\(port)", loop.now + timeout)
        return ClientBootstrap(group: loop).connectTimeout(timeout).connect(host: host, port: port)
            .flatMap { (channel: any Channel) in
                handshake(on: channel, until: deadline).always { _ in channel.close(promise: nil) }
            }
            .map {
                let kind: String = encryption == nil ? "TCP" : "TCP+TLS"
                return Probe.Result(status: "passing", output: "\(kind) connect \(address): Success")
            }
            .recover {
                Probe.Result(status: "critical", output: "dial tcp \(address): \(Probe.reason(of: $0))")
            }
    }

    private func handshake(on channel: any Channel, until deadline: NIODeadline) -> EventLoopFuture<Void> {
        guard let encryption else { return channel.eventLoop.makeSucceededVoidFuture() }
        let done: EventLoopPromise<Void> = channel.eventLoop.makePromise()
        let timer: Scheduled<Void> = channel.eventLoop.scheduleTask(deadline: deadline) {
            done.fail(ChannelError.connectTimeout(.zero))
        }
        do {
            try channel.pipeline.syncOperations.addHandler(HandshakeObserver(done))
            try encryption.encrypt(channel, host: host)
        } catch { done.fail(error) }
        return done.futureResult.always { _ in timer.cancel() }
    }

    private final class HandshakeObserver: ChannelInboundHandler {
        typealias InboundIn = ByteBuffer

        private let done: EventLoopPromise<Void>

        init(_ done: EventLoopPromise<Void>) { self.done = done }

        func userInboundEventTriggered(context: ChannelHandlerContext, event: Any) {
            if case TLSUserEvent.handshakeCompleted = event { done.succeed() }
        }

        func errorCaught(context: ChannelHandlerContext, error: any Error) { done.fail(error) }
        func channelInactive(context: ChannelHandlerContext) { done.fail(ChannelError.eof) }
    }
}
