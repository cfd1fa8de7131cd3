import Coordination
import Endpoints
import GRPC
import NIOCore

/// One event loop's part of the etcd server: its watchers, its streams, and what it knows of users.
///
/// Connections of the same event loop share it, and with it the shell. Used on its event loop only.
final class EtcdEndpoint: Endpoint, @unchecked Sendable {
    let server: EtcdServer
    private let shell: EndpointShell
    let limits: ServiceLimits
    let counters = CallCounters()

    /// Used for one message at a time.
    var writer = ProtobufWriter()
    /// As the service was when the last batch began.
    private(set) var status: ServiceStatus
    private(set) var header: ResponseHeader
    private(set) var watchers = WatcherTable()
    var access = AccessBook()
    /// Batches from the service, of which the first is being delivered.
    private var backlog: [[ServiceDelivery]] = []
    /// Open calls that are not unary.
    private var streams: [ObjectIdentifier: EtcdCall] = [:]
    /// Streams to be ended when no leader is known any more.
    private var leaderRequired: [ObjectIdentifier: EtcdCall] = [:]

    private var mirroredKeys: MirroredKeys?
    /// The writes of one turn share one read of `mirroredKeys`.
    private var isMirrorCurrent: Bool = false

    /// Calls that end by themselves, once the service has answered.
    private var callsToAnswer = 0
    private var draining = Draining.no
    /// How often the service was asked to say so when all watchers have been told, and has not said it yet.
    private var tellings = 0
    /// Whether the service was asked, since the last call began, to report when the watchers have caught up.
    private var hasAwaitedWatchers: Bool = false
    /// The drain no longer waits for watchers that are behind.
    private var isPastWatcherDeadline: Bool = false

    /// How far this endpoint is with the end of the server: first what can be answered is, then watchers are told of
    /// everything that was applied by then, then streams end. A call that comes while they are told is one more to answer.
    private enum Draining { case no, answering, telling, ended }

    init(server: EtcdServer, eventLoop: any EventLoop) {
        self.server = server
        shell = EndpointShell(server.service, on: eventLoop)
        limits = server.service.limits
        status = server.service.status
        header = ResponseHeader(status)
        shell.open(for: self)
    }

    var service: any CoordinationService { shell.service }
    var eventLoop: any EventLoop { shell.eventLoop }

    /// Ends the calls that would not end by themselves, as streams, and those that wait for the service.
    func close() {
        guard !shell.isClosed else { return }
        for stream in Array(streams.values) { stream.fail(.stopped) }
        shell.close()
    }

    // MARK: Draining

    /// Streams end when nothing is left to be answered. Calls that come later are served all the same.
    func drain() {
        guard draining == .no, !shell.isClosed else { return }
        draining = .answering
        // A client that does not read its events must not keep the other streams open until they are cut off.
        let delay = TimeAmount.nanoseconds(Int64(clamping: limits.requestTimeout.nanoseconds / 2))
        eventLoop.assumeIsolated().scheduleTask(in: delay) { [weak self] in self?.onWatcherDeadline() }
        proceedDraining()
    }

    func callBegan() {
        callsToAnswer += 1
        hasAwaitedWatchers = false
        if draining == .telling { draining = .answering }
    }

    func callEnded() {
        callsToAnswer -= 1
        proceedDraining()
    }

    private func proceedDraining() {
        guard draining == .answering, callsToAnswer == 0, !shell.isClosed else { return }
        draining = .telling
        // The response comes after the events for all watchers that are up to date.
        tellings += 1
        shell.requestProgress(of: [], token: ProgressToken.told.rawValue)
        shell.afterSockets { self.flush() }
    }

    private func onTold() {
        tellings -= 1
        guard draining == .telling, tellings == 0 || isPastWatcherDeadline else { return }
        guard !hasAwaitedWatchers, !isPastWatcherDeadline, case let ids = watchers.ids, !ids.isEmpty else {
            return endStreams()
        }
        // A watcher that is new or slow reads its events from history, which takes further turns.
        hasAwaitedWatchers = true
        tellings += 1
        shell.awaitTold(upTo: status.revision, ids, token: ProgressToken.told.rawValue)
    }

    private func onWatcherDeadline() {
        isPastWatcherDeadline = true
        guard draining == .telling, !shell.isClosed else { return }
        endStreams()
        flush()
    }

    private func endStreams() {
        draining = .ended
        for stream in Array(streams.values) { stream.onDrain() }
    }

    /// Whether a stream that begins now would only be ended.
    var hasEndedStreams: Bool { draining == .ended }

    // MARK: Towards the service

    /// Has a command ordered on behalf of the call's client.
    func submit(_ command: some SpaceCommand, for call: EtcdCall, tag: Int = 0) {
        do { submit(try call.request(for: command.command), for: call, tag: tag) } catch {
            call.fail(error)
        }
    }

    func submit(
        _ command: KeyValueCommand, requiring preconditions: [Precondition] = [], for call: EtcdCall,
        tag: Int = 0
    ) {
        do {
            try refuseMirroredWrite(command)
            submit(try call.request(for: command.command, requiring: preconditions), for: call, tag: tag)
        } catch { call.fail(error) }
    }

    func refuseMirroredWrite(_ command: KeyValueCommand) throws(EtcdFault) {
        if !isMirrorCurrent {
            // A member whose store is being repaired still accepts writes, and goes by what it read last.
            try? service.read { mirroredKeys = try MirroredKeys(in: $0) }
            isMirrorCurrent = true
        }
        guard mirroredKeys?.areWritten(by: command) == true else { return }
        throw EtcdFault(.failedPrecondition, "etcdserver: " + MirroredKeys.refusalReason)
    }

    func onFlush() { isMirrorCurrent = false }

    func submit(_ request: ServiceRequest, for call: (any ServiceCaller)? = nil, tag: Int = 0) {
        shell.submit(request, for: call, tag: tag)
    }

    /// Queues a call for the next local read.
    func addRead(_ call: UnaryCall) { shell.awaitView(call) }

    /// Reads and asks for what was queued in this turn.
    func flush() { shell.flush() }

    /// Passes on what a timer or a stream asked for outside of a read from a socket.
    func flushAfterTurn() { shell.flushAfterTurn() }

    func beginReads(in view: any OrderedReader) throws {
        refreshStatus()
        try access.turn(to: UserReader(view))
    }

    /// A look at the service that is not older than the call.
    @discardableResult
    func refreshStatus() -> ServiceStatus {
        status = service.status
        header = ResponseHeader(status)
        return status
    }

    // MARK: From the service

    func onDeliveries(_ deliveries: [ServiceDelivery]) {
        backlog.append(deliveries)
        if backlog.count == 1 { deliverBacklog(from: 0, EventEncodings()) }
    }

    /// Each watch gets its own copy of an event. A connection that exceeds the memory limit frees those only when it
    /// closes, in a later turn of the event loop, so one turn must not copy without a bound.
    private static var eventBytesPerTurn: Int { 8 << 20 }

    private func deliverBacklog(from start: Int, _ known: EventEncodings) {
        var (position, encodings, eventBytes): (Int, EventEncodings, Int) = (start, known, 0)
        while let deliveries: [ServiceDelivery] = backlog.first {
            guard !shell.isClosed else { return backlog.removeAll() }
            refreshStatus()
            if deliveries.contains(where: \.hasEvents) { turnWatchersToRules() }
            while position < deliveries.count, eventBytes < Self.eventBytesPerTurn {
                eventBytes += deliver(deliveries[position], &encodings)
                position += 1
            }
            guard position == deliveries.count else {
                shell.afterSockets { [self, position, encodings] in deliverBacklog(from: position, encodings)
                }
                break
            }
            backlog.removeFirst()
            (position, encodings) = (0, EventEncodings())
        }
        flush()
        writer.trim(to: 1 << 20)
    }

    /// Returns the size of the events that it has copied.
    private func deliver(_ delivery: ServiceDelivery, _ encodings: inout EventEncodings) -> Int {
        switch delivery {
        case .answer(let token, let answer): shell.answer(token, answer)
        case .events(let id, let batch):
            guard let watcher = watchers[id] else { break }
            watcher.onEvents(batch, encodings[batch.events])
            return batch.bytes
        case .watchCompacted(let watcher, let revision):
            watchers[watcher]?.onCompacted(revision)
        case .progress(let token, let revision): onProgress(ProgressToken(token), revision)
        case .leaderLost: endStreamsThatRequireLeader()
        }
        return 0
    }

    /// Nobody is to hear of keys who may not read them any more. Rules that cannot be read leave nobody more than before.
    private func turnWatchersToRules() { try? withRules { _ in } }

    private func onProgress(_ token: ProgressToken, _ revision: Int64) {
        switch token {
        case .watcher(let watcher): watchers[watcher]?.onProgress(revision)
        case .stream(let stream): watchers.stream(stream)?.onProgress(revision)
        case .told: onTold()
        }
    }

    // MARK: Streams

    func addStream(_ stream: EtcdCall, requiresLeader: Bool) {
        streams[ObjectIdentifier(stream)] = stream
        if requiresLeader { leaderRequired[ObjectIdentifier(stream)] = stream }
    }

    func removeStream(_ stream: EtcdCall) {
        streams[ObjectIdentifier(stream)] = nil
        if !leaderRequired.isEmpty { leaderRequired[ObjectIdentifier(stream)] = nil }
    }

    /// A member that still knows a leader gets no `.leaderLost`, although that leader may not hear it.
    func checkQuorum() {
        guard !shell.isClosed else { return }
        server.quorum.tick(isNeeded: !streams.isEmpty, probingThrough: shell)
        if server.quorum.isLost { endStreamsThatRequireLeader() }
        flushAfterTurn()
    }

    private func endStreamsThatRequireLeader() {
        for call in Array(leaderRequired.values) { call.fail(.noLeader) }
    }

    // MARK: Watchers

    /// Gives the stream a number under which it can be told of progress.
    func number(_ stream: WatchStream) -> UInt64 { watchers.addStream(stream) }
    func releaseNumber(_ number: UInt64) { watchers.removeStream(number) }

    func watch(_ specification: WatchSpecification, _ watcher: any WatchTarget) -> WatcherID {
        let id = watchers.add(watcher)
        counters.watcherOpened()
        shell.watch(specification, as: id)
        return id
    }

    func cancelWatch(_ watcher: WatcherID) {
        guard watchers.remove(watcher) else { return }
        counters.watcherClosed()
        shell.cancelWatch(watcher)
    }

    /// The service has ended the watcher itself.
    func forgetWatch(_ watcher: WatcherID) {
        if watchers.remove(watcher) { counters.watcherClosed() }
    }

    func consumed(bytes: Int, _ watcher: WatcherID) { shell.consumed(bytes: bytes, watcher) }

    func requestProgress(of watchers: [WatcherID], _ token: ProgressToken) {
        shell.requestProgress(of: watchers, token: token.rawValue)
    }

    // MARK: Learners

    /// A learner answers what it can know by itself.
    func checkLearner(_ method: EtcdMethod) throws(EtcdFault) {
        guard isLearner else { return }
        switch method {
        case .range, .status, .snapshot, .healthCheck, .healthWatch: return
        default: throw .unsupportedForLearner
        }
    }

    func refuseLearner() throws(EtcdFault) {
        guard !isLearner else { throw .unsupportedForLearner }
    }

    /// It may have its vote since somebody looked last.
    private var isLearner: Bool { status.isLearner && refreshStatus().isLearner }
}

/// Whom an answer about progress is for. Both numbers leave the two top bits free.
enum ProgressToken: Hashable {
    case watcher(WatcherID)
    case stream(UInt64)
    /// Everything that there was to tell has been told.
    case told

    private static var streamMark: UInt64 { 1 << 63 }

    init(_ token: UInt64) {
        self =
            token == .max
            ? .told
            : token & Self.streamMark == 0
                ? .watcher(WatcherID(token)) : .stream(token & ~Self.streamMark)
    }

    var rawValue: UInt64 {
        switch self {
        case .watcher(let watcher): watcher.rawValue
        case .stream(let stream): stream | Self.streamMark
        case .told: .max
        }
    }
}

extension ServiceDelivery {
    fileprivate var hasEvents: Bool {
        if case .events = self { return true }
        return false
    }
}
