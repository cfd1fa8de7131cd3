import HTTP
import NIOCore
import NIOHTTP1

/// Applies `HTTPRestrictions` to one connection. A refused request never reaches the later handlers, its body
/// is not buffered, and the connection closes after the response.
final class HTTPRestrictionHandler: ChannelDuplexHandler {
    typealias InboundIn = HTTPServerRequestPart
    typealias InboundOut = HTTPServerRequestPart
    typealias OutboundIn = HTTPServerResponsePart
    typealias OutboundOut = HTTPServerResponsePart

    /// Closing a socket with unread data resets it, and the client may then miss the response.
    private static let linger: TimeAmount = .seconds(1)

    private let restrictions: HTTPRestrictions
    private let exemption: (name: String, value: String)?
    private var hasRefused: Bool = false

    init(_ restrictions: HTTPRestrictions, exemption: (name: String, value: String)?) {
        self.restrictions = restrictions
        self.exemption = exemption
    }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        guard !hasRefused else { return }
        guard case .head(let head) = unwrapInboundIn(data),
            let reason = refusal(of: head, from: context.remoteAddress)
        else { return context.fireChannelRead(data) }
        hasRefused = true
        let headers = HTTPHeaders([
            ("Content-Type", "text/plain; charset=utf-8"), ("Content-Length", "\(reason.utf8.count)"),
            ("Connection", "close"),
        ])
        let response = HTTPResponseHead(version: head.version, status: .forbidden, headers: headers)
        write(context: context, data: wrapOutboundOut(.head(response)), promise: nil)
        if head.method != .HEAD {
            context.write(wrapOutboundOut(.body(.byteBuffer(ByteBuffer(string: reason)))), promise: nil)
        }
        context.writeAndFlush(wrapOutboundOut(.end(nil)), promise: nil)
        let channel = context.channel
        context.eventLoop.scheduleTask(in: Self.linger) { channel.close(promise: nil) }
    }

    func write(context: ChannelHandlerContext, data: NIOAny, promise: EventLoopPromise<Void>?) {
        guard !restrictions.responseHeaders.isEmpty, case .head(var head) = unwrapOutboundIn(data) else {
            return context.write(data, promise: promise)
        }
        for (name, value) in restrictions.responseHeaders {
            head.headers.replaceOrAdd(name: name, value: value)
        }
        context.write(wrapOutboundOut(.head(head)), promise: promise)
    }

    private func refusal(of head: HTTPRequestHead, from client: SocketAddress?) -> String? {
        if let exemption, head.headers.first(name: exemption.name) == exemption.value { return nil }
        // Any other kind of target is redirected or rejected before it is routed.
        if case .path(let path) = RequestTarget(head.method, head.uri),
            // Blocking a key also blocks its fenced writes.
            case let plain = FencedPath(path)?.plainPath ?? path,
            restrictions.blockedPrefixes.contains(where: {
                path.utf8.starts(with: $0.utf8) || plain.utf8.starts(with: $0.utf8)
            })
        {
            return "Endpoint is blocked by agent configuration (http_config.block_endpoints)"
        }
        if restrictions.writeNetworks.isEmpty || [.GET, .HEAD, .OPTIONS].contains(head.method) { return nil }
        if let client, restrictions.writeNetworks.contains(where: { $0.contains(client) }) { return nil }
        return "Access is restricted (http_config.allow_write_http_from)"
    }
}

extension ConsulServer {
    /// Applies `http_config` to a connection that `configure` has set up. Without restrictions, simple requests take a
    /// shorter way, so add no handler afterwards. Call it on the channel's event loop.
    package func restrict(_ channel: any Channel, to restrictions: HTTPRestrictions) throws {
        let connection: HTTPConnection = try channel.pipeline.syncOperations.handler(
            type: HTTPConnection.self)
        guard !restrictions.isEmpty else { return try connection.serveDirectly() }
        connection.browserCheck = restrictions.browserCheck
        try restrictions.apply(to: channel, before: connection, exemption: (Self.markHeader, ownMark))
    }
}
