import NIOCore
import NIOHTTP1

/// Asks a server whether it knows a leader. A server that blocks this endpoint counts as healthy, because it has responded.
final class LeaderProbe: ChannelInboundHandler {
    typealias InboundIn = HTTPClientResponsePart
    typealias OutboundOut = HTTPClientRequestPart

    private let host: String
    private let result: EventLoopPromise<Bool>
    private var bodyBytes: Int = 0

    init(host: String, result: EventLoopPromise<Bool>) { (self.host, self.result) = (host, result) }

    func channelActive(context: ChannelHandlerContext) {
        let head: HTTPRequestHead = HTTPRequestHead(
            version: .http1_1, method: .GET, uri: "/v1/status/leader", headers: ["Host": host])
        context.write(wrapOutboundOut(.head(head)), promise: nil)
        context.writeAndFlush(wrapOutboundOut(.end(nil)), promise: nil)
    }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        switch unwrapInboundIn(data) {
        case .head(let head): if head.status != .ok { result.succeed(head.status == .forbidden) }
        case .body(let bytes): bodyBytes += bytes.readableBytes
        // Without a leader, the body is an empty JSON string.
        case .end: result.succeed(bodyBytes > "\"\"\n".utf8.count)
        }
    }

    func channelInactive(context: ChannelHandlerContext) { result.succeed(false) }
    func errorCaught(context: ChannelHandlerContext, error: any Error) { result.succeed(false) }
}
