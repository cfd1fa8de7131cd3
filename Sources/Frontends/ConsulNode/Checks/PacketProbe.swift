import NIOCore
import NIOPosix

/// A packet to somebody who need not answer: only a machine that says that nobody listens there makes it critical.
struct PacketProbe: Sendable {
    let host: String
    let port: Int

    func run(on loop: any EventLoop, timeout: TimeAmount) -> EventLoopFuture<Probe.Result> {
        let address = "\(host):\(port)"
        let failure = loop.makePromise(of: Probe.Result.self)
        let timer = loop.scheduleTask(in: timeout) {
            failure.succeed(.init(status: "passing", output: "UDP connect \(address): Success"))
        }
        DatagramBootstrap(group: loop).channelInitializer { channel in
            channel.eventLoop.makeCompletedFuture {
                try channel.pipeline.syncOperations.addHandler(Listener(address, failure))
            }
        }.connect(host: host, port: port).whenComplete { result in
            switch result {
            case .failure(let error):
                failure.succeed(
                    .init(status: "critical", output: "dial udp \(address): \(Probe.reason(of: error))"))
            case .success(let channel):
                channel.writeAndFlush(ByteBuffer(string: "Ping"), promise: nil)
                failure.futureResult.whenComplete { _ in channel.close(promise: nil) }
            }
        }
        return failure.futureResult.always { _ in timer.cancel() }
    }

    private final class Listener: ChannelInboundHandler {
        typealias InboundIn = AddressedEnvelope<ByteBuffer>
        private let address: String
        private let end: EventLoopPromise<Probe.Result>

        init(_ address: String, _ end: EventLoopPromise<Probe.Result>) {
            (self.address, self.end) = (address, end)
        }

        func channelRead(context: ChannelHandlerContext, data: NIOAny) {
            end.succeed(.init(status: "passing", output: "UDP connect \(address): Success"))
        }

        func errorCaught(context: ChannelHandlerContext, error: any Error) {
            end.succeed(.init(status: "critical", output: "read udp \(address): \(Probe.reason(of: error))"))
        }
    }
}
