import Glibc
import Listening
import NIOCore
import NIOHTTP1
import NIOPosix

/// A request over HTTP/2 that is no call, as for a page or with JSON: over a pair of sockets it goes to what serves HTTP/1.1, for
/// which the other end is a client's connection like any other. `RelayedConnection` tells it who the client is.
///
/// So there is one gateway, which knows one kind of connection. The detour costs about 0.2 ms, and such
/// requests are rare.
final class Passage: ChannelInboundHandler {
    typealias InboundIn = HTTPClientResponsePart
    typealias OutboundOut = HTTPClientRequestPart

    /// Of the connection and not of the request.
    private static let ownFields: Set<String> = [
        "connection", "keep-alive", "proxy-connection", "transfer-encoding", "upgrade", "expect", "te",
    ]
    private static let highWaterBytes = 1 << 20

    /// Nil once it is over for the client.
    private var stream: HTTP2Stream?
    private var context: ChannelHandlerContext?
    /// Until there is a connection.
    private var waiting: [HTTPClientRequestPart] = []
    private var isHeldBack = false

    private init(_ stream: HTTP2Stream) { self.stream = stream }

    /// Nil where it cannot be, which the client is told. `configure` adds what serves HTTP/1.1 to a channel that has its codecs.
    static func open(
        for stream: HTTP2Stream, _ request: RequestHead, on loop: any EventLoop, meter: ConnectionMeter?,
        origin: RelayedConnection, _ configure: @escaping @Sendable (any Channel) throws -> Void
    ) -> Passage? {
        func refuse(_ status: Int) -> Passage? {
            stream.respond(status, [])
            stream.endResponse()
            return nil
        }
        guard let head = head(request) else { return refuse(400) }
        var ends: [Int32] = [-1, -1]
        let kind = Int32(SOCK_STREAM.rawValue | SOCK_CLOEXEC.rawValue | SOCK_NONBLOCK.rawValue)
        // Both sockets count as connections of the client, or its streams could use up all descriptors.
        let (serverMeter, clientMeter) = (meter?.admitCompanion(), meter?.admitCompanion())
        let isAdmitted = meter == nil || serverMeter != nil && clientMeter != nil
        guard isAdmitted, socketpair(AF_UNIX, kind, 0, &ends) == 0 else {
            serverMeter?.release()
            clientMeter?.release()
            return refuse(isAdmitted ? 503 : 429)
        }
        clientMeter?.setInput(.exempt)
        clientMeter?.pausesReads = false
        let meters = NIOLoopBound((server: serverMeter, client: clientMeter), eventLoop: loop)
        let passage = Passage(stream)
        passage.write(.head(head))
        let server = ClientBootstrap(group: loop).channelInitializer { channel in
            channel.eventLoop.makeCompletedFuture {
                if let meter = meters.value.server { try channel.pipeline.syncOperations.addHandler(meter) }
                try channel.pipeline.syncOperations.addHandler(origin)
                try channel.pipeline.syncOperations.addHTTP1Codecs()
                try configure(channel)
            }
        }
        let bound = NIOLoopBound(passage, eventLoop: loop)
        let client = ClientBootstrap(group: loop).channelInitializer { channel in
            channel.eventLoop.makeCompletedFuture {
                if let meter = meters.value.client { try channel.pipeline.syncOperations.addHandler(meter) }
                try channel.pipeline.syncOperations.addHTTPClientHandlers(leftOverBytesStrategy: .dropBytes)
                try channel.pipeline.syncOperations.addHandler(bound.value)
            }
        }
        server.withConnectedSocket(ends[0]).whenFailure { _ in
            meters.value.server?.release()
            bound.value.breakOff()
        }
        client.withConnectedSocket(ends[1]).whenFailure { _ in
            meters.value.client?.release()
            bound.value.breakOff()
        }
        return passage
    }

    /// Nil where a part of it could be taken for something else in HTTP/1.1, where lines and spaces part them.
    private static func head(_ request: RequestHead) -> HTTPRequestHead? {
        var fields = request.metadata.entries.filter { !ownFields.contains($0.name) }
        if let authority = request.authority, request.metadata["host"] == nil {
            fields.append(("host", authority))
        }
        if !request.contentType.isEmpty { fields.append(("content-type", request.contentType)) }
        fields.append(("connection", "close"))
        let path = request.path ?? ""
        guard isToken(request.method), !path.isEmpty, path.utf8.allSatisfy({ $0 > 0x20 && $0 != 0x7F }),
            fields.allSatisfy({ isToken($0.name) && !$0.value.utf8.contains { $0 < 0x20 && $0 != 0x09 } })
        else { return nil }
        return HTTPRequestHead(
            version: .http1_1, method: HTTPMethod(rawValue: request.method), uri: path,
            headers: HTTPHeaders(fields))
    }

    /// RFC 9110, section 5.6.2.
    private static func isToken(_ text: String) -> Bool {
        !text.isEmpty
            && text.utf8.allSatisfy {
                switch $0 {
                case UInt8(ascii: "0")...UInt8(ascii: "9"), UInt8(ascii: "A")...UInt8(ascii: "Z"),
                    UInt8(ascii: "a")...UInt8(ascii: "z"):
                    true
                default: "!#$%&'*+-.^_`|~".utf8.contains($0)
                }
            }
    }

    // MARK: What the client sends

    func received(_ bytes: UnsafeRawBufferPointer) {
        write(.body(.byteBuffer(ByteBuffer(bytes: bytes))))
    }

    func halfClosed() { write(.end(nil)) }

    func cancelled() {
        stream = nil
        context?.close(promise: nil)
    }

    func drained() {
        guard isHeldBack else { return }
        isHeldBack = false
        context?.channel.setOption(.autoRead, value: true).whenFailure { _ in }
    }

    private func write(_ part: HTTPClientRequestPart) {
        guard stream != nil else { return }
        guard let context else { return waiting.append(part) }
        context.writeAndFlush(wrapOutboundOut(part), promise: nil)
    }

    // MARK: What is answered

    func channelActive(context: ChannelHandlerContext) {
        guard stream != nil else { return context.close(promise: nil) }
        self.context = context
        for part in waiting { write(part) }
        waiting = []
        context.fireChannelActive()
    }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        switch unwrapInboundIn(data) {
        case .head(let head):
            let fields = head.headers.map { ($0.name.lowercased(), $0.value) }
            stream?.respond(Int(head.status.code), fields.filter { !Self.ownFields.contains($0.0) })
        case .body(let bytes):
            stream?.append(Array(bytes.readableBytesView))
            guard let stream, stream.queuedBytes > Self.highWaterBytes, !isHeldBack else { return }
            isHeldBack = true
            context.channel.setOption(.autoRead, value: false).whenFailure { _ in }
        case .end:
            stream?.endResponse()
            stream = nil
            context.close(promise: nil)
        }
    }

    func errorCaught(context: ChannelHandlerContext, error: any Error) { context.close(promise: nil) }

    func channelInactive(context: ChannelHandlerContext) {
        self.context = nil
        breakOff()
        context.fireChannelInactive()
    }

    /// The client is to see that the end is missing.
    private func breakOff() {
        stream?.reset()
        stream = nil
    }
}
