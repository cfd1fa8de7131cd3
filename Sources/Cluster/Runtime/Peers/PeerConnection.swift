import Automata
import Coordination
import NIOCore
import NIOPosix
import PeerLinks
import Synchronization

/// One connection that this process makes to a member and keeps, on which only it speaks after the greeting: the
/// other side says now and then that it is there. (The other's messages arrive on connections that the other has
/// made, so that nobody has to decide which of two to keep.) A member that is heard and cannot be dialled is asked
/// to call back.
///
/// While there is no connection, and past what it can carry, frames are dropped: the replicated protocol tolerates
/// loss, and what is late is worth less than what is new.
final class PeerConnection: @unchecked Sendable {
    /// The number of `alive` frames from the peer, and what the latest one said.
    let heartbeats = Counter()
    let peerDisclaimsVote = Atomic(false)

    /// What is handed to the socket at once; the rest waits here, where its size is known.
    private static let sliceBytes = 256 << 10
    /// Fewer bytes are not counted while nothing else waits, and otherwise count as carried when they are written: to
    /// hear when they have left costs more than the write. What the count misses of them on a slow link is bounded, as
    /// nothing is written while a slice waits.
    private static let uncountedBytes = 4 << 10
    /// What the kernel keeps of the bulk beyond what is on its way. More would only hide what the link carries.
    private static let unsentBytes = 128 << 10

    let times: LinkTimes
    private let greeting: PeerGreeting
    private let network: PeerNetwork
    private let loop: any EventLoop
    private let instruments: Instruments
    /// Told of every change, on the event loop: whether there is a connection, where, and when there is none, why.
    typealias Changed = @Sendable (_ isConnected: Bool, _ address: String, _ reason: String) -> Void
    private let changed: Changed
    /// Told, on the event loop, when after a lost connection the peer's machine answers that nobody listens there.
    private let foundAbsent: @Sendable () -> Void

    private struct Queue {
        var bytes: SendBuffer = SendBuffer()
        /// Of `bytes`, what the budget does not know of.
        var uncounted = 0
        var budget: SendBudget
        var isConnected = false
        /// As the peer said when it was last reached; nil before.
        var welcome: PeerGreetingAnswer?
        var route: PeerRoute?
        var isFlushScheduled = false
        var dropped: UInt64 = 0
        /// Nil unless the connection is unencrypted.
        var socket: DirectSocket?

        /// False when there is no room for it.
        mutating func append(_ frame: [UInt8]) -> Bool {
            let count = uncounted + frame.count
            if budget.waiting == 0, count < PeerConnection.uncountedBytes {
                uncounted = count
            } else {
                guard budget.admit(count, at: MonotonicClock.now()) else { return false }
                uncounted = 0
            }
            bytes.append(frame)
            return true
        }

        mutating func carried(_ count: Int) {
            if count > 0, budget.waiting > 0 { budget.carried(count, at: MonotonicClock.now()) }
        }

        mutating func reset() {
            bytes = SendBuffer()
            uncounted = 0
            budget.reset()
            socket = nil
        }

        /// Writes on the caller's thread if only a few bytes wait, and returns how many have left.
        mutating func writeDirectly() -> Int {
            guard let socket, budget.waiting == 0 else { return 0 }
            let count: Int = bytes.drain(by: socket.write)
            if bytes.isEmpty { uncounted = 0 }
            return count
        }

        /// What is to be written now, at most a slice; nil when nothing waits.
        mutating func next(afterWriting count: Int) -> ByteBuffer? {
            carried(count)
            isFlushScheduled = false
            uncounted = 0
            let slice: ByteBuffer? = bytes.take(upTo: PeerConnection.sliceBytes)
            if slice != nil { socket?.beginChannelWrite() }
            return slice
        }
    }
    private let queue: Mutex<Queue>

    // The rest belongs to the event loop.
    private var urls: [PeerURL]
    private var nextURL = 0
    /// Attempts in a row that began while the peer was heard: after one at each URL it is asked to call back.
    private var attemptsWhileHeard = 0
    /// Why the first of the URLs has failed last.
    private var failure: String?
    private var channel: (any Channel)?
    private var attempts = 0
    private var lastAttempt = NIODeadline.uptimeNanoseconds(0)
    private var nextAttempt: Scheduled<Void>?
    private var redial: Redial
    /// Where it was connected, while it has not reached the peer or its machine since.
    private var lostURL: PeerURL?
    private var isClosed = false

    init(
        urls: [PeerURL], greeting: PeerGreeting, in network: PeerNetwork, queueLimitBytes: Int,
        changed: @escaping Changed, foundAbsent: @escaping @Sendable () -> Void
    ) {
        self.urls = urls
        self.greeting = greeting
        self.network = network
        loop = network.loop
        times = network.times
        instruments = network.instruments
        self.changed = changed
        self.foundAbsent = foundAbsent
        redial = Redial(times)
        queue = Mutex(
            Queue(budget: SendBudget(patience: times.electionTimeout, ceiling: queueLimitBytes)))
    }

    func start() { loop.execute { self.dial() } }

    func use(urls: [PeerURL]) {
        loop.execute {
            guard self.urls != urls else { return }
            self.urls = urls
            self.nextURL = 0
            self.dialSoon()
        }
    }

    /// Closes a reverse connection, because the peer has answered at one of its URLs. Any thread.
    func replaceReverseConnection(with url: PeerURL) {
        loop.execute { [self] in
            guard case .callBack? = route, let channel, let index: Int = urls.firstIndex(of: url) else {
                return
            }
            nextURL = index
            writeQueued()
            channel.close(promise: nil)
        }
    }

    /// The peer has just been heard on a connection of its own: it is there. Any thread.
    func peerIsThere() { loop.execute { self.dialSoon() } }

    /// Whether messages have somewhere to go at this moment. Any thread.
    var isConnected: Bool { queue.withLock { $0.isConnected } }

    /// The peer's handshake response when it was last reached; nil before. Any thread.
    var welcome: PeerGreetingAnswer? { queue.withLock { $0.welcome } }

    /// How the peer was last reached; nil before. Any thread.
    var route: PeerRoute? { queue.withLock { $0.route } }

    /// Records how long the peer's system takes to acknowledge what is sent. Any thread.
    func measureRoundTrip(_ histogram: Histogram) {
        loop.execute {
            guard let options = self.channel as? any SocketOptionProvider else { return }
            options.getTCPInfo().whenSuccess { info in
                histogram.record(TimeSpan(nanoseconds: UInt64(info.tcpi_rtt) * 1000))
            }
        }
    }

    // MARK: sending, any thread

    /// Queues one frame; it leaves with the next `flush`.
    func enqueue(_ frame: [UInt8]) {
        queue.withLock { queue in
            if !(queue.isConnected && queue.append(frame)) { queue.dropped += 1 }
        }
    }

    /// - Parameter mayWrite: whether the caller has the time for a system call, which is quicker than the event loop.
    func flush(mayWrite: Bool) {
        let (written, schedules): (Int, Bool) = queue.withLock { queue in
            guard queue.isConnected, !queue.isFlushScheduled, !queue.bytes.isEmpty else { return (0, false) }
            let written: Int = mayWrite ? queue.writeDirectly() : 0
            queue.isFlushScheduled = !queue.bytes.isEmpty
            return (written, queue.isFlushScheduled)
        }
        instruments.peerBytesSent.add(written)
        if schedules { loop.execute { self.writeQueued() } }
    }

    /// Frames that found no connection or no room since the last call.
    func takeDropped() -> UInt64 {
        queue.withLock { queue in
            defer { queue.dropped = 0 }
            return queue.dropped
        }
    }

    // MARK: on the event loop

    /// While the socket takes nothing, messages gather in the queue; `writable` calls again.
    func writeQueued() {
        var written = 0
        while let channel, channel.isWritable {
            let (bytes, socket) = queue.withLock { ($0.next(afterWriting: written), $0.socket) }
            guard let bytes else { return }
            written = write(bytes, to: channel, beside: socket)
        }
        queue.withLock { queue in
            queue.isFlushScheduled = false
            queue.carried(written)
        }
    }

    /// Returns how many of the bytes count as carried already.
    private func write(_ bytes: ByteBuffer, to channel: any Channel, beside socket: DirectSocket?) -> Int {
        let count = bytes.readableBytes
        instruments.peerBytesSent.add(count)
        let isCounted: Bool = count >= PeerConnection.uncountedBytes
        guard isCounted || socket != nil else {
            channel.writeAndFlush(bytes, promise: nil)
            return count
        }
        // A failed write may have left part of a frame, so no direct write follows it.
        channel.writeAndFlush(bytes).whenSuccess { [self] in
            socket?.endChannelWrite()
            if isCounted { queue.withLock { $0.carried(count) } }
        }
        return isCounted ? 0 : count
    }

    private func schedule(in delay: TimeAmount) {
        nextAttempt?.cancel()
        nextAttempt = loop.scheduleTask(in: delay) { self.dial() }
    }

    /// At once, unless an attempt has only just begun.
    private func dialSoon() {
        guard channel == nil, !isClosed, lastAttempt + TimeAmount(times.tick) < .now() else { return }
        schedule(in: .zero)
    }

    private func dial() {
        guard !isClosed, channel == nil else { return }
        // An attempt that nobody answers does not hold up the next; the first that is welcome is kept.
        schedule(in: TimeAmount(times.nextAttempt))
        guard attempts < LinkTimes.attemptsLimit, !urls.isEmpty else { return }
        lastAttempt = .now()
        let isHeard = network.callBacks.hasLine(to: greeting.receiver)
        // A peer that has come is not kept waiting for as long as one that is away.
        if isHeard, attemptsWhileHeard == 0 { redial.succeeded() }
        attemptsWhileHeard = isHeard ? attemptsWhileHeard + 1 : 0
        if attemptsWhileHeard > urls.count {
            let reason = "\(urls[0]): \(failure ?? "no response")"
            attempt(.callBack(of: greeting.receiver, network.callBacks, reason: reason))
        }
        nextURL += 1
        attempt(.dialling(urls[(nextURL - 1) % urls.count]))
    }

    private func attempt(_ route: PeerRoute) {
        attempts += 1
        route.connect(
            network.bootstrap, for: PeerConnectionHandler(self, self.greeting, by: route),
            by: network.encryption
        ).whenFailure { [self] error in
            if let url = lostURL, url == route.url, isRefusal(error) {
                lostURL = nil
                foundAbsent()
            }
            onAttemptFailed(route, reason(of: error))
        }
    }

    /// The peer cannot dial this process, and says so on a connection that was made by `route`.
    func onAskedToCallBack(_ route: PeerRoute, because reason: String) {
        if let url = route.url, !isClosed { network.callBack(greeting.receiver, at: url, because: reason) }
    }

    private static func address(of route: PeerRoute) -> String {
        route.url?.description ?? "the address of its reverse connection"
    }

    func onWelcome(_ channel: any Channel, by route: PeerRoute, _ welcome: PeerGreetingAnswer?) {
        attempts -= 1
        guard !isClosed, self.channel == nil else {
            channel.close(promise: nil)
            return
        }
        self.channel = channel
        nextAttempt?.cancel()
        redial.succeeded()
        (lostURL, failure, attemptsWhileHeard) = (nil, nil, 0)
        nextURL = urls.firstIndex { $0 == route.url } ?? 0
        _ = channel.setOption(
            .tcpNotSentLowWater, value: .init(greeting.purpose == .bulk ? Self.unsentBytes : 1 << 20))
        _ = channel.setOption(
            ChannelOptions.writeBufferWaterMark, value: .init(low: Self.sliceBytes / 4, high: Self.sliceBytes)
        )
        let socket: DirectSocket? =
            route.url?.mayUseTLS(with: network.encryption) == false ? DirectSocket(channel) : nil
        queue.withLock { queue in
            queue.reset()
            queue.socket = socket
            queue.isConnected = true
            queue.welcome = welcome
            queue.route = route
            queue.isFlushScheduled = false
        }
        changed(true, Self.address(of: route), "")
    }

    /// A connection has ended, which was welcome or was not yet.
    func onEnded(_ channel: any Channel, by route: PeerRoute, wasWelcome: Bool, reason: String) {
        guard wasWelcome else { return onAttemptFailed(route, reason) }
        guard self.channel === channel else { return }
        self.channel = nil
        lostURL = route.url
        queue.withLock { queue in
            queue.reset()
            queue.isConnected = false
        }
        changed(false, Self.address(of: route), reason)
        if !isClosed { redialLater() }
    }

    private func onAttemptFailed(_ route: PeerRoute, _ reason: String) {
        attempts -= 1
        guard !isClosed, channel == nil else { return }
        if route.url == urls.first { failure = reason }
        changed(false, Self.address(of: route), reason)
        // While others are under way, the next begins when it would have begun anyway.
        if attempts == 0 { redialLater() }
    }

    private func redialLater() {
        let range = redial.failed()
        schedule(
            in: .nanoseconds(
                Int64.random(in: Int64(range.lowerBound.nanoseconds)...Int64(range.upperBound.nanoseconds))))
    }

    /// Sends what is queued and closes. Any thread.
    func close() {
        loop.execute {
            self.isClosed = true
            self.nextAttempt?.cancel()
            self.writeQueued()
            self.queue.withLock { $0.isConnected = false }
            self.channel?.close(promise: nil)
        }
    }
}
