import Glibc
import NIOCore

/// Applies the resource limits to one connection. It is the first handler of the pipeline, in front of TLS,
/// and is used on the connection's event loop only.
///
/// For any protocol, the meter closes a connection that never sends a byte, stops reading while the client
/// leaves responses unread, and counts those responses against the memory limit. A protocol's handler adds
/// what only it knows: whether a request is incomplete (`setInput`) and how many bytes it buffers itself
/// (`setHeldBytes`).
package final class ConnectionMeter: ChannelDuplexHandler {
    package typealias InboundIn = ByteBuffer
    package typealias OutboundIn = IOData
    package typealias OutboundOut = IOData

    package enum Input {
        /// The client may stay silent, but its next byte begins a request.
        case idle
        /// The client owes bytes, and the read timeout runs.
        case incomplete
        /// The read timeout does not apply, whatever arrives.
        case exempt
    }

    /// The user event that precedes the close. A handler may still write one last message.
    package struct LimitExceeded: Sendable {
        package let limit: ResourceLimit
    }

    /// Memory is counted in these steps, so that small requests never take the table's lock.
    private static let stepBytes: Int = 16 << 10
    /// An incomplete request must grow by this much within each timeout, or a trickle would keep it forever.
    private static let progressBytes: Int = 1 << 10
    private static let checksPerTimeout: Int = 4
    /// The kernel would take megabytes of unread responses for each socket, and a cgroup counts them as the
    /// process's memory. The first connections keep the kernel's default, which is faster for large
    /// responses.
    private static let unlimitedSockets: Int = 32
    private static let kernelUnsentBytes: Int = 64 << 10

    private let limiter: ResourceLimiter
    private let source: ConnectionTable.Source
    private let eventLoop: any EventLoop
    private var entry: ConnectionTable.Entry?
    private var context: ChannelHandlerContext?

    /// Nil until the first byte arrives or a handler sets it.
    private var input: Input?
    private var timer: Scheduled<Void>?
    private var bytesSinceProgress: Int = 0
    private var checksWithoutProgress: Int = 0
    private var isReadPending: Bool = false
    private var isReadPaused: Bool = false

    /// Bytes of incomplete requests that arrived after the last call of `setHeldBytes`.
    package private(set) var unparsedBytes: Int = 0
    private var heldBytes: Int = 0
    private var pendingResponseBytes: Int = 0
    /// An upper bound of the written bytes that the kernel has not taken.
    private var unsentBytes: Int = 0
    private var countedBytes: Int = 0
    private var isAwaitingDrain: Bool = false
    private var hasDroppedOutput: Bool = false
    private var isSendingLastMessage: Bool = false

    /// The connection is about to close because of a limit. Its input and output are dropped.
    package private(set) var isEvicted: Bool = false
    /// Set this to false if the connection must read even when it cannot write, as a client's end must.
    package var pausesReads: Bool = true

    init(_ limiter: ResourceLimiter, source: ConnectionTable.Source, on eventLoop: any EventLoop) {
        self.limiter = limiter
        self.source = source
        self.eventLoop = eventLoop
    }

    /// Nil in a process without limits. Call it on the channel's event loop.
    package static func of(_ channel: any Channel) -> ConnectionMeter? {
        try? channel.pipeline.syncOperations.handler(type: ConnectionMeter.self)
    }

    // MARK: Admission

    /// Returns the limit that refuses the connection, or nil.
    func admit(isAccepting: Bool) -> ResourceLimit? {
        let (meter, eventLoop) = (NIOLoopBound(self, eventLoop: eventLoop), eventLoop)
        let entry = ConnectionTable.Entry(source) { [limiter] limit, isAccepting in
            if isAccepting, eventLoop.inEventLoop { return meter.value.close(because: limit) }
            limiter.settleDescriptor(on: eventLoop) { meter.value.close(because: limit) }
        }
        if let limit = limiter.table.admit(entry, isAccepting: isAccepting) { return limit }
        self.entry = entry
        return nil
    }

    /// Admits a socket that the server opens for this client, as a further connection of the same client. Add
    /// the result to that socket's pipeline, or call its `release`. Returns nil if a limit refuses the
    /// socket.
    package func admitCompanion() -> ConnectionMeter? {
        let companion = ConnectionMeter(limiter, source: source, on: eventLoop)
        // One read can open thousands of streams before any connection that they displace has closed.
        let isFull = limiter.hasManyUnsettledDescriptors && limiter.table.count >= limiter.limits.connections
        guard let limit = isFull ? .connections : companion.admit(isAccepting: false) else {
            return companion
        }
        limiter.record(limit, "refused a request from \(source.address)")
        return nil
    }

    /// Gives the connection's share back.
    package func release() {
        if let entry { limiter.table.remove(entry) }
        entry = nil
    }

    package func handlerAdded(context: ChannelHandlerContext) {
        self.context = context
        if limiter.table.count > Self.unlimitedSockets {
            // The option exists for TCP only.
            try? context.channel.syncOptions?.setOption(
                .tcpOption(.init(rawValue: TCP_NOTSENT_LOWAT)), value: Self.kernelUnsentBytes)
        }
        startTimer()
    }

    package func handlerRemoved(context: ChannelHandlerContext) {
        self.context = nil
        timer?.cancel()
        timer = nil
        release()
    }

    private func close(because limit: ResourceLimit) {
        guard let context else { return }
        limiter.record(
            limit,
            "closed a connection from \(source.address) to \(ResourceLimiter.describe(context.localAddress))")
        isEvicted = true
        if hasDroppedOutput || unsentBytes >= Self.stepBytes {
            // A reset frees the responses that the kernel would keep for a client that does not read.
            _ = (context.channel as? any SocketOptionProvider)?.setSoLinger(linger(l_onoff: 1, l_linger: 0))
        } else {
            isSendingLastMessage = true
            context.fireUserInboundEventTriggered(LimitExceeded(limit: limit))
        }
        // Closing from here skips the TLS shutdown, which would wait for the client.
        context.close(promise: nil)
    }

    // MARK: Reading

    package func setInput(_ input: Input) {
        self.input = input
        if input != .incomplete { bytesSinceProgress = Self.progressBytes }
    }

    package func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        isReadPending = false
        guard !isEvicted else { return }
        if input == nil || input == .exempt {
            input = .exempt
        } else {
            let count = unwrapInboundIn(data).readableBytes
            input = .incomplete
            unparsedBytes += count
            bytesSinceProgress += count
        }
        context.fireChannelRead(data)
    }

    package func channelReadComplete(context: ChannelHandlerContext) {
        context.fireChannelReadComplete()
        count()
    }

    package func read(context: ChannelHandlerContext) {
        isReadPaused = pausesReads && !context.channel.isWritable
        guard !isReadPaused else { return }
        isReadPending = true
        startTimer()
        context.read()
    }

    package func channelWritabilityChanged(context: ChannelHandlerContext) {
        context.fireChannelWritabilityChanged()
        if isReadPaused { read(context: context) }
    }

    /// Runs `job` after the event loop has served other clients. Use it to begin a request that the client
    /// has sent ahead of the last response.
    package func yield(then job: @escaping () -> Void) { BackloggedWork.submit(on: eventLoop, job) }

    /// Complete requests never cancel the timer. It lapses at its next check, which keeps them cheap.
    package func startTimer() {
        guard timer == nil, input == nil || input == .incomplete, context != nil else { return }
        (bytesSinceProgress, checksWithoutProgress) = (0, 0)
        scheduleCheck()
    }

    private func scheduleCheck() {
        guard let timeout = limiter.limits.requestReadTimeout else { return }
        timer = eventLoop.assumeIsolated().scheduleTask(in: TimeAmount(timeout / Self.checksPerTimeout)) {
            [self] in checkProgress()
        }
    }

    private func checkProgress() {
        timer = nil
        guard input == nil || input == .incomplete, context != nil else { return }
        // A client is not late while the server does not read.
        if bytesSinceProgress >= Self.progressBytes || !isReadPending {
            (bytesSinceProgress, checksWithoutProgress) = (0, 0)
        } else {
            checksWithoutProgress += 1
        }
        guard checksWithoutProgress >= Self.checksPerTimeout else { return scheduleCheck() }
        close(because: .requestReadTimeout)
    }

    // MARK: Memory

    /// Reports the bytes of requests and responses that the protocol's handlers buffer for this connection.
    /// The connection may be evicted afterwards, but it never closes during this call.
    package func setHeldBytes(_ bytes: Int) {
        (heldBytes, unparsedBytes) = (bytes, 0)
        count()
    }

    /// Reports the size of the connection's `PendingResponse`. As with `setHeldBytes`, the connection never
    /// closes during this call.
    func setPendingResponseBytes(_ bytes: Int) {
        pendingResponseBytes = bytes
        count()
    }

    /// The bytes that the protocol's handlers hold, as far as the meter knows.
    package var inputBytes: Int { heldBytes + unparsedBytes }

    private func count() {
        let bytes = (inputBytes + pendingResponseBytes + unsentBytes) & ~(Self.stepBytes - 1)
        guard bytes != countedBytes, let entry else { return }
        countedBytes = bytes
        if !limiter.table.setBytes(bytes, of: entry) { isEvicted = true }
    }

    package func write(context: ChannelHandlerContext, data: NIOAny, promise: EventLoopPromise<Void>?) {
        let bytes = unwrapOutboundIn(data).readableBytes
        unsentBytes += bytes
        // One batch can hold large responses for hundreds of connections, so they count before they are
        // queued.
        if bytes >= Self.stepBytes { count() }
        guard !isEvicted || isSendingLastMessage else {
            hasDroppedOutput = true
            promise?.fail(ChannelError.ioOnClosedChannel)
            return
        }
        context.write(data, promise: promise)
    }

    package func flush(context: ChannelHandlerContext) {
        context.flush()
        if unsentBytes >= Self.stepBytes { measureUnsentBytes() }
    }

    /// Asks the channel now and then, because a promise for every write would slow small responses down.
    private func measureUnsentBytes() {
        guard let context, !isEvicted else { return }
        unsentBytes = (try? context.channel.syncOptions?.getOption(.bufferedWritableBytes)) ?? 0
        count()
        guard unsentBytes >= Self.stepBytes, !isAwaitingDrain else { return }
        isAwaitingDrain = true
        let drained = context.writeAndFlush(wrapOutboundOut(.byteBuffer(ByteBuffer())))
        drained.assumeIsolated().whenSuccess { [self] in
            isAwaitingDrain = false
            measureUnsentBytes()
        }
    }
}
