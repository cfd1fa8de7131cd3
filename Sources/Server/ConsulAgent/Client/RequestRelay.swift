import ConsulDialect
import HTTP
import NIOCore
import NIOHTTP1

/// Forwards the requests of one client to a server, and the responses back. Used on the agent's event loop only.
///
/// Each side is read only while the other side takes what is written to it.
final class RequestRelay: ChannelDuplexHandler, ResponseReceiver, @unchecked Sendable {
    typealias InboundIn = HTTPServerRequestPart
    typealias OutboundIn = HTTPServerResponsePart
    typealias OutboundOut = HTTPServerResponsePart

    private static let hopByHopHeaders: [String] = [
        "connection", "keep-alive", "proxy-connection", "expect", "te", "upgrade",
    ]

    private let agent: ClientAgent
    private var context: ChannelHandlerContext?
    private var upstream: (connection: ServerConnection, pool: ConnectionPool)?
    private var isConnecting: Bool = false
    /// The servers that the request has not been sent to.
    private var untried: [RemoteServer] = []
    /// Parts of the request until there is a connection.
    private var waiting: [HTTPClientRequestPart] = []
    /// The request, while another server could answer it as well.
    private var repeatable: [HTTPClientRequestPart]?
    private var request: HTTPRequestHead?
    private var requestedAt: NIODeadline = .distantPast
    private var status: HTTPResponseStatus?
    private var cachedRead: CachedRead?
    private var isRequestComplete: Bool = false
    private var isClientReadPaused: Bool = false
    /// The end of a response waits until the client has read enough, and the next request waits behind it.
    private var deferredEnd: EventLoopPromise<Void>?

    init(_ agent: ClientAgent) { self.agent = agent }

    func handlerAdded(context: ChannelHandlerContext) {
        self.context = context
        agent.directory.quorumLossHandlers[ObjectIdentifier(self)] = onQuorumLost
    }

    func handlerRemoved(context: ChannelHandlerContext) {
        agent.directory.quorumLossHandlers[ObjectIdentifier(self)] = nil
        self.context = nil
        dropUpstream()
        deferredEnd.take()?.fail(ChannelError.ioOnClosedChannel)
    }

    func channelInactive(context: ChannelHandlerContext) {
        request = nil
        // A blocking query is to end at the server as well.
        dropUpstream()
        context.fireChannelInactive()
    }

    func errorCaught(context: ChannelHandlerContext, error: any Error) { context.close(promise: nil) }

    private func dropUpstream() {
        guard let connection: ServerConnection = upstream.take()?.connection else { return }
        connection.receiver = nil
        // A complete write is to reach the server even if its client has not waited.
        connection.channel.flush()
        connection.close()
    }

    // MARK: Backpressure

    func read(context: ChannelHandlerContext) {
        isClientReadPaused = isConnecting || upstream?.connection.channel.isWritable == false
        if !isClientReadPaused { context.read() }
    }

    private func resumeClientRead() {
        if isClientReadPaused, let context { read(context: context) }
    }

    func channelReadComplete(context: ChannelHandlerContext) {
        upstream?.connection.channel.flush()
        context.fireChannelReadComplete()
    }

    func channelWritabilityChanged(context: ChannelHandlerContext) {
        try? upstream?.connection.channel.syncOptions?.setOption(.autoRead, value: context.channel.isWritable)
        // The channel reports this from within a flush, where the next request must not begin.
        if deferredEnd != nil { context.eventLoop.execute { self.writeDeferredEnd() } }
        context.fireChannelWritabilityChanged()
    }

    private func writeDeferredEnd() {
        guard let context, context.channel.isWritable, let promise = deferredEnd.take() else { return }
        context.writeAndFlush(wrapOutboundOut(.end(nil)), promise: promise)
    }

    // MARK: From the client

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        switch unwrapInboundIn(data) {
        case .head(let head):
            (request, status, isRequestComplete, waiting) = (head, nil, false, [])
            (requestedAt, cachedRead) = (.now(), nil)
            // An agent that takes this one for a server could otherwise send requests in a circle.
            guard !head.headers.contains(name: RemoteAgent.nodeHeader) else {
                return fail("this is a client agent, and not a server", status: .loopDetected)
            }
            if head.headers.contains(name: "expect") {
                context.writeAndFlush(
                    wrapOutboundOut(.head(HTTPResponseHead(version: head.version, status: .continue))),
                    promise: nil)
            }
            // These have the same effect however often they arrive.
            let isRepeatable: Bool =
                [.GET, .HEAD].contains(head.method) || head.uri.hasPrefix("/v1/session/renew/")
            repeatable = isRepeatable ? [] : nil
            untried = agent.directory.candidates
            let outgoing: HTTPRequestHead = forwarded(head)
            cachedRead = agent.cache.flatMap { CachedRead(outgoing, cache: $0) }
            if hasNoServerForCachedRead, respondFromCache() { return }
            send(.head(outgoing))
        case .body(let bytes):
            // Keeping a body for a second attempt would buffer all of it.
            repeatable = nil
            send(.body(.byteBuffer(bytes)))
        case .end:
            isRequestComplete = true
            send(.end(nil))
        }
    }

    private func forwarded(_ head: HTTPRequestHead) -> HTTPRequestHead {
        var headers: HTTPHeaders = head.headers
        for name in Self.hopByHopHeaders { headers.remove(name: name) }
        for (name, value) in agent.directory.headers { headers.replaceOrAdd(name: name, value: value) }
        // The agent has applied its own `BrowserCheck`, and a server's HTTP port would apply another. Only the web console
        // needs the client's `Host`. HTTP/1.0 does not require that header, but the forwarded request is HTTP/1.1.
        for name: String in ["origin", "sec-fetch-site"] { headers.remove(name: name) }
        if headers.contains(name: "host") ? !head.isForConsulUI : head.version == .http1_0 {
            headers.replaceOrAdd(name: "Host", value: "localhost")
        }
        if case let token = agent.local.tokens.standard, !token.isEmpty,
            ClientAgentAPI.secret(of: head).isEmpty
        {
            headers.replaceOrAdd(name: "X-Consul-Token", value: token)
            headers.replaceOrAdd(name: RemoteAgent.defaultTokenHeader, value: "true")
        }
        return HTTPRequestHead(version: .http1_1, method: head.method, uri: head.uri, headers: headers)
    }

    private func send(_ part: HTTPClientRequestPart) {
        // The rest of a request that has its response already is dropped.
        guard request != nil else { return }
        repeatable?.append(part)
        guard let channel: any Channel = upstream?.connection.channel else {
            waiting.append(part)
            return connect()
        }
        channel.write(part, promise: nil)
        if case .end = part { channel.flush() }
    }

    private func connect() {
        guard !isConnecting else { return }
        // The order may have changed while the request waited.
        guard
            let server: RemoteServer = agent.directory.candidates.first(where: { server in
                untried.contains { $0 === server }
            })
        else {
            return fail(ServerFailure.noServers.reason)
        }
        untried.removeAll { $0 === server }
        isConnecting = true
        let pool: ConnectionPool = server.pool
        pool.acquire().whenComplete { [self] (result: Result<ServerConnection, any Error>) in
            isConnecting = false
            defer { resumeClientRead() }
            guard case .success(let connection) = result else { return request == nil ? () : connect() }
            // The client may have gone meanwhile.
            guard context != nil, request != nil else { return pool.release(connection) }
            upstream = (connection, pool)
            connection.receiver = self
            for part in waiting { connection.channel.write(part, promise: nil) }
            waiting = []
            connection.channel.flush()
        }
    }

    private var hasNoServerForCachedRead: Bool {
        cachedRead.map { !agent.directory.candidates.contains(where: $0.isServed) } ?? false
    }

    /// Returns false if the request may have no cached response.
    private func respondFromCache() -> Bool {
        guard let read: CachedRead = cachedRead, let entry: ResponseCache.Entry = read.lastKnown,
            let head: HTTPRequestHead = request.take()
        else { return false }
        // Without `request`, nothing is sent to a server in the meantime.
        (cachedRead, waiting) = (nil, [])
        dropUpstream()
        context?.eventLoop.scheduleTask(in: read.delay(before: entry)) { [self] in
            request = head
            for part in CachedRead.response(from: entry) { onResponse(part) }
        }
        return true
    }

    private func fail(_ reason: String, status: HTTPResponseStatus = .internalServerError) {
        if respondFromCache() { return }
        guard let context, let request: HTTPRequestHead = request.take() else { return }
        let body = ByteBuffer(string: reason)
        let headers: HTTPHeaders = [
            "Content-Type": "text/plain; charset=utf-8", "Content-Length": "\(body.readableBytes)",
            "Connection": "close",
        ]
        context.write(
            wrapOutboundOut(.head(.init(version: request.version, status: status, headers: headers))),
            promise: nil)
        context.write(wrapOutboundOut(.body(.byteBuffer(body))), promise: nil)
        let channel: any Channel = context.channel
        context.writeAndFlush(wrapOutboundOut(.end(nil))).whenComplete { _ in channel.close(promise: nil) }
    }

    /// Fails a read that waits for its response, unless it is `stale`. The servers are about to end this node's sessions,
    /// and a lock's holder takes the silence of its blocking query to mean that it still has the lock.
    private func onQuorumLost(reason: String) {
        if status == nil, hasNoServerForCachedRead, respondFromCache() { return }
        // A new request gets a moment, because a server may be back although no heartbeat has found it yet.
        guard let request, request.method == .GET, status == nil, requestedAt + .seconds(1) <= .now(),
            !QueryParameters(uri: request.uri).contains("stale")
        else { return }
        dropUpstream()
        fail(reason)
    }

    // MARK: From the server

    func onResponse(_ part: HTTPClientResponsePart) {
        guard let context, let request else { return }
        cachedRead?.record(part)
        switch part {
        case .head(let head):
            if head.headers.contains(name: RemoteAgent.noQuorumHeader), let repeatable,
                untried.contains(where: \.isUsable)
            {
                dropUpstream()
                waiting = repeatable
                return connect()
            }
            if head.headers.contains(name: RemoteAgent.noQuorumHeader), respondFromCache() { return }
            status = head.status
            var headers: HTTPHeaders = head.headers
            if cachedRead != nil { headers.add(name: "X-Cache", value: "MISS") }
            headers.remove(name: RemoteAgent.noQuorumHeader)
            for name in Self.hopByHopHeaders { headers.remove(name: name) }
            if !request.allowsNextRequest { headers.add(name: "Connection", value: "close") }
            context.write(
                wrapOutboundOut(
                    .head(.init(version: request.version, status: head.status, headers: headers))),
                promise: nil)
        case .body(let bytes): context.write(wrapOutboundOut(.body(.byteBuffer(bytes))), promise: nil)
        case .end:
            self.request = nil
            // The server would take the next request for the missing rest of this one.
            if isRequestComplete, let (connection, pool) = upstream.take() {
                pool.release(connection)
            } else {
                dropUpstream()
            }
            let channel: any Channel = context.channel
            let written: EventLoopPromise<Void> = context.eventLoop.makePromise()
            written.futureResult.whenComplete { _ in
                if !request.allowsNextRequest { channel.close(promise: nil) }
            }
            deferredEnd = written
            if !channel.isWritable { context.flush() }
            writeDeferredEnd()
            resumeClientRead()
        }
    }

    func onReadComplete() { context?.flush() }
    func onWritabilityChanged() { resumeClientRead() }

    func onLoss(reason: String) {
        upstream = nil
        defer { resumeClientRead() }
        guard request != nil else { return }
        guard status == nil else { return context?.close(promise: nil) ?? () }
        guard let repeatable, !untried.isEmpty else {
            return fail(
                "rpc error making call: lost the connection to the server (\(reason)); the request may have been applied"
            )
        }
        waiting = repeatable
        connect()
    }
}
