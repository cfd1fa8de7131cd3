import Listening
import NIOCore
import NIOHTTP1

/// One connection over HTTP/1.1: hands requests to what serves them, and writes the responses.
///
/// NIO's pipeline handler in front of it hands over one request at a time, the next when the response to the
/// last has ended. Used on the connection's event loop only.
///
/// No web framework stands here: an answer of one line takes 37 to 50 µs of CPU, where Hummingbird 2.28 takes
/// 62 to 136 µs and would add more than ten packages to every build.
package final class HTTPConnection: ChannelInboundHandler, RemovableChannelHandler {
    package typealias InboundIn = HTTPServerRequestPart
    package typealias OutboundOut = HTTPServerResponsePart

    package struct Rules {
        /// How long a client may take until its request is complete. Nil for as long as it likes.
        package var patience: TimeAmount?
        /// The connection ends with the answer to its first request.
        package var servesOne = false
        /// Compresses large answers, which would keep the event loop too long. Without it they leave as they are.
        package var background: ReadPool?

        package init(
            patience: TimeAmount? = nil, servesOne: Bool = false, background: ReadPool? = nil
        ) {
            self.patience = patience
            self.servesOne = servesOne
            self.background = background
        }
    }

    /// A response that is produced piece by piece goes on below so many bytes that the kernel has not taken.
    package static let lowWaterBytes = 65_536

    /// Every listener has the check unless it replaces it. Nil is only for a port that no browser can reach.
    package var browserCheck: BrowserCheck? = BrowserCheck()
    private let rules: Rules
    /// Nil when the connection is over: it has kept this one, and is kept by it.
    private var requests: (any HTTPRequests)?
    private var context: ChannelHandlerContext!
    /// The request that is being read or answered.
    package private(set) var head: HTTPRequestHead?
    private var responseHasBegun = false
    /// Set when the response begins: whether another request may follow on the connection.
    private var keepsConnection = false
    /// There may be bytes of the client that nobody will read.
    private var abandonsInput = false
    private var isDraining = false
    private var isEnding = false
    /// No request may be served after the last response (RFC 9112, 9.6), although the client may have sent more.
    private var hasSentLastResponse: Bool = false
    private var timer: Scheduled<Void>?
    private var meter: HTTPRequestMeter?
    private var direct: DirectRequestHandler?
    private var uncompressed: PendingResponse?
    /// The end of a response waits until the client has read enough, and the next request waits behind it.
    private var isEndDeferred: Bool = false
    private var deferredEndPromise: EventLoopPromise<Void>?
    /// Bytes written and not yet taken by the kernel.
    package private(set) var unwrittenBytes = 0

    /// - Parameter serve: makes what serves the requests of this connection.
    package init(_ rules: Rules = Rules(), serve: (HTTPConnection) -> any HTTPRequests) {
        self.rules = rules
        requests = serve(self)
    }

    /// Nil once the connection has ended.
    package var channel: (any Channel)? { context?.channel }

    package func handlerAdded(context: ChannelHandlerContext) {
        self.context = context
        ReentrantReadFilter.add(to: context.channel)
        meter = HTTPRequestMeter.add(to: context.channel)
        awaitRequest()
    }

    /// Lets simple requests and their responses bypass the handlers between the socket and this one; see
    /// `DirectRequestHandler`. None of them may restrict requests or change responses, and `HTTPRequests.headers(for:)`
    /// must be empty. Call this before the connection reads.
    package func serveDirectly() throws {
        guard let pipeline: ChannelPipeline.SynchronousOperations = context?.pipeline.syncOperations else {
            return
        }
        let handler: DirectRequestHandler = DirectRequestHandler(for: self)
        try pipeline.addHandler(
            handler, position: .before(try pipeline.handler(type: HTTPResponseEncoder.self)))
        direct = handler
    }

    package func handlerRemoved(context: ChannelHandlerContext) {
        direct = nil
        abandon()
        timer?.cancel()
        requests = nil
        self.context = nil
        writeDeferredEnd()
    }

    package func channelWritabilityChanged(context: ChannelHandlerContext) {
        // The channel reports this from within a flush, where the next request must not begin.
        if isEndDeferred, context.channel.isWritable {
            context.eventLoop.assumeIsolated().execute { [self] in writeDeferredEnd() }
        }
        context.fireChannelWritabilityChanged()
    }

    package func channelInactive(context: ChannelHandlerContext) {
        abandon()
        context.fireChannelInactive()
    }

    package func errorCaught(context: ChannelHandlerContext, error: any Error) {
        abandon()
        context.close(promise: nil)
    }

    package func userInboundEventTriggered(context: ChannelHandlerContext, event: Any) {
        browserCheck?.note(event)
        if let draining = event as? ClientListener.Draining, !isDraining {
            isDraining = true
            requests?.onDraining()
            // A request may be on its way, and its answer can say that the connection ends.
            context.eventLoop.assumeIsolated().scheduleTask(in: draining.linger) {
                [weak self] in
                guard let self, head == nil else { return }
                self.context?.close(promise: nil)
            }
        }
        context.fireUserInboundEventTriggered(event)
    }

    package func channelReadComplete(context: ChannelHandlerContext) {
        guard direct?.isReplaying != true else { return }
        onReadComplete()
        context.fireChannelReadComplete()
    }

    func onReadComplete() { requests?.onReadComplete() }

    private func abandon() {
        head = nil
        uncompressed?.discard()
        uncompressed = nil
        requests?.onAbandon()
    }

    private func awaitRequest() {
        guard let patience = rules.patience, let context else { return }
        let channel = context.channel
        timer = context.eventLoop.scheduleTask(in: patience) { channel.close(promise: nil) }
    }

    // MARK: Requests

    package func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        if direct?.isReplaying != true { receive(unwrapInboundIn(data)) }
    }

    func receive(_ part: HTTPServerRequestPart) {
        // When a write finds the connection closed, NIO's handlers release their pipelined requests out of turn, some of them
        // even before `channelInactive` arrives here. A response to one would violate a precondition of those handlers.
        guard !hasSentLastResponse, channel?.isActive == true else { return }
        switch part {
        case .head(let head):
            self.head = head
            responseHasBegun = false
            if let refusal = HTTPRefusal(head) { return refuse(refusal.status, refusal.reason) }
            if let channel,
                let refusal = browserCheck?.refusal(
                    of: head, on: channel, isForPage: requests?.isForPage(head) == true)
            {
                return refuse(refusal.status, refusal.reason)
            }
            requests?.onHead(head)
        case .body(let bytes): if head != nil { requests?.onBody(bytes) }
        case .end:
            timer?.cancel()
            if let head { requests?.onEnd(of: head) }
        }
    }

    /// Tells a client that waits for it that the body of its request is wanted.
    package func askForBody() {
        guard let head, head.headers.contains(name: "expect"), !head.isOld else { return }
        context?.writeAndFlush(
            wrapOutboundOut(.head(HTTPResponseHead(version: head.version, status: .continue))), promise: nil)
    }

    /// The request is wrong before it is about anything; nothing more of it is read.
    package func refuse(_ status: HTTPResponseStatus, _ reason: String? = nil) {
        abandonsInput = true
        let text = "\(status.code) \(status.reasonPhrase)" + (reason.map { ": " + $0 } ?? "")
        respond(status, Array(text.utf8), type: "text/plain; charset=utf-8")
    }

    /// As `refuse`, with an answer of one's own.
    package func refuse(
        _ status: HTTPResponseStatus, _ body: [UInt8], type: String, extra: [(String, String)] = []
    ) {
        abandonsInput = true
        respond(status, body, type: type, extra: extra)
    }

    // MARK: Responses

    /// Without `byteCount` the end of the body shows only where HTTP can say so, or by that of the connection.
    private func beginResponse(
        to head: HTTPRequestHead, _ status: HTTPResponseStatus, type: String?, extra: [(String, String)],
        byteCount: Int?
    ) {
        direct?.fallBack()
        responseHasBegun = true
        var headers = requests?.headers(for: head) ?? HTTPHeaders()
        headers.reserveCapacity(headers.count + extra.count + 4)
        if let type { headers.add(name: "Content-Type", value: type) }
        for (name, value) in extra { headers.add(name: name, value: value) }
        headers.add(name: "Date", value: HTTPDate.now)
        if let byteCount { headers.add(name: "Content-Length", value: String(byteCount)) }
        let isOld = head.isOld
        keepsConnection =
            head.isKeepAlive && !isDraining && !abandonsInput && !rules.servesOne
            && (byteCount != nil || !isOld)
            && head.allowsNextRequest
        // Each version has the other as its rule.
        if keepsConnection == isOld {
            headers.add(name: "Connection", value: keepsConnection ? "keep-alive" : "close")
        }
        let version = isOld ? HTTPVersion.http1_0 : .http1_1
        write(.head(HTTPResponseHead(version: version, status: status, headers: headers)))
    }

    /// Answers the request, unless it has an answer.
    package func respond(
        _ status: HTTPResponseStatus, _ body: [UInt8], type: String? = nil, extra: [(String, String)] = []
    ) {
        guard let head, !responseHasBegun else { return }
        guard type != nil, body.count >= Gzip.leastBytes, Gzip.isAccepted(by: head.headers),
            body.count <= Gzip.mostBytesAtOnce || rules.background != nil
        else { return respond(to: head, status, body, type: type, extra: extra) }
        let extra = extra + [("Content-Encoding", "gzip"), ("Vary", "Accept-Encoding")]
        guard body.count > Gzip.mostBytesAtOnce, let background = rules.background else {
            return respond(to: head, status, Gzip.compress(body), type: type, extra: extra)
        }
        responseHasBegun = true
        let pending = PendingResponse(body, byteCount: body.count, meter: ConnectionMeter.of(context.channel))
        uncompressed = pending
        pending.convert(in: background, for: ObjectIdentifier(self), on: context.eventLoop) {
            Gzip.compress($0)
        } completion: { [self] compressed in
            uncompressed = nil
            // Its client may be gone.
            guard self.head != nil else { return }
            respond(to: head, status, compressed, type: type, extra: extra)
        }
    }

    private func respond(
        to head: HTTPRequestHead, _ status: HTTPResponseStatus, _ body: [UInt8], type: String?,
        extra: [(String, String)]
    ) {
        if body.withUnsafeBytes({ respondDirectly(status, $0, type: type, extra: extra) }) { return }
        beginResponse(to: head, status, type: type, extra: extra, byteCount: body.count)
        if !body.isEmpty, head.method != .HEAD { write(.body(.byteBuffer(ByteBuffer(bytes: body)))) }
        endResponse()
    }

    /// Answers the request with a large body, without copying it unless it is to be compressed.
    package func respond(
        _ status: HTTPResponseStatus, pieces: [ByteBuffer], type: String, extra: [(String, String)]
    ) {
        guard let head, !responseHasBegun else { return }
        guard !acceptsGzip else { return respond(status, pieces.joinedBytes, type: type, extra: extra) }
        beginResponse(to: head, status, type: type, extra: extra, byteCount: pieces.byteCount)
        for piece: ByteBuffer in pieces where head.method != .HEAD { write(.body(.byteBuffer(piece))) }
        endResponse()
    }

    /// Returns false if the response has to go through NIO's handlers.
    private func respondDirectly(
        _ status: HTTPResponseStatus, _ body: UnsafeRawBufferPointer, type: String?, extra: [(String, String)]
    ) -> Bool {
        guard let direct, !isDraining, !abandonsInput, !rules.servesOne,
            direct.canRespond(status, bodyBytes: body.count)
        else { return false }
        (head, responseHasBegun) = (nil, true)
        requests?.onResponseEnd()
        awaitRequest()
        direct.respond(status, body, type: type, extra: extra)
        return true
    }

    /// Whether the client of the current request accepts a compressed response.
    package var acceptsGzip: Bool { head.map { Gzip.isAccepted(by: $0.headers) } ?? false }

    /// Answers the request with a body that other connections send as well.
    package func respond(
        _ status: HTTPResponseStatus, shared body: SharedBody, type: String, extra: [(String, String)]
    ) {
        guard let head, !responseHasBegun else { return }
        let coding: [(String, String)] =
            body.isCompressed ? [("Content-Encoding", "gzip"), ("Vary", "Accept-Encoding")] : []
        let isSent: Bool = body.bytes.withUnsafeReadableBytes {
            respondDirectly(status, $0, type: type, extra: extra + coding)
        }
        guard !isSent else { return }
        beginResponse(
            to: head, status, type: type, extra: extra + coding, byteCount: body.bytes.readableBytes)
        write(body.bytes, of: body)
    }

    /// A body that its creator counts is written in pieces. Otherwise a thousand connections would count it a
    /// thousand times, and the memory limit would close them although they read.
    private func write(_ bytes: ByteBuffer, of body: SharedBody) {
        guard let context, head != nil else { return }
        var rest: ByteBuffer = bytes
        guard body.isCounted, rest.readableBytes > Self.lowWaterBytes,
            let piece: ByteBuffer = rest.readSlice(length: Self.lowWaterBytes)
        else {
            // A slice would keep the whole body in memory after its creator has stopped counting it.
            let isSlice: Bool = rest.readableBytes < body.bytes.readableBytes
            if rest.readableBytes > 0 {
                write(.body(.byteBuffer(isSlice ? ByteBuffer(bytes: rest.readableBytesView) : rest)))
            }
            return endResponse()
        }
        let eventLoop: any EventLoop = context.eventLoop
        context.writeAndFlush(wrapOutboundOut(.body(.byteBuffer(piece)))).assumeIsolated().whenSuccess {
            // This runs within a flush, where the next request must not begin.
            eventLoop.assumeIsolated().execute { [rest] in self.write(rest, of: body) }
        }
    }

    /// Answers the request in words.
    package func respondText(_ status: HTTPResponseStatus, _ text: String, extra: [(String, String)] = []) {
        respond(
            status, Array(text.utf8), type: "text/plain; charset=utf-8",
            extra: extra + [("X-Content-Type-Options", "nosniff")])
    }

    /// What was asked for has another address.
    package func respondMoved(to location: String) {
        guard let head else { return }
        guard head.method == .GET || head.method == .HEAD else {
            return respond(.movedPermanently, [], extra: [("Location", location)])
        }
        let signs: [Character: String] = [
            "&": "&amp;", "<": "&lt;", ">": "&gt;", "\"": "&#34;", "'": "&#39;",
        ]
        let link = location.map { signs[$0] ?? String($0) }.joined()
        respond(
            .movedPermanently, Array("<a href=\"\(link)\">Moved Permanently</a>.\n\n".utf8),
            type: "text/html; charset=utf-8", extra: [("Location", location)])
    }

    /// Begins a response of unknown length; `endResponse` ends it.
    package func beginStream(
        _ status: HTTPResponseStatus, type: String = "application/json", extra: [(String, String)] = []
    ) {
        guard let head, !responseHasBegun else { return }
        beginResponse(to: head, status, type: type, extra: extra, byteCount: nil)
    }

    /// Lets the client have the beginning of a response whose first piece may be long in coming.
    package func flush() { context?.flush() }

    package func writeStream(_ bytes: [UInt8]) {
        guard let context, head != nil else { return }
        let count = bytes.count
        unwrittenBytes += count
        let promise = context.eventLoop.makePromise(of: Void.self)
        promise.futureResult.assumeIsolated().whenComplete { [weak self] _ in self?.onWritten(count) }
        context.writeAndFlush(wrapOutboundOut(.body(.byteBuffer(ByteBuffer(bytes: bytes)))), promise: promise)
    }

    private func onWritten(_ count: Int) {
        let before = unwrittenBytes
        unwrittenBytes -= count
        if before >= Self.lowWaterBytes, unwrittenBytes < Self.lowWaterBytes { requests?.onRoom() }
    }

    /// Ends the response, and the connection when the client does not want to keep it.
    package func endResponse() {
        guard let context, head != nil else { return }
        head = nil
        requests?.onResponseEnd()
        guard !keepsConnection || isDraining else {
            awaitRequest()
            return writeEnd()
        }
        hasSentLastResponse = true
        let lingers = abandonsInput || isDraining
        let promise = context.eventLoop.makePromise(of: Void.self)
        promise.futureResult.assumeIsolated().whenComplete { [self] _ in
            if lingers { closeLingering(context) } else { context.close(promise: nil) }
        }
        writeEnd(promise)
    }

    /// The next request that the client has sent already comes from within this write, and is answered perhaps at once:
    /// its end is written later, or each would stand on the stack of the one before.
    private func writeEnd(_ promise: EventLoopPromise<Void>? = nil, hasYielded: Bool = false) {
        guard let context else {
            promise?.fail(ChannelError.ioOnClosedChannel)
            return
        }
        if !hasYielded, let meter, meter.isPipelining {
            context.flush()
            return meter.yield { [self] in writeEnd(promise, hasYielded: true) }
        }
        guard !isEnding else {
            return context.eventLoop.assumeIsolated().execute { [self] in writeEnd(promise) }
        }
        if !context.channel.isWritable { context.flush() }
        guard context.channel.isWritable else {
            (isEndDeferred, deferredEndPromise) = (true, promise)
            return
        }
        isEnding = true
        context.writeAndFlush(wrapOutboundOut(.end(nil)), promise: promise)
        isEnding = false
    }

    private func writeDeferredEnd() {
        guard isEndDeferred else { return }
        let promise = deferredEndPromise
        (isEndDeferred, deferredEndPromise) = (false, nil)
        writeEnd(promise)
    }

    /// The rest of a response that has begun cannot be had: its client is to see that the end is missing.
    package func breakOff() { context?.close(promise: nil) }

    /// A connection that is closed while bytes of the client are unread is reset, and the client may lose the
    /// answer by it. So only this side ends, and the other has a moment to see that.
    private func closeLingering(_ context: ChannelHandlerContext) {
        let channel = context.channel
        context.close(mode: .output, promise: nil)
        let timer = context.eventLoop.scheduleTask(in: .milliseconds(500)) { channel.close(promise: nil) }
        channel.closeFuture.whenComplete { _ in timer.cancel() }
    }

    private func write(_ part: HTTPServerResponsePart) {
        context?.write(wrapOutboundOut(part), promise: nil)
    }

    // MARK: Another protocol

    /// Answers the request by going on in another protocol: `handlers` take the place of HTTP's, and then `body` is called.
    package func upgrade(
        _ answer: HTTPHeaders, to handlers: @escaping () -> [any ChannelHandler],
        then body: @escaping () -> Void
    ) {
        direct?.fallBack()
        // HTTP's codecs are still at this request.
        context?.eventLoop.assumeIsolated().execute { [self] in
            guard let context, head != nil else { return }
            (head, hasSentLastResponse) = (nil, true)
            write(.head(HTTPResponseHead(version: .http1_1, status: .switchingProtocols, headers: answer)))
            context.writeAndFlush(wrapOutboundOut(.end(nil)), promise: nil)
            let pipeline = context.pipeline.syncOperations
            do {
                if let meter { _ = pipeline.removeHandler(meter) }
                _ = pipeline.removeHandler(self)
                _ = pipeline.removeHandler(try pipeline.handler(type: HTTPServerProtocolErrorHandler.self))
                _ = pipeline.removeHandler(try pipeline.handler(type: HTTPServerPipelineHandler.self))
                _ = pipeline.removeHandler(
                    try pipeline.handler(type: ByteToMessageHandler<HTTPRequestDecoder>.self))
                _ = pipeline.removeHandler(try pipeline.handler(type: HTTPResponseEncoder.self))
                try pipeline.addHandlers(handlers())
            } catch { preconditionFailure("the connection has other handlers than HTTP's: \(error)") }
            body()
        }
    }
}
