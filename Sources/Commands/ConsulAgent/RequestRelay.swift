import ConsulDialect
import Glibc
import HTTP
import NIOCore
import NIOHTTP1

/// Hands the requests of one client to a server, and the answers back. Used on its event loop only.
///
/// Each side is read only while the other side takes what is written to it.
final class RequestRelay: ChannelDuplexHandler, @unchecked Sendable {
    typealias InboundIn = HTTPServerRequestPart
    typealias OutboundIn = HTTPServerResponsePart
    typealias OutboundOut = HTTPServerResponsePart

    /// What every request gets besides.
    struct Marks: Sendable {
        var headers: [(String, String)]
        /// Of a client that shows none.
        var token: String
        var scripts: ConsulSettings.Scripts
        /// Runs when a server has authorized `PUT /v1/agent/reload`.
        var reload: ReloadHandler
        /// Those that were registered here.
        let programs = ScriptPermission(trustsCatalog: false)
        let claim: NodeClaim = NodeClaim()
        /// What stands in the queries of this process itself, which asks by what its files say.
        let own = "agent=" + String(UInt64.random(in: 0 ... .max), radix: 36)
    }

    private static let ownToEachConnection = [
        "connection", "keep-alive", "proxy-connection", "expect", "te", "upgrade",
    ]

    private let choice: ServerChoice
    private let marks: Marks
    private var context: ChannelHandlerContext?
    private var server: (any Channel)?
    private var isConnecting = false
    /// Parts of the request until there is a connection.
    private var waiting: [HTTPClientRequestPart] = []
    /// The request, while another server could answer it as well.
    private var repeatable: [HTTPClientRequestPart]?
    private var triesLeft = 0
    private var request: HTTPRequestHead?
    private var isAnswered = false
    private var isAllowed = false
    /// What is being registered, where its programs may run here.
    private var registration: [UInt8]?
    private var isRequestComplete: Bool = false
    private var isClientReadPaused: Bool = false
    /// The server's response to a reload request, which is held back until the reload has finished.
    private var reloadResponse: HTTPResponseHead?
    private var isReloading: Bool = false
    /// The end of a response waits until the client has read enough, and the next request waits behind it.
    private var deferredEnd: EventLoopPromise<Void>?

    init(_ choice: ServerChoice, _ marks: Marks) { (self.choice, self.marks) = (choice, marks) }

    func handlerAdded(context: ChannelHandlerContext) {
        self.context = context
        HTTPRequestMeter.add(to: context.channel, buffersBodies: false)
    }

    func handlerRemoved(context: ChannelHandlerContext) {
        self.context = nil
        server?.close(promise: nil)
        deferredEnd?.fail(ChannelError.ioOnClosedChannel)
        deferredEnd = nil
    }

    func channelInactive(context: ChannelHandlerContext) {
        request = nil
        // A read that waits there is to end as well.
        server?.close(promise: nil)
        context.fireChannelInactive()
    }

    func errorCaught(context: ChannelHandlerContext, error: any Error) { context.close(promise: nil) }

    // MARK: Backpressure

    func read(context: ChannelHandlerContext) {
        isClientReadPaused = isConnecting || server?.isWritable == false
        if !isClientReadPaused { context.read() }
    }

    private func resumeClientRead() {
        if isClientReadPaused, let context { read(context: context) }
    }

    func channelReadComplete(context: ChannelHandlerContext) {
        server?.flush()
        context.fireChannelReadComplete()
    }

    func channelWritabilityChanged(context: ChannelHandlerContext) {
        try? server?.syncOptions?.setOption(.autoRead, value: context.channel.isWritable)
        // The channel reports this from within a flush, where the next request must not begin.
        if deferredEnd != nil { context.eventLoop.execute { self.writeDeferredEnd() } }
        context.fireChannelWritabilityChanged()
    }

    private func writeDeferredEnd() {
        guard let context, context.channel.isWritable, let promise = deferredEnd else { return }
        deferredEnd = nil
        context.writeAndFlush(wrapOutboundOut(.end(nil)), promise: promise)
    }

    // MARK: From the client

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        switch unwrapInboundIn(data) {
        case .head(let head):
            (request, isAnswered, isRequestComplete) = (head, false, false)
            reloadResponse = nil
            if head.method == .PUT, let conflict: String = marks.claim.conflict,
                ["/v1/agent/service", "/v1/agent/check", "/v1/agent/maintenance"].contains(
                    where: head.uri.hasPrefix)
            {
                return fail(conflict)
            }
            if head.headers.contains(name: "expect") {
                context.writeAndFlush(
                    wrapOutboundOut(.head(HTTPResponseHead(version: head.version, status: .continue))),
                    promise: nil)
            }
            // Reads change nothing, so that another server may be asked.
            repeatable = [.GET, .HEAD].contains(head.method) ? [] : nil
            let registers = ["/v1/agent/service/register", "/v1/agent/check/register"].contains(
                where: head.uri.hasPrefix)
            registration = registers && mayRunPrograms(of: head) ? [] : nil
            triesLeft = choice.servers.count
            send(.head(forwarded(head)))
        case .body(let bytes):
            registration?.append(contentsOf: bytes.readableBytesView)
            // Members take no more than this.
            if let registration, registration.count > ConsulSettings().maxBodyBytes {
                self.registration = nil
            }
            // Keeping a body for a second attempt would buffer all of it.
            repeatable = nil
            send(.body(.byteBuffer(bytes)))
        case .end:
            isRequestComplete = true
            if let registration { marks.programs.note(registration: registration) }
            registration = nil
            send(.end(nil))
        }
    }

    private func mayRunPrograms(of head: HTTPRequestHead) -> Bool {
        marks.scripts == .all || marks.scripts == .fromFiles && head.uri.contains(marks.own)
    }

    private func forwarded(_ head: HTTPRequestHead) -> HTTPRequestHead {
        var headers = head.headers
        for name in Self.ownToEachConnection { headers.remove(name: name) }
        for (name, value) in marks.headers { headers.replaceOrAdd(name: name, value: value) }
        headers.replaceOrAdd(name: RemoteAgent.scriptsHeader, value: mayRunPrograms(of: head) ? "on" : "off")
        // HTTP/1.0 does not require this header, but the forwarded request is HTTP/1.1.
        if head.version == .http1_0, !headers.contains(name: "host") {
            headers.add(name: "Host", value: "localhost")
        }
        let showsToken =
            headers.contains(name: "x-consul-token") || headers.contains(name: "authorization")
            || head.uri.contains("token=")
        if !showsToken, !marks.token.isEmpty { headers.add(name: "X-Consul-Token", value: marks.token) }
        return HTTPRequestHead(version: .http1_1, method: head.method, uri: head.uri, headers: headers)
    }

    private func send(_ part: HTTPClientRequestPart) {
        // The rest of a request that has its response already is dropped.
        guard request != nil else { return }
        repeatable?.append(part)
        guard let server, !isConnecting else {
            waiting.append(part)
            return connect()
        }
        if case .end = part {
            server.writeAndFlush(part, promise: nil)
        } else {
            server.write(part, promise: nil)
        }
    }

    private func connect() {
        guard !isConnecting, let context else { return }
        isConnecting = true
        choice.connect(on: context.eventLoop) { channel in
            try channel.pipeline.syncOperations.addHTTPClientHandlers()
            try channel.pipeline.syncOperations.addHandler(Answers(self))
        }.whenComplete { result in
            self.isConnecting = false
            defer { self.resumeClientRead() }
            let waiting = self.waiting
            self.waiting = []
            switch result {
            case .failure: self.fail("No known Consul servers")
            case .success(let channel):
                // The client may have gone meanwhile.
                guard self.context != nil, self.request != nil else { return channel.close(promise: nil) }
                self.server = channel
                for part in waiting { channel.write(part, promise: nil) }
                channel.flush()
            }
        }
    }

    private func fail(_ reason: String) {
        guard let context, let request, !isAnswered else { return }
        let body = ByteBuffer(string: reason)
        let headers = HTTPHeaders([
            ("Content-Type", "text/plain; charset=utf-8"), ("Content-Length", "\(body.readableBytes)"),
            ("Connection", "close"),
        ])
        self.request = nil
        context.write(
            wrapOutboundOut(
                .head(.init(version: request.version, status: .internalServerError, headers: headers))),
            promise: nil)
        context.write(wrapOutboundOut(.body(.byteBuffer(body))), promise: nil)
        let channel = context.channel
        context.writeAndFlush(wrapOutboundOut(.end(nil))).whenComplete { _ in channel.close(promise: nil) }
    }

    // MARK: From the server

    fileprivate func onAnswer(_ part: HTTPClientResponsePart) {
        if case .head(let head) = part, head.status == .ok, let request, request.method == .PUT,
            RequestTarget(request.method, request.uri) == .path("/v1/agent/reload")
        {
            reloadResponse = head
        }
        guard reloadResponse != nil else { return passOn(part) }
        guard case .end = part, let eventLoop = context?.eventLoop else { return }
        isReloading = true
        marks.reload { failure in eventLoop.execute { self.onReloaded(failure) } }
    }

    private func onReloaded(_ failure: String?) {
        isReloading = false
        guard let head = reloadResponse.take() else { return }
        if let failure { return fail(failure) }
        passOn(.head(head))
        passOn(.end(nil))
    }

    private func passOn(_ part: HTTPClientResponsePart) {
        guard let context, let request else { return }
        switch part {
        case .head(let head):
            (isAnswered, isAllowed) = (true, head.status == .ok)
            var headers = head.headers
            for name in Self.ownToEachConnection { headers.remove(name: name) }
            if !request.allowsNextRequest { headers.add(name: "Connection", value: "close") }
            context.write(
                wrapOutboundOut(
                    .head(.init(version: request.version, status: head.status, headers: headers))),
                promise: nil)
        case .body(let bytes): context.write(wrapOutboundOut(.body(.byteBuffer(bytes))), promise: nil)
        case .end:
            self.request = nil
            let channel = context.channel
            let leaves = isAllowed && request.method == .PUT && request.uri.hasPrefix("/v1/agent/leave")
            let written = context.eventLoop.makePromise(of: Void.self)
            written.futureResult.whenComplete { _ in
                if !request.allowsNextRequest { channel.close(promise: nil) }
                // As an operator would end it.
                if leaves { kill(getpid(), SIGTERM) }
            }
            // The server would take the next request for the missing rest of this one.
            if !isRequestComplete { server?.close(promise: nil) }
            deferredEnd = written
            if !channel.isWritable { context.flush() }
            writeDeferredEnd()
        }
    }

    fileprivate func onLoss(of channel: any Channel) {
        guard server === channel else { return }
        server = nil
        defer { resumeClientRead() }
        guard request != nil, !isReloading else { return }
        guard !isAnswered else { return context?.close(promise: nil) ?? () }
        guard let repeatable, triesLeft > 0 else {
            return fail(
                "rpc error making call: lost the connection to the server; the request may have been applied")
        }
        triesLeft -= 1
        waiting = repeatable
        connect()
    }

    private final class Answers: ChannelInboundHandler {
        typealias InboundIn = HTTPClientResponsePart
        private let relay: RequestRelay

        init(_ relay: RequestRelay) { self.relay = relay }

        func channelRead(context: ChannelHandlerContext, data: NIOAny) {
            relay.onAnswer(unwrapInboundIn(data))
        }
        func channelReadComplete(context: ChannelHandlerContext) { relay.context?.flush() }
        func channelWritabilityChanged(context: ChannelHandlerContext) { relay.resumeClientRead() }
        func channelInactive(context: ChannelHandlerContext) { relay.onLoss(of: context.channel) }
        func errorCaught(context: ChannelHandlerContext, error: any Error) { context.close(promise: nil) }
    }
}
