import GRPC
import GRPCTestSupport
import NIOCore
import NIOPosix
import Testing

/// What a program written for 0.1.0 does, with expectations. Much of what it calls is deprecated; who calls it by this
/// protocol is not warned of that.
protocol EarlierProgram: Sendable {
    func run() async throws
}

@Suite("gRPC, written for 0.1.0") struct EarlierProgramTests {
    @Test(
        "it finds what it calls, and sees what it saw",
        arguments: [ServesWithLimits(), CallsItsService()] as [any EarlierProgram])
    func runs(program: any EarlierProgram) async throws { try await program.run() }
}

struct ServesWithLimits: EarlierProgram {
    @available(*, deprecated)
    func run() async throws {
        var options = GRPCServer.Options()
        options.maxConnections = 1
        options.backlog += 1
        options.readBytes /= 2
        options.writeHighWaterBytes /= 2
        options.writeLowWaterBytes /= 2
        let listening = options.listening
        #expect(listening.backlog == 1025 && listening.readBytes == 32 << 10)
        #expect(listening.writeHighWaterBytes == 512 << 10 && listening.writeLowWaterBytes == 128 << 10)

        let group = MultiThreadedEventLoopGroup.singleton
        let server = try await GRPCServer.bind(
            to: [try SocketAddress(ipAddress: "127.0.0.1", port: 0)], group: group, options: options
        ) { _ in EchoService() }
        let client = try await GRPCTestClient.connect(to: server.localAddresses[0])
        let reply = try await client.unary("/test.Echo/Unary", [1])
        #expect(reply.messages == [[1]] && server.connectionCount == 1)
        let oneMore = try await ClientBootstrap(group: group).connect(to: server.localAddresses[0]).get()
        try await oneMore.closeFuture.get()
        try await client.close()
        await server.stop(grace: .zero)
        #expect(server.connectionCount == 0)
    }
}

/// Its calls know neither of messages in parts nor of their connection, and its connection of no certificate.
struct CallsItsService: EarlierProgram {
    @available(*, deprecated)
    private final class Call: GRPCCall {
        private(set) var sent: [[UInt8]] = []
        private(set) var status: GRPCStatus?
        let queuedBytes = 0
        let timeoutNanoseconds: Int64? = nil

        func send(_ message: UnsafeRawBufferPointer) { sent.append(Array(message)) }
        func finish(_ status: GRPCStatus) { self.status = status }
    }

    private final class Connection: GRPCConnection {
        let eventLoop: any EventLoop = MultiThreadedEventLoopGroup.singleton.next()
        let remoteAddress: SocketAddress? = nil

        func flush() {}
        func close() {}
    }

    @available(*, deprecated)
    func run() throws {
        let (call, other) = (Call(), Call())
        let receiver = EchoService().open(call, path: "/test.Echo/Unary", metadata: GRPCMetadata())
        [UInt8]("hello".utf8).withUnsafeBytes { receiver?.received($0) }
        receiver?.halfClosed()
        #expect(call.sent == [[UInt8]("hello".utf8)] && call.status == .ok)
        #expect(call.connection == call.connection && call.connection != other.connection)
        #expect(Connection().clientCertificate == nil)
    }
}
