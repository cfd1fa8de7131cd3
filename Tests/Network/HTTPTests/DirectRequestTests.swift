import NIOCore
import NIOEmbedded
import NIOHTTP1
import Testing

@testable import HTTP

@Suite("Requests that bypass NIO's HTTP handlers") struct DirectRequestTests {
    private static let get = "GET /a?b=c HTTP/1.1\r\nHost: x\r\nConnection: keep-alive\r\n\r\n"
    private static let put =
        "PUT /a HTTP/1.1\r\nhost: x:1\r\nX-Consul-Token: t\r\nContent-Length: 2\r\n\r\nab"

    /// Responds when the test says so, in the way that the request's target names.
    private final class Echo: HTTPRequests {
        unowned let connection: HTTPConnection
        var body: [UInt8] = []
        var waiting: HTTPRequestHead?

        init(_ connection: HTTPConnection) { self.connection = connection }

        func onHead(_ head: HTTPRequestHead) {
            body = []
            if head.uri == "/refused" { connection.refuse(.payloadTooLarge) }
        }

        func onBody(_ bytes: ByteBuffer) { body += bytes.readableBytesView }

        func onEnd(of head: HTTPRequestHead) {
            waiting = head
            if head.uri == "/now" { respond() }
        }

        func respond() {
            guard let head = waiting.take() else { return }
            let text = Array("\(head.method) \(head.uri) \(head.headers) ".utf8) + body
            switch head.uri {
            case "/large": connection.respond(.ok, [UInt8](repeating: 0x61, count: 40_000))
            case "/none": connection.respond(.noContent, [])
            case "/shared":
                connection.respond(
                    .ok, shared: SharedBody(text, isCompressed: false, onRelease: nil), type: "a/b", extra: []
                )
            case "/stream":
                connection.beginStream(.ok)
                connection.writeStream(text)
                connection.endResponse()
            default: connection.respond(.notFound, text, type: "a/b", extra: [("X-A", "1")])
            }
        }
    }

    /// Counts the requests that have passed NIO's decoder.
    private final class Counter: ChannelInboundHandler {
        typealias InboundIn = HTTPServerRequestPart
        var requests = 0

        func channelRead(context: ChannelHandlerContext, data: NIOAny) {
            if case .head = unwrapInboundIn(data) { requests += 1 }
            context.fireChannelRead(data)
        }
    }

    /// What a client receives for these reads. Nil among them lets the server respond.
    private func transcript(of reads: [String?], isDirect: Bool) throws -> (lines: [String], decoded: Int) {
        let (channel, counter) = (EmbeddedChannel(), Counter())
        defer { _ = try? channel.finish(acceptAlreadyClosed: true) }
        var echo: Echo?
        let connection = HTTPConnection {
            echo = Echo($0)
            return echo!
        }
        try channel.pipeline.syncOperations.configureHTTPServerPipeline(withErrorHandling: true)
        try channel.pipeline.syncOperations.addHandlers([counter, connection])
        if isDirect { try connection.serveDirectly() }
        channel.connect(to: try SocketAddress(ipAddress: "127.0.0.1", port: 1), promise: nil)
        var output = ""
        for read in reads + [String?](repeating: nil, count: reads.count) where channel.isActive {
            if let read { _ = try? channel.writeInbound(ByteBuffer(string: read)) } else { echo?.respond() }
            channel.embeddedEventLoop.run()
            while let bytes = try channel.readOutbound(as: ByteBuffer.self) {
                output += String(buffer: bytes)
            }
        }
        let lines = output.split(separator: "\r\n", omittingEmptySubsequences: false).map {
            $0.hasPrefix("Date: ") ? "Date" : String($0)
        }
        return (lines + ["open: \(channel.isActive)"], counter.requests)
    }

    @Test("ordinary requests reach no decoder, and get the same responses")
    func ordinary() throws {
        let reads = [Self.get, nil, Self.put, nil, "DELETE /shared HTTP/1.1\r\nHost: x\r\n\r\n", nil]
        let (direct, usual) = (
            try transcript(of: reads, isDirect: true), try transcript(of: reads, isDirect: false)
        )
        #expect(direct.decoded == 0 && usual.decoded == 3)
        #expect(direct.lines == usual.lines)
    }

    @Test("any sequence of requests and responses gives the client the same bytes")
    func sequences() throws {
        let targets = ["/now", "/large", "/none", "/shared", "/stream"].map {
            "GET \($0) HTTP/1.1\r\nHost: x\r\n\r\n"
        }
        let requests: [[String]] =
            ([Self.get, Self.put, Self.get + Self.put] + targets).map { [$0] } + [
                [String(Self.put.dropLast()), "b"], ["GET /a HTTP/1.1\r\nHo", "st: x\r\n\r\n"],
            ]
        let lastRequests = [
            "PUT /refused HTTP/1.1\r\nHost: x\r\nContent-Length: 1\r\n\r\na", "GET /a HTTP/1.1\r\n\r\n",
            "GET /a HTTP/1.1\r\nHost: x\r\nConnection: close\r\n\r\n", "nonsense\r\n\r\n", Self.get,
        ]
        var random = SeededNumbers(seed: 1)
        for _ in 0..<500 {
            var reads: [String?] = []
            for _ in 0..<Int.random(in: 0...3, using: &random) {
                reads += requests.randomElement(using: &random)!
                if Int.random(in: 0..<4, using: &random) > 0 { reads.append(nil) }
            }
            reads.append(lastRequests.randomElement(using: &random))
            let direct = try transcript(of: reads, isDirect: true)
            try #require(direct.lines == (try transcript(of: reads, isDirect: false)).lines, "\(reads)")
        }
    }

    @Test("NIO's decoder reads the same request from all bytes that count as a simple one")
    func sameAsDecoder() throws {
        let insertions = [
            "\r\n", "\n", " ", "\t", ":", "Content-Length: 2\r\n", "Content-Length: 0\r\n",
            "Upgrade: h2c\r\n",
            "Transfer-Encoding: chunked\r\n", "Proxy-Connection: close\r\n", "CONNECTION: close\r\n", "0",
            "+",
        ]
        var (random, accepted) = (SeededNumbers(seed: 2), 0)
        for round in 0..<30_000 {
            var bytes = Array((round % 2 == 0 ? Self.get : Self.put).utf8)
            for _ in 0..<Int.random(in: 1...2, using: &random) {
                let place = Int.random(in: bytes.indices, using: &random)
                switch Int.random(in: 0..<3, using: &random) {
                case 0: bytes[place] = UInt8.random(in: 0...0x80, using: &random)
                case 1: bytes.remove(at: place)
                default: bytes.insert(contentsOf: insertions.randomElement(using: &random)!.utf8, at: place)
                }
            }
            guard let request = SimpleRequest(ByteBuffer(bytes: bytes)) else { continue }
            accepted += 1
            let channel = EmbeddedChannel(handler: ByteToMessageHandler(HTTPRequestDecoder()))
            defer { _ = try? channel.finish() }
            // The second request shows that the decoder has ended the first one at the same byte.
            try channel.writeInbound(ByteBuffer(bytes: bytes + bytes))
            var parts: [HTTPServerRequestPart] = []
            while let part = try channel.readInbound(as: HTTPServerRequestPart.self) { parts.append(part) }
            let expected: [HTTPServerRequestPart] =
                [.head(request.head)] + (request.body.readableBytes > 0 ? [.body(request.body)] : []) + [
                    .end(nil)
                ]
            try #require(parts == expected + expected, "\(String(decoding: bytes, as: UTF8.self))")
            #expect(request.head.isKeepAlive)
        }
        #expect(accepted > 2_000)
    }
}
