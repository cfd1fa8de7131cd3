import NIOCore
import NIOEmbedded
import NIOHTTP1
import Testing

@testable import HTTP

@Suite("Pages over HTTP/1") struct PagesTests {
    /// One connection, whose pages say what was asked for, or wait until the test gives them.
    private final class World {
        let channel = EmbeddedChannel()
        var waiting: [EventLoopPromise<Page>] = []
        var isHeldBack = false

        init(_ rules: HTTPConnection.Rules = .init()) throws {
            let pipeline = channel.pipeline.syncOperations
            try pipeline.configureHTTPServerPipeline(withErrorHandling: true)
            try pipeline.addHandler(
                HTTPConnection(rules) { connection in
                    Pages(on: connection) { [unowned self] head in
                        let promise = channel.eventLoop.makePromise(of: Page.self)
                        if isHeldBack {
                            waiting.append(promise)
                        } else {
                            promise.succeed(Page(text: "\(head.method) \(head.uri)\n"))
                        }
                        return promise.futureResult
                    }
                })
            try channel.connect(to: SocketAddress(ipAddress: "127.0.0.1", port: 1)).wait()
        }

        func ask(_ text: String) throws {
            try channel.writeInbound(ByteBuffer(string: text.replacing("\n", with: "\r\n") + "\r\n\r\n"))
            channel.embeddedEventLoop.run()
        }

        func answer() throws -> String {
            var text = ""
            while let bytes = try channel.readOutbound(as: ByteBuffer.self) { text += String(buffer: bytes) }
            return text
        }

        deinit { _ = try? channel.finish(acceptAlreadyClosed: true) }
    }

    @Test("a connection serves one request after the other, and who asks for the head gets no body")
    func several() throws {
        let world = try World()
        try world.ask("GET /a HTTP/1.1\nHost: x")
        let first = try world.answer()
        #expect(first.hasPrefix("HTTP/1.1 200 OK\r\n") && first.hasSuffix("\r\n\r\nGET /a\n"))
        #expect(first.contains("Content-Length: 7\r\n") && !first.contains("Connection:"))
        try world.ask("HEAD /b HTTP/1.1\nHost: x")
        let second = try world.answer()
        #expect(second.contains("Content-Length: 8\r\n") && second.hasSuffix("\r\n\r\n"))
        #expect(world.channel.isActive)
    }

    @Test("a connection for one request ends with the answer, which says so")
    func one() throws {
        let world = try World(.init(servesOne: true))
        try world.ask("GET /a HTTP/1.1\nHost: x")
        #expect(try world.answer().contains("Connection: close\r\n") && !world.channel.isActive)
    }

    @Test("who asks nothing for too long is let go, and nobody who waits for an answer")
    func patience() throws {
        let silent = try World(.init(patience: .seconds(30)))
        silent.channel.embeddedEventLoop.advanceTime(by: .seconds(29))
        #expect(silent.channel.isActive)
        silent.channel.embeddedEventLoop.advanceTime(by: .seconds(1))
        #expect(!silent.channel.isActive)

        let waiting = try World(.init(patience: .seconds(30)))
        waiting.isHeldBack = true
        try waiting.ask("GET /a HTTP/1.1\nHost: x")
        waiting.channel.embeddedEventLoop.advanceTime(by: .seconds(100))
        #expect(waiting.channel.isActive)
        waiting.waiting[0].succeed(Page(.notFound, text: "none\n"))
        #expect(try waiting.answer().hasPrefix("HTTP/1.1 404 Not Found\r\n"))
        waiting.channel.embeddedEventLoop.advanceTime(by: .seconds(30))
        #expect(!waiting.channel.isActive)
    }

    @Test("a page that cannot be made is an answer, and one that comes after its client has gone is dropped")
    func gone() throws {
        let world = try World()
        world.isHeldBack = true
        try world.ask("GET /a HTTP/1.1\nHost: x")
        world.waiting[0].fail(ChannelError.eof)
        #expect(try world.answer().hasPrefix("HTTP/1.1 500 "))
        try world.ask("GET /b HTTP/1.1\nHost: x")
        try world.channel.close().wait()
        world.waiting[1].succeed(Page(text: "late"))
        #expect(try world.channel.readOutbound(as: ByteBuffer.self) == nil)
    }

    @Test(
        "what is no request of HTTP/1 is refused, and the connection ends",
        arguments: [
            ("GET / HTTP/1.1", "400 Bad Request: missing required Host header"),
            ("GET / HTTP/1.1\nHost: x\nHost: y", "400 Bad Request: too many Host headers"),
            ("GET / HTTP/1.1\nHost: x\nExpect: wonders", "417 Expectation Failed"),
        ])
    func refused(request: String, reason: String) throws {
        let world = try World()
        try world.ask(request)
        let answer = try world.answer()
        #expect(answer.hasSuffix("\r\n\r\n" + reason) && answer.contains("Connection: close\r\n"))
    }
}
