import NIOCore
import NIOEmbedded
import NIOHTTP1
import Testing

@testable import HTTP

@Suite("Pipelined requests on a connection that ends") struct PipeliningTests {
    /// Delivers the unread input and closes the channel from within a flush, as a socket does that its peer has reset.
    private final class ResettingPeer: ChannelOutboundHandler {
        typealias OutboundIn = ByteBuffer
        private var flushesLeft: Int
        private let unread: String

        init(after flushes: Int, unread: String) { (flushesLeft, self.unread) = (flushes, unread) }

        func flush(context: ChannelHandlerContext) {
            flushesLeft -= 1
            guard flushesLeft == -1 else { return context.flush() }
            if !unread.isEmpty { context.fireChannelRead(NIOAny(ByteBuffer(string: unread))) }
            context.close(promise: nil)
        }
    }

    private static let slow = "GET /slow HTTP/1.1\r\nHost: x\r\n\r\n"
    private static let put = "PUT /put HTTP/1.1\r\nHost: x\r\nContent-Length: 2\r\n\r\nab"
    private static let expecting = put.replacing("Host", with: "Expect: 100-continue\r\nHost")
    private static let refused = "GET /refused HTTP/1.1\r\n\r\n"

    /// Sends the input in one piece, and returns the paths that were served. `/slow` makes the others queue up.
    private func serve(
        _ input: String, rules: HTTPConnection.Rules = .init(), resetAfter flushes: Int = .max,
        unread: String = ""
    ) throws -> [String] {
        let channel = EmbeddedChannel(handler: ResettingPeer(after: flushes, unread: unread))
        defer { _ = try? channel.finish(acceptAlreadyClosed: true) }
        let loop = channel.embeddedEventLoop
        var paths: [String] = []
        try channel.pipeline.syncOperations.configureHTTPServerPipeline(withErrorHandling: true)
        try channel.pipeline.syncOperations.addHandler(
            HTTPConnection(rules) { connection in
                Pages(on: connection) { head in
                    #expect(channel.isActive, "\(input.debugDescription), reset after \(flushes) flushes")
                    paths.append(head.uri)
                    let page = Page(text: "page")
                    return head.uri == "/slow" ? loop.submit { page } : loop.makeSucceededFuture(page)
                }
            })
        try channel.connect(to: SocketAddress(ipAddress: "127.0.0.1", port: 1)).wait()
        _ = try? channel.writeInbound(ByteBuffer(string: input))
        loop.advanceTime(by: .seconds(1))
        return paths
    }

    @Test("no request is served after a reset, whichever write notices it", arguments: 0..<7)
    func reset(flushes: Int) throws {
        let requests = [Self.slow, Self.put, Self.expecting, Self.refused, "GET / HTTP/2.0\r\n\r\n"]
        for second in requests {
            for third in requests {
                for rest in ["", "GE", "\0", String(Self.expecting.dropLast())] {
                    #expect(
                        try serve(Self.slow + second + third + rest, resetAfter: flushes).first == "/slow")
                }
            }
        }
    }

    @Test("input that a failed write uncovers is not parsed", arguments: 0..<5, ["\u{1} /\r\n\r\n", put])
    func unreadInput(flushes: Int, unread: String) throws {
        let input = Self.slow + Self.expecting + Self.expecting
        #expect(
            try serve(input, resetAfter: flushes, unread: unread) == serve(input, resetAfter: flushes))
    }

    @Test("no request is served after a response that closes the connection")
    func lastResponse() throws {
        #expect(try serve(Self.slow + Self.put) == ["/slow", "/put"])
        #expect(try serve(Self.slow + Self.refused + Self.put) == ["/slow"])
        #expect(try serve(Self.slow + Self.put, rules: .init(servesOne: true)) == ["/slow"])
    }
}
