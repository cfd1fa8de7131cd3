import HTTP
import NIOCore
import NIOHTTP1

/// Keeps a connection open after the client has closed its sending side, until its requests have responses.
///
/// A server cannot tell such a client from one that has disconnected. So the connection closes at once if a
/// request may wait for minutes, as a blocking query does. The handler stands directly behind the decoder,
/// where it also sees pipelined requests that still wait.
final class HalfCloseHandler: ChannelDuplexHandler {
    typealias InboundIn = HTTPServerRequestPart
    typealias OutboundIn = HTTPServerResponsePart

    /// This is longer than a request waits for a leader.
    private static let responseTimeout: TimeAmount = .seconds(10)

    /// Whether the decoder has passed on the head of a request, but not yet its end.
    private(set) var isInRequest: Bool = false
    private(set) var completeRequests: Int = 0
    /// The targets of the requests whose responses have not ended, oldest first.
    private var targets: CircularBuffer<String> = CircularBuffer(initialCapacity: 2)
    private var isInputClosed: Bool = false
    private var timer: Scheduled<Void>?

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        switch unwrapInboundIn(data) {
        case .head(let head):
            isInRequest = true
            targets.append(head.uri)
        case .body: break
        case .end:
            isInRequest = false
            completeRequests += 1
        }
        context.fireChannelRead(data)
    }

    func write(context: ChannelHandlerContext, data: NIOAny, promise: EventLoopPromise<Void>?) {
        guard case .end = unwrapOutboundIn(data) else { return context.write(data, promise: promise) }
        _ = targets.popFirst()
        context.write(data, promise: promise)
        if isInputClosed, targets.isEmpty { closeAfterWrites(context) }
    }

    func userInboundEventTriggered(context: ChannelHandlerContext, event: Any) {
        guard event as? ChannelEvent == .inputClosed else {
            return context.fireUserInboundEventTriggered(event)
        }
        guard !isInputClosed else { return }
        isInputClosed = true
        if targets.contains(where: Self.mayWait) {
            context.close(promise: nil)
        } else if !targets.isEmpty {
            // A request that was cut off gets status 400 in its turn, because the decoder has reported an error.
            startTimer(context)
        } else if Self.hasUnsentBytes(context) {
            closeAfterWrites(context)
        } else {
            context.close(promise: nil)
        }
    }

    func handlerRemoved(context: ChannelHandlerContext) { timer.take()?.cancel() }

    private static func mayWait(_ target: String) -> Bool {
        let query = QueryParameters(uri: target)
        return RequestTarget(.GET, target) == .path("/v1/agent/monitor") || query.contains("hash")
            || query.values("index").contains { UInt64($0) ?? 0 > 0 }
    }

    private static func hasUnsentBytes(_ context: ChannelHandlerContext) -> Bool {
        (try? context.channel.syncOptions?.getOption(.bufferedWritableBytes)) ?? 0 > 0
    }

    /// The timeout does not cut off a large response that the client is still reading.
    private func startTimer(_ context: ChannelHandlerContext) {
        timer = context.eventLoop.assumeIsolated().scheduleTask(in: Self.responseTimeout) { [self] in
            if Self.hasUnsentBytes(context) { startTimer(context) } else { context.close(promise: nil) }
        }
    }

    /// An empty write completes when all earlier writes have. It is no HTTP message, so it bypasses the encoder.
    private func closeAfterWrites(_ context: ChannelHandlerContext) {
        let channel: any Channel = context.channel
        let encoder: ChannelHandlerContext? = try? context.pipeline.syncOperations.context(
            handlerType: HTTPResponseEncoder.self)
        encoder?.writeAndFlush(NIOAny(ByteBuffer())).whenComplete { _ in channel.close(promise: nil) }
    }
}
