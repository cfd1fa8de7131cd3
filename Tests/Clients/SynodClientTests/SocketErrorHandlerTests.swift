import Glibc
import NIOCore
import NIOPosix
import Testing

@testable import SynodClient

@Suite("A socket's pending error", .timeLimit(.minutes(1))) struct SocketErrorHandlerTests {
    private final class Resetter: ChannelInboundHandler, Sendable {
        typealias InboundIn = ByteBuffer

        func channelRead(context: ChannelHandlerContext, data: NIOAny) {
            _ = (context.channel as? any SocketOptionProvider)?.setSoLinger(linger(l_onoff: 1, l_linger: 0))
            context.close(promise: nil)
        }
    }

    private final class FirstError: ChannelInboundHandler, Sendable {
        typealias InboundIn = ByteBuffer

        let promise: EventLoopPromise<IOError?>

        init(_ promise: EventLoopPromise<IOError?>) { self.promise = promise }

        func errorCaught(context: ChannelHandlerContext, error: any Error) {
            promise.succeed(error as? IOError)
        }

        func channelInactive(context: ChannelHandlerContext) { promise.succeed(nil) }
    }

    /// A reset stands in for the timeout on a blackhole route, which needs a network namespace.
    @Test("the error reaches the pipeline without making a read fail")
    func reset() async throws {
        let loop = MultiThreadedEventLoopGroup.singleton.next()
        let server = try await ServerBootstrap(group: loop).childChannelInitializer {
            $0.pipeline.addHandler(Resetter())
        }.bind(host: "127.0.0.1", port: 0).get()
        defer { server.close(promise: nil) }
        let first = FirstError(loop.makePromise())
        let client = try await ClientBootstrap(group: loop).channelInitializer { channel in
            channel.eventLoop.makeCompletedFuture {
                try channel.pipeline.syncOperations.addHandlers(SocketErrorHandler(), first)
            }
        }.connect(to: #require(server.localAddress)).get()
        client.writeAndFlush(ByteBuffer(string: "x"), promise: nil)
        let error = try #require(try await first.promise.futureResult.get())
        #expect(error.errnoCode == ECONNRESET && error.description.hasPrefix("the connection failed"))
    }
}
