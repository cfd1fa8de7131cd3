import Glibc
import NIOCore
import NIOHTTP1
import NIOPosix
import Runtime
import TLS

/// An HTTP/1.1 connection for a thread that may block. It carries one request at a time, and can carry many.
///
/// All methods throw `MemberCall.Failure` without a status.
package final class HTTPClientConnection {
    /// Each piece of a request's body must leave within the timeout.
    private static let pieceBytes: Int = 256 << 10

    private let channel: any Channel
    private let reader: ResponseReader
    private let timeoutSeconds: Int64
    private var parts: ArraySlice<HTTPClientResponsePart> = []
    private var keepsAlive: Bool = true
    private var isIdle: Bool = true

    /// Connects with the settings of `call`.
    package init(_ call: MemberCall) throws {
        let (reader, encryption, name) = (
            ResponseReader(), call.encryption, call.certifiedName ?? call.url.host
        )
        let bootstrap = ClientBootstrap(group: MultiThreadedEventLoopGroup.singleton.next())
            .connectTimeout(.seconds(min(10, call.patienceSeconds)))
            .channelInitializer { channel in
                channel.eventLoop.makeCompletedFuture {
                    try channel.pipeline.syncOperations.addHTTPClientHandlers()
                    try channel.pipeline.syncOperations.addHandler(reader)
                    try encryption?.encrypt(channel, host: name)
                }
            }
        (self.reader, timeoutSeconds) = (reader, call.patienceSeconds)
        do {
            if let socket: Int32 = call.connectedSocket {
                channel = try bootstrap.withConnectedSocket(socket).wait()
            } else if let path: String = call.url.socketPath {
                guard let socket: Int32 = UnixSocket.connect(.stream, to: path) else {
                    throw MemberCall.Failure(reason: String(cString: strerror(errno)))
                }
                channel = try bootstrap.withConnectedSocket(socket).wait()
            } else {
                channel = try bootstrap.connect(host: call.url.host, port: Int(call.url.port)).wait()
                channel.enableKeepAlive()
            }
        } catch {
            throw error as? MemberCall.Failure ?? MemberCall.Failure(reason: Runtime.reason(of: error))
        }
    }

    deinit { channel.close(promise: nil) }

    /// Whether the last response has been read to its end, and the server has not closed the connection.
    package var isReusable: Bool { isIdle && keepsAlive && channel.isActive }

    /// Returns the head of the response. Its body follows in `readBody`.
    package func send(_ method: HTTPMethod, _ target: String, headers: [(String, String)], body: [UInt8])
        throws
        -> HTTPResponseHead
    {
        isIdle = false
        let head = HTTPRequestHead(
            version: .http1_1, method: method, uri: target,
            headers: HTTPHeaders([("Content-Length", "\(body.count)")] + headers))
        channel.write(HTTPClientRequestPart.head(head), promise: nil)
        var rest: ArraySlice<UInt8> = body[...]
        // A server may refuse a request and close the connection before it has read the body, so a failure is left to the reader.
        while rest.count > Self.pieceBytes, write(rest.prefix(Self.pieceBytes)) {
            rest = rest.dropFirst(Self.pieceBytes)
        }
        if rest.count <= Self.pieceBytes {
            channel.write(HTTPClientRequestPart.body(.byteBuffer(ByteBuffer(bytes: rest))), promise: nil)
            channel.writeAndFlush(HTTPClientRequestPart.end(nil), promise: nil)
        }
        guard case .head(let response) = try nextPart() else { throw ResponseReader.invalidResponse }
        keepsAlive = response.isKeepAlive && rest.count <= Self.pieceBytes
        return response
    }

    /// Nil at the end of the response.
    package func readBody() throws -> [UInt8]? {
        guard case .body(let buffer) = try nextPart() else {
            isIdle = true
            return nil
        }
        return [UInt8](buffer: buffer)
    }

    private func write(_ piece: ArraySlice<UInt8>) -> Bool {
        let timeout: Scheduled<Void> = channel.eventLoop.scheduleTask(in: .seconds(timeoutSeconds)) {
            [reader, timeoutSeconds] in reader.fail("the server took no data for \(timeoutSeconds) s")
        }
        defer { timeout.cancel() }
        return
            (try? channel.writeAndFlush(HTTPClientRequestPart.body(.byteBuffer(ByteBuffer(bytes: piece))))
            .wait()) != nil
    }

    private func nextPart() throws -> HTTPClientResponsePart {
        while parts.isEmpty {
            let loop: any EventLoop = channel.eventLoop
            parts = try loop.flatSubmit { [reader, timeoutSeconds] in
                reader.take(within: timeoutSeconds, on: loop)
            }.wait()[...]
        }
        return parts.removeFirst()
    }
}

/// Buffers a bounded part of a response until the waiting thread takes it. Only its event loop uses it.
private final class ResponseReader: ChannelDuplexHandler, @unchecked Sendable {
    typealias InboundIn = HTTPClientResponsePart
    typealias OutboundIn = HTTPClientRequestPart

    static let invalidResponse = MemberCall.Failure(reason: "the server did not send a valid HTTP response")
    private static let earlyEnd: String = "the server closed the connection without a complete response"
    private static let maxBufferedBytes: Int = 1 << 20

    private var context: ChannelHandlerContext?
    private var parts: [HTTPClientResponsePart] = []
    private var bufferedBytes: Int = 0
    private var isReadHeld: Bool = false
    private var failure: MemberCall.Failure?
    private var waiting: (promise: EventLoopPromise<[HTTPClientResponsePart]>, timeout: Scheduled<Void>)?

    func take(within seconds: Int64, on loop: any EventLoop) -> EventLoopFuture<[HTTPClientResponsePart]> {
        let promise: EventLoopPromise<[HTTPClientResponsePart]> = loop.makePromise()
        waiting = (
            promise,
            loop.scheduleTask(in: .seconds(seconds)) { self.fail("the server sent no data for \(seconds) s") }
        )
        deliver()
        return promise.futureResult
    }

    func fail(_ reason: String) {
        if failure == nil { failure = MemberCall.Failure(reason: reason) }
        deliver()
        context.take()?.close(promise: nil)
    }

    /// What has arrived before a failure comes first.
    private func deliver() {
        guard !parts.isEmpty || failure != nil, let (promise, timeout) = waiting.take() else { return }
        timeout.cancel()
        if parts.isEmpty, let failure { return promise.fail(failure) }
        bufferedBytes = 0
        promise.succeed(exchange(&parts, with: []))
        if exchange(&isReadHeld, with: false) { context?.read() }
    }

    func handlerAdded(context: ChannelHandlerContext) { self.context = context }
    func handlerRemoved(context: ChannelHandlerContext) { self.context = nil }

    func read(context: ChannelHandlerContext) {
        if bufferedBytes < Self.maxBufferedBytes { context.read() } else { isReadHeld = true }
    }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        let part: HTTPClientResponsePart = unwrapInboundIn(data)
        if case .body(let buffer) = part { bufferedBytes += buffer.readableBytes }
        parts.append(part)
    }

    func channelReadComplete(context: ChannelHandlerContext) { deliver() }

    func errorCaught(context: ChannelHandlerContext, error: any Error) {
        guard error as? HTTPParserError != .invalidEOFState else { return fail(Self.earlyEnd) }
        fail(error is HTTPParserError ? Self.invalidResponse.reason : Runtime.reason(of: error))
    }

    func channelInactive(context: ChannelHandlerContext) {
        fail(Self.earlyEnd)
    }
}
