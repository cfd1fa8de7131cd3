import CommandSupport
import ConsulDialect
import NIOCore
import NIOPosix
import Runtime
import TLS

/// One way in which a client agent can reach a server.
struct ServerRoute: Sendable {
    enum Kind: Sendable {
        /// With what the agent may offer, and the TLS for each offer that has any.
        case serverPort([(protection: ServerPortHandshake.Protection, tls: TLSDialler?)])
        /// The server's HTTP or HTTPS port.
        case api(TLSDialler?)
    }

    /// Nothing at the address speaks this route's protocol, so another route may work.
    struct Unavailable: Error, CustomStringConvertible {
        let description: String
    }

    private static let connectTimeout: TimeAmount = .milliseconds(1500)
    private static let handshakeTimeout: TimeAmount = .seconds(3)

    let host: String
    let port: Int
    let kind: Kind

    var isServerPort: Bool { if case .serverPort = kind { true } else { false } }
    var isPlainHTTP: Bool { if case .api(nil) = kind { true } else { false } }

    /// How the log names it.
    var text: String {
        let address: String = "\(host.contains(":") ? "[\(host)]" : host):\(port)"
        return isServerPort ? address : "http\(isPlainHTTP ? "" : "s")://\(address)"
    }

    func dial(on loop: any EventLoop) -> EventLoopFuture<ServerConnection> {
        addresses(on: loop).flatMap { connect(to: $0[...], on: loop) }.flatMap { (channel: any Channel) in
            let ready: EventLoopPromise<ServerConnection> = loop.makePromise()
            ready.futureResult.whenFailure { _ in channel.close(promise: nil) }
            do {
                switch kind {
                case .api(let tls):
                    ready.succeed(try ServerConnection(on: channel) { try tls?.encrypt($0, host: host) })
                case .serverPort(let offers):
                    let timeout: Scheduled<Void> = loop.scheduleTask(in: Self.handshakeTimeout) {
                        ready.fail(ServerFailure("the server accepts connections, but does not respond"))
                    }
                    ready.futureResult.whenComplete { _ in timeout.cancel() }
                    try channel.pipeline.syncOperations.addHandler(Handshake(offers, host: host, ready))
                }
            } catch { ready.fail(error) }
            return ready.futureResult
        }
    }

    /// In random order, so that one frozen server behind a name does not get every attempt.
    private func addresses(on loop: any EventLoop) -> EventLoopFuture<[SocketAddress]> {
        if let address: SocketAddress = try? SocketAddress(ipAddress: host, port: port) {
            return loop.makeSucceededFuture([address])
        }
        return NIOThreadPool.singleton.runIfActive(eventLoop: loop) {
            try JoinList.resolve(host).shuffled().compactMap { try? SocketAddress(ipAddress: $0, port: port) }
        }.flatMapErrorThrowing { throw ServerFailure("cannot resolve \(host): \($0)") }
    }

    private func connect(to addresses: ArraySlice<SocketAddress>, on loop: any EventLoop) -> EventLoopFuture<
        any Channel
    > {
        guard let address: SocketAddress = addresses.first else {
            return loop.makeFailedFuture(ServerFailure("\(host) has no address"))
        }
        return ClientBootstrap(group: loop).connectTimeout(Self.connectTimeout).channelOption(
            .tcpOption(.tcp_nodelay), value: 1
        )
        .connect(to: address).flatMapError { (error: any Error) in
            addresses.count > 1
                ? connect(to: addresses.dropFirst(), on: loop)
                : loop.makeFailedFuture(Unavailable(description: reason(of: error)))
        }
    }

    /// The agent's side of `ServerPortHandshake`.
    private final class Handshake: ChannelInboundHandler, RemovableChannelHandler {
        typealias InboundIn = ByteBuffer
        typealias OutboundOut = ByteBuffer

        private let offers: [(protection: ServerPortHandshake.Protection, tls: TLSDialler?)]
        private let host: String
        private let ready: EventLoopPromise<ServerConnection>

        init(
            _ offers: [(protection: ServerPortHandshake.Protection, tls: TLSDialler?)], host: String,
            _ ready: EventLoopPromise<ServerConnection>
        ) {
            (self.offers, self.host, self.ready) = (offers, host, ready)
        }

        func handlerAdded(context: ChannelHandlerContext) {
            context.writeAndFlush(
                wrapOutboundOut(ServerPortHandshake.request(offering: offers.map(\.protection))), promise: nil
            )
        }

        func channelRead(context: ChannelHandlerContext, data: NIOAny) {
            let response: ByteBuffer = unwrapInboundIn(data)
            if let reason: String = ServerPortHandshake.refusal(in: response) {
                return ready.fail(ServerFailure("the server refused this agent: \(reason)"))
            }
            guard
                let offer = offers.first(where: { $0.protection == ServerPortHandshake.choice(in: response) })
            else {
                return onUnknownProtocol()
            }
            let channel: any Channel = context.channel
            context.pipeline.syncOperations.removeHandler(context: context, promise: nil)
            ready.completeWith(
                Result { try ServerConnection(on: channel) { try offer.tls?.encrypt($0, host: host) } })
        }

        func channelInactive(context: ChannelHandlerContext) { onUnknownProtocol() }
        func errorCaught(context: ChannelHandlerContext, error: any Error) { onUnknownProtocol() }

        private func onUnknownProtocol() {
            ready.fail(
                Unavailable(
                    description:
                        "the port does not accept client agents; the server is still starting, is older than release 0.5, or is not Synod"
                ))
        }
    }
}
