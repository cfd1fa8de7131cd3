import NIOCore
import NIOEmbedded
import NIOHTTP1

@testable import ConsulDialect
@testable import HTTP

extension FuzzTarget {
    static let httpTarget = FuzzTarget(
        name: "http-target",
        texts: [
            "/v1/kv/a%2Fb?recurse&index=7&wait=1s", "http://host:80/v1/../v1//health/service/web/?tag=a+b%21",
            "/v1/agent/check/pass/id?note=", "/v1/acl/token/self", "/v1/operator/raft/configuration",
        ]
    ) { text in
        _ = QueryParameters(uri: text).sortedText
        _ = RequestTarget(.OPTIONS, text)
        let target = RequestTarget(.GET, text)
        if case .path(let path) = target { _ = ConsulRoute(path: path) }
        if case .malformed = target { throw RefusedInput() }
    }

    /// The first byte sets the size of the reads in which the rest arrives. From 128 on, simple requests are served
    /// directly.
    static let httpConnection: FuzzTarget = FuzzTarget(name: "http-connection") {
        [
            "GET /a?b=c HTTP/1.1\r\nHost: x\r\nAccept-Encoding: br, gzip;q=0.5\r\n\r\nHEAD / HTTP/1.0\r\n\r\n",
            "PUT /a HTTP/1.1\r\nHost: x\r\nExpect: 100-continue\r\nContent-Length: 2\r\n\r\nab",
            "POST /a HTTP/1.1\r\nHost: x\r\nTransfer-Encoding: chunked\r\n\r\n1\r\na\r\n0\r\nT: v\r\n\r\n",
            "GET / HTTP/1.1\r\nHost: [::1]:1\r\nConnection: Upgrade\r\nUpgrade: h2c\r\n\r\n",
            "GET / HTTP/1.0\r\nConnection: keep-alive\r\n\r\nOPTIONS * HTTP/1.1\r\nHost: x\r\n\r\n",
        ].flatMap { [[40] + Array($0.utf8), [200] + Array($0.utf8)] }
    } parse: { input in
        guard let first = input.first else { throw RefusedInput() }
        let channel = EmbeddedChannel()
        defer { _ = try? channel.finish(acceptAlreadyClosed: true) }
        let loop = channel.embeddedEventLoop
        var requests = 0
        try channel.pipeline.syncOperations.configureHTTPServerPipeline(withErrorHandling: true)
        try channel.pipeline.syncOperations.addHandler(
            HTTPConnection(.init(patience: .seconds(1))) { connection in
                Pages(on: connection) { _ in
                    requests += 1
                    // The page is long enough to be compressed.
                    return loop.makeSucceededFuture(Page(text: String(repeating: "a", count: 1500)))
                }
            })
        if first >= 128 {
            try channel.pipeline.syncOperations.handler(type: HTTPConnection.self).serveDirectly()
        }
        // An embedded channel only records the address.
        channel.connect(to: try SocketAddress(ipAddress: "127.0.0.1", port: 1), promise: nil)
        var rest = input.dropFirst()
        while !rest.isEmpty, channel.isActive {
            _ = try? channel.writeInbound(ByteBuffer(bytes: rest.prefix(Int(first) + 1)))
            rest = rest.dropFirst(Int(first) + 1)
            loop.run()
        }
        loop.advanceTime(by: .seconds(2))
        if requests == 0 { throw RefusedInput() }
    }

    static let simpleRequest: FuzzTarget = FuzzTarget(name: "http-simple") {
        [
            "GET /a?b=c HTTP/1.1\r\nHost: x\r\nConnection: keep-alive\r\n\r\n",
            "PUT /a HTTP/1.1\r\nhost: x:1\r\nX-Consul-Token: t\r\nContent-Length: 2\r\n\r\nab",
        ].map { Array($0.utf8) }
    } parse: { input in
        guard let request = SimpleRequest(ByteBuffer(bytes: input)) else { throw RefusedInput() }
        let channel = EmbeddedChannel(handler: ByteToMessageHandler(HTTPRequestDecoder()))
        defer { _ = try? channel.finish() }
        // The second request shows that the decoder has ended the first one at the same byte.
        _ = try? channel.writeInbound(ByteBuffer(bytes: input + input))
        var parts: [HTTPServerRequestPart] = []
        while let part = try channel.readInbound(as: HTTPServerRequestPart.self) { parts.append(part) }
        let body: [HTTPServerRequestPart] = request.body.readableBytes > 0 ? [.body(request.body)] : []
        let expected = [.head(request.head)] + body + [.end(nil)]
        try BrokenInvariant.unless(parts == expected + expected, "NIO's decoder reads another request")
    }
}
