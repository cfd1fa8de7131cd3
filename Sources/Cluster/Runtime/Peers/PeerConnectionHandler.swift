import Coordination
import NIOCore
import PeerLinks
import Synchronization

/// Greets, hears the verdict, then says and hears at every tick that both sides are there.
final class PeerConnectionHandler: ChannelInboundHandler, @unchecked Sendable {
    typealias InboundIn = ByteBuffer

    private let connection: PeerConnection
    private let greeting: PeerGreeting
    private let route: PeerRoute
    private var isRefused = false
    private var reader = PeerFrameReader()
    private var isWelcome = false
    private var welcome: PeerGreetingAnswer?
    private var hasEnded = false
    private var reason = "the connection was closed"
    private var watch = SilenceWatch()
    private var greetingTimer: Scheduled<Void>?
    private var ticks: RepeatedTask?

    init(_ connection: PeerConnection, _ greeting: PeerGreeting, by route: PeerRoute) {
        self.route = route
        self.connection = connection
        self.greeting = greeting
    }

    func channelActive(context: ChannelHandlerContext) {
        context.writeAndFlush(NIOAny(ByteBuffer(bytes: greeting.frames)), promise: nil)
        let channel = context.channel
        greetingTimer = context.eventLoop.scheduleTask(in: TimeAmount(connection.times.greeting)) {
            self.reason = "the peer handshake timed out"
            channel.close(promise: nil)
        }
    }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        watch.heard()
        reader.receive(unwrapInboundIn(data))
        do {
            let wasWelcome = isWelcome
            while try reader.next(limit: 4096, { kind, body in try onFrame(kind, body) }) {}
            if isRefused { return context.close(promise: nil) }
            // After the reader, because a write that finds the peer gone reads again before it returns.
            if isWelcome, !wasWelcome, !hasEnded { onWelcome(context) }
        } catch {
            reason = "\(error)"
            context.close(promise: nil)
        }
    }

    private func onFrame(_ kind: PeerFrameKind, _ body: UnsafeRawBufferPointer) throws {
        switch (kind, isWelcome) {
        case (.greetingAnswer, false):
            let answer = try PeerGreetingAnswer(decoding: body)
            guard answer.verdict == .welcome else {
                // A request to call back may follow.
                (isRefused, reason) = (true, answer.reason(for: greeting))
                return
            }
            isWelcome = true
            welcome = answer
            connection.peerDisclaimsVote.store(false, ordering: .relaxed)
        case (.alive, true):
            connection.peerDisclaimsVote.store(body.first == 1, ordering: .relaxed)
            connection.heartbeats.add(1)
        case (.callBack, _):
            connection.onAskedToCallBack(route, because: String(decoding: body, as: UTF8.self))
        default: throw PeerProtocolError("an unexpected frame")
        }
    }

    private func onWelcome(_ context: ChannelHandlerContext) {
        greetingTimer?.cancel()
        let channel = context.channel
        let tick = TimeAmount(connection.times.tick)
        ticks = context.eventLoop.scheduleRepeatedTask(initialDelay: tick, delay: tick) { _ in
            self.onTick(channel)
        }
        connection.onWelcome(channel, by: route, welcome)
    }

    private func onTick(_ channel: any Channel) {
        if watch.tick() {
            reason = "no data received from the peer for \(connection.times.silence)"
            channel.close(promise: nil)
        } else if channel.isWritable {
            // What else is on its way says as much. It goes through the queue, so that it cannot split a frame.
            connection.enqueue(PeerFrame.alive)
            connection.flush(mayWrite: true)
        }
    }

    func channelWritabilityChanged(context: ChannelHandlerContext) {
        if isWelcome, context.channel.isWritable { connection.writeQueued() }
    }

    func errorCaught(context: ChannelHandlerContext, error: any Error) {
        reason = Runtime.reason(of: error)
        context.close(promise: nil)
    }

    func channelInactive(context: ChannelHandlerContext) {
        hasEnded = true
        greetingTimer?.cancel()
        ticks?.cancel()
        connection.onEnded(context.channel, by: route, wasWelcome: isWelcome, reason: reason)
    }
}
