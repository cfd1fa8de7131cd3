import ConsulDialect
import HTTP
import Listening
import NIOCore
import NIOHTTP1

/// Serves the requests that a client agent answers by itself, and passes all others on to the `RequestRelay`. Used on
/// the agent's event loop only.
final class LocalRequestHandler: ChannelInboundHandler, @unchecked Sendable {
    typealias InboundIn = HTTPServerRequestPart
    typealias InboundOut = HTTPServerRequestPart
    typealias OutboundOut = HTTPServerResponsePart

    private enum Phase {
        case forwarding
        case reading(ClientAgentAPI.Request, HTTPRequestHead)
        /// Whatever is left of the request is dropped.
        case responding
    }

    private let agent: ClientAgent
    private var context: ChannelHandlerContext?
    private var meter: HTTPRequestMeter?
    private var phase: Phase = .forwarding
    private var body: [UInt8] = []
    /// Ends a blocking query.
    private var wait: EventLoopPromise<Void>?
    private var browserCheck: BrowserCheck

    init(_ agent: ClientAgent) { (self.agent, browserCheck) = (agent, agent.plan.restrictions.browserCheck) }

    func handlerAdded(context: ChannelHandlerContext) {
        self.context = context
        ReentrantReadFilter.add(to: context.channel)
        meter = HTTPRequestMeter.add(to: context.channel, buffersBodies: false)
    }

    func handlerRemoved(context: ChannelHandlerContext) {
        self.context = nil
        wait.take()?.succeed()
    }

    func userInboundEventTriggered(context: ChannelHandlerContext, event: Any) {
        browserCheck.note(event)
        if event is ClientListener.Draining { wait.take()?.succeed() }
        context.fireUserInboundEventTriggered(event)
    }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        // `HTTPConnection.receive` explains why requests can arrive on a closed connection.
        guard context.channel.isActive else { return }
        let part: HTTPServerRequestPart = unwrapInboundIn(data)
        if case .head(let head) = part { begin(head, context) }
        switch (phase, part) {
        case (.forwarding, _): context.fireChannelRead(data)
        case (.reading(_, let head), .body(let bytes)):
            body += bytes.readableBytesView
            if body.count > agent.plan.maxBodyBytes { refuseBody(of: body.count, head) }
        case (.reading(let request, let head), .end):
            phase = .responding
            let promise: EventLoopPromise<Void> = context.eventLoop.makePromise()
            wait = promise
            agent.api.respond(to: request, body: body, agent.directory.view, wait: promise).whenSuccess {
                [self] in
                promise.succeed()
                if $0.status == .ok, let level: LogReaders.Level = request.logLevel {
                    return streamLog(from: level, to: head)
                }
                respond($0.status, $0.headers, $0.body, to: head, keepsConnection: head.allowsNextRequest)
            }
            body = []
        default: break
        }
    }

    private func begin(_ head: HTTPRequestHead, _ context: ChannelHandlerContext) {
        if let refusal = browserCheck.refusal(of: head, on: context.channel, isForPage: head.isForConsulUI) {
            phase = .responding
            return respond(
                refusal.status, ["Content-Type": "text/plain; charset=utf-8"], Array(refusal.reason.utf8),
                to: head,
                keepsConnection: false)
        }
        let request: ClientAgentAPI.Request? = agent.api.request(for: head) { agent.directory.view.hasServer }
        phase = request.map { .reading($0, head) } ?? .forwarding
        let length: Int = head.headers.first(name: "content-length").map { Int($0) ?? .max } ?? 0
        meter?.buffersBodies = request != nil
        // A snapshot has its own limit, which the servers enforce.
        guard
            length <= agent.plan.maxBodyBytes
                || request == nil && (!agent.plan.limitsForwardedBodies || head.uri.hasPrefix("/v1/snapshot"))
        else {
            return refuseBody(of: length, head)
        }
        guard request != nil, head.headers.contains(name: "expect"), !head.isOld else { return }
        context.writeAndFlush(
            wrapOutboundOut(.head(HTTPResponseHead(version: head.version, status: .continue))), promise: nil)
    }

    private func streamLog(from level: LogReaders.Level, to head: HTTPRequestHead) {
        guard let context else { return }
        let headers: HTTPHeaders = ["Content-Type": "text/plain; charset=utf-8", "Connection": "close"]
        context.write(
            wrapOutboundOut(.head(HTTPResponseHead(version: head.version, status: .ok, headers: headers))),
            promise: nil)
        agent.log.streams.add(
            context.channel, from: level, isJSON: QueryParameters(uri: head.uri).contains("logjson"))
        context.flush()
    }

    private func refuseBody(of bytes: Int, _ head: HTTPRequestHead) {
        (phase, body) = (.responding, [])
        let text: String =
            "Request body(\(bytes) bytes) too large, max size: \(agent.plan.maxBodyBytes) bytes."
        respond(
            .payloadTooLarge, ["Content-Type": "text/plain; charset=utf-8"], Array(text.utf8), to: head,
            keepsConnection: false)
    }

    private func respond(
        _ status: HTTPResponseStatus, _ headers: HTTPHeaders, _ body: [UInt8], to head: HTTPRequestHead,
        keepsConnection: Bool
    ) {
        guard let context else { return }
        var headers: HTTPHeaders = headers
        headers.add(name: "Content-Length", value: String(body.count))
        if keepsConnection == head.isOld {
            headers.add(name: "Connection", value: keepsConnection ? "keep-alive" : "close")
        }
        context.write(
            wrapOutboundOut(.head(HTTPResponseHead(version: head.version, status: status, headers: headers))),
            promise: nil)
        let channel: any Channel = context.channel
        let content = ByteBuffer(bytes: head.method == .HEAD ? [] : body)
        // The next request begins with the end of this response, so that waits until the socket has taken the body.
        context.writeAndFlush(wrapOutboundOut(.body(.byteBuffer(content)))).whenSuccess { [self] in
            channel.eventLoop.execute { [self] in
                self.context?.writeAndFlush(wrapOutboundOut(.end(nil))).whenComplete { _ in
                    guard !keepsConnection else { return }
                    // Closing with unread data would reset the connection, and the client could miss the response.
                    channel.eventLoop.scheduleTask(in: .milliseconds(status == .payloadTooLarge ? 500 : 0)) {
                        channel.close(promise: nil)
                    }
                }
            }
        }
    }
}
