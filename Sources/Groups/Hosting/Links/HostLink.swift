import Automata
import Glibc
import NIOCore
import NIOPosix
import PeerLinks

/// The way to one process for messages of one kind: a connection when there is something to say, and another when that one
/// has ended. What does not get through is lost.
///
/// Lives on the host's event loop.
final class HostLink {
    private enum State {
        case idle
        case dialling
        case open(any Channel)
        /// Until the next attempt.
        case waiting
        /// The process is not there any more, and nobody will have its name again.
        case gone
    }

    let receiver: ProcessID
    private let lane: HostLane
    /// Which forgets its links when it ends.
    private let host: any LinkHost
    private var state = State.idle
    private var redial: Redial
    private var budget: SendBudget
    /// Frames that have not been written, small ones together.
    private var outgoing: [ByteBuffer] = []
    private static let together = 4 << 10

    init(to receiver: ProcessID, _ lane: HostLane, of host: any LinkHost) {
        self.receiver = receiver
        self.lane = lane
        self.host = host
        redial = Redial(host.settings.times)
        budget = SendBudget(patience: host.settings.times.silence, ceiling: host.settings.waitingLimit)
    }

    /// Whether the machine refused the last attempt to connect.
    private(set) var isRefused = false
    var isGone: Bool { if case .gone = state { true } else { false } }

    /// It leaves with the next `flush`.
    func send(_ frame: ByteBuffer) {
        if case .gone = state { return }
        guard budget.admit(frame.readableBytes, at: host.now) else { return }
        // The bytes of a large one are shared by all to whom it goes.
        if let last = outgoing.last, last.readableBytes + frame.readableBytes <= Self.together {
            outgoing[outgoing.count - 1].writeImmutableBuffer(frame)
        } else {
            outgoing.append(frame)
        }
        if case .idle = state { dial() }
    }

    func flush() {
        guard case .open(let channel) = state, let last = outgoing.popLast() else { return }
        let bytes = outgoing.reduce(last.readableBytes) { $0 + $1.readableBytes }
        let promise = host.loop.makePromise(of: Void.self)
        promise.futureResult.assumeIsolated().whenSuccess { [weak self] in
            if let self { budget.carried(bytes, at: host.now) }
        }
        for frames in outgoing { channel.write(frames, promise: nil) }
        channel.writeAndFlush(last, promise: promise)
        outgoing.removeAll(keepingCapacity: true)
    }

    func close() {
        if case .open(let channel) = state { channel.close(promise: nil) }
        state = .gone
    }

    // MARK: Dialling

    private func dial() {
        guard let address = host.address(of: receiver) else { return wait() }
        state = .dialling
        let hello = host.hello(to: receiver, lane)
        let handler = DialledHandler(hello, patience: host.settings.times.greeting) { [weak self] in
            self?.onWelcome($0, $1)
        }
        host.connect(to: address, handler).assumeIsolated().whenFailure { [weak self] error in
            self?.isRefused = error.isConnectionRefused
            self?.onClosed()
        }
    }

    /// Nil when the connection has ended.
    private func onWelcome(_ welcome: HostWelcome?, _ channel: any Channel) {
        switch welcome {
        case .taken(_, _, let known):
            host.hear(of: known)
            redial.succeeded()
            isRefused = false
            if case .dialling = state { state = .open(channel) } else { return channel.close(promise: nil) }
            flush()
        case .gone: close()
        case .refused(let reason):
            host.settings.notice("cannot connect to process \(receiver): \(reason)")
            onClosed()
        case .stands: channel.close(promise: nil)
        case nil: onClosed()
        }
    }

    private func onClosed() {
        if case .gone = state { return }
        outgoing = []
        budget.reset()
        wait()
    }

    private func wait() {
        state = .waiting
        let span = redial.failed()
        host.loop.assumeIsolated().scheduleTask(in: .nanoseconds(.random(in: span))) { [weak self] in
            guard let self, case .waiting = state else { return }
            state = .idle
            if !outgoing.isEmpty { dial() }
        }
    }
}

/// What links ask of their host.
protocol LinkHost: AnyObject {
    var loop: any EventLoop { get }
    var now: Instant { get }
    var settings: HostSettings { get }
    var encryption: (any LinkEncryption)? { get }
    /// Nil where it is not known; others are asked then.
    func address(of process: ProcessID) -> HostAddress?
    func hello(to receiver: ProcessID?, _ lane: HostLane) -> HostHello
    func hear(of entries: [HostEntry])
}

extension LinkHost {
    func connect(to address: HostAddress, _ handler: DialledHandler) -> EventLoopFuture<any Channel> {
        handler.encryption = encryption
        let handler = NIOLoopBound(handler, eventLoop: loop)
        return ClientBootstrap(group: loop)
            .connectTimeout(.nanoseconds(Int64(settings.times.connecting.nanoseconds)))
            .channelOption(.tcpOption(.tcp_nodelay), value: 1)
            // TCP_USER_TIMEOUT (tcp(7)): what a cut network has swallowed is not waited for.
            .channelOption(
                .tcpOption(.init(rawValue: 18)),
                value: .init(settings.times.unacknowledged.nanoseconds / 1_000_000)
            )
            .channelInitializer { channel in
                channel.eventLoop.makeCompletedFuture {
                    try channel.pipeline.syncOperations.addHandlers([
                        FrameReader(limit: HostSettings.greetingLimit), handler.value,
                    ])
                    try handler.value.encryption?.encryptDialled(channel)
                    try channel.pipeline.syncOperations.addHandler(SocketErrorHandler(), position: .first)
                }
            }
            .connect(host: address.host, port: address.port)
    }
}

extension Error {
    var isConnectionRefused: Bool {
        let causes: [any Error] = (self as? NIOConnectionError)?.connectionErrors.map(\.error) ?? [self]
        return !causes.isEmpty && causes.allSatisfy { ($0 as? IOError)?.errnoCode == ECONNREFUSED }
    }
}

extension Int64 {
    static func random(in span: ClosedRange<TimeSpan>) -> Int64 {
        Int64(UInt64.random(in: span.lowerBound.nanoseconds...span.upperBound.nanoseconds))
    }
}

/// Greets who was dialled, and tells what comes of that, and later that the connection has ended.
final class DialledHandler: ChannelInboundHandler {
    typealias InboundIn = ByteBuffer
    typealias OutboundOut = ByteBuffer

    private let hello: HostHello
    private let patience: TimeSpan
    private let told: (HostWelcome?, any Channel) -> Void
    private var isAnswered = false
    fileprivate var encryption: (any LinkEncryption)?

    init(
        _ hello: HostHello, patience: TimeSpan, _ told: @escaping (HostWelcome?, any Channel) -> Void
    ) {
        self.hello = hello
        self.patience = patience
        self.told = told
    }

    func channelActive(context: ChannelHandlerContext) {
        context.writeAndFlush(wrapOutboundOut(ByteBuffer(framing: hello)), promise: nil)
        context.closeUnless(within: patience) { [weak self] in self?.isAnswered != false }
        context.fireChannelActive()
    }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        do {
            let welcome: HostWelcome = try unwrapInboundIn(data).read()
            isAnswered = true
            told(welcome, context.channel)
        } catch { context.close(promise: nil) }
    }

    func errorCaught(context: ChannelHandlerContext, error: any Error) {
        if !isAnswered, let reason = encryption?.refusal(in: error, of: context.channel) {
            isAnswered = true
            told(.refused(reason), context.channel)
        }
        context.close(promise: nil)
    }

    func channelInactive(context: ChannelHandlerContext) {
        told(nil, context.channel)
        context.fireChannelInactive()
    }
}
