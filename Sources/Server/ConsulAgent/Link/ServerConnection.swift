import ConsulDialect
import NIOCore
import NIOHTTP1
import Runtime

/// Takes the response to one request on a `ServerConnection`.
protocol ResponseReceiver: AnyObject {
    func onResponse(_ part: HTTPClientResponsePart)
    func onReadComplete()
    func onWritabilityChanged()
    func onLoss(reason: String)
}

/// An HTTP/1.1 connection to a server, which carries one request after another. Used on its event loop only.
final class ServerConnection: ChannelInboundHandler, @unchecked Sendable {
    typealias InboundIn = HTTPClientResponsePart

    let channel: any Channel
    var receiver: (any ResponseReceiver)?
    /// False once the server has said that it closes the connection.
    private(set) var isReusable: Bool = true
    private var failure: String?
    private let socket = Socket()

    /// Closes below TLS, whose own shutdown would wait for a frozen server.
    private final class Socket: ChannelInboundHandler {
        typealias InboundIn = NIOAny

        private(set) var context: ChannelHandlerContext?

        func handlerAdded(context: ChannelHandlerContext) { self.context = context }
        func handlerRemoved(context: ChannelHandlerContext) { self.context = nil }
    }

    /// - Parameter encrypt: adds TLS in front of the channel's handlers.
    init(on channel: any Channel, encrypt: (any Channel) throws -> Void = { _ in }) throws {
        self.channel = channel
        let pipeline: ChannelPipeline.SynchronousOperations = channel.pipeline.syncOperations
        try pipeline.addHTTPClientHandlers()
        try pipeline.addHandler(self)
        try encrypt(channel)
        try pipeline.addHandler(socket, position: .first)
    }

    func close(reason: String = "the connection was closed") {
        failure = failure ?? reason
        isReusable = false
        socket.context?.close(promise: nil)
    }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        let part: HTTPClientResponsePart = unwrapInboundIn(data)
        if case .head(let head) = part, !head.isKeepAlive { isReusable = false }
        guard let receiver else { return close() }
        receiver.onResponse(part)
    }

    func channelReadComplete(context: ChannelHandlerContext) { receiver?.onReadComplete() }
    func channelWritabilityChanged(context: ChannelHandlerContext) { receiver?.onWritabilityChanged() }
    func errorCaught(context: ChannelHandlerContext, error: any Error) { close(reason: reason(of: error)) }

    func channelInactive(context: ChannelHandlerContext) {
        isReusable = false
        receiver.take()?.onLoss(reason: failure ?? "the server closed the connection")
    }
}

/// Collects the response to a `ServerRequest`.
final class ResponseCollector: ResponseReceiver {
    private static let maxBytes: Int = 512 << 20
    private static let maxReasonBytes: Int = 1024

    private let result: EventLoopPromise<[UInt8]>
    private var status: UInt = 0
    private var body: [UInt8] = []
    private let onEnd: () -> Void

    init(_ result: EventLoopPromise<[UInt8]>, onEnd: @escaping () -> Void) {
        (self.result, self.onEnd) = (result, onEnd)
    }

    func onResponse(_ part: HTTPClientResponsePart) {
        switch part {
        case .head(let head): status = head.status.code
        case .body(let bytes):
            guard body.count < Self.maxBytes else {
                return result.fail(ServerFailure("the response is too large"))
            }
            body += bytes.readableBytesView
        case .end:
            onEnd()
            guard status != 200 else { return result.succeed(body) }
            let reason = String(decoding: body.prefix(Self.maxReasonBytes), as: UTF8.self)
            result.fail(ServerFailure(status: status, reason.isEmpty ? "status \(status)" : reason))
        }
    }

    func onReadComplete() {}
    func onWritabilityChanged() {}
    func onLoss(reason: String) { result.fail(ServerFailure(reason)) }
}
