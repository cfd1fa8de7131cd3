import Coordination
import NIOCore

/// One event loop's part of a dialect, as the shell needs it. Used on that event loop only.
package protocol Endpoint: AnyObject, Sendable {
    /// A view of the store is open, in which everything reads that waits for its turn.
    func beginReads(in view: any OrderedReader) throws
    /// The view is closed.
    func endReads()
    /// What the service has to say, in order. Answers are for `EndpointShell.answer`, which finds who waits for them.
    func onDeliveries(_ deliveries: [ServiceDelivery])
    /// The turn's requests are with the service: what was written for clients can leave.
    func onFlush()
}

extension Endpoint {
    package func endReads() {}
    package func onFlush() {}
}

/// Asks the service for something and waits for the answer.
package protocol ServiceCaller: AnyObject {
    /// The answer is of no use any more.
    var isOver: Bool { get }
    /// The service has answered what was asked under `tag`.
    func receive(_ answer: Result<ServiceAnswer, ServiceError>, tag: Int)
    /// The server ends, and there will be no answer.
    func onStop()
}

/// Reads the store when its turn comes.
package protocol TurnReader: AnyObject {
    /// - Parameter allowance: what may be read on the event loop; what takes more is to be read elsewhere.
    func onView(_ view: any OrderedReader, within allowance: WorkAllowance)
    /// The store cannot be read.
    func onNoView(_ error: any Error)
}

/// One event loop's door to the service, the same under every dialect.
///
/// What the connections of an event loop ask in one turn goes to the service in one batch, what they read in one turn they
/// read in one view, and what comes back in one batch is served in one turn. Used on its event loop only.
package final class EndpointShell: @unchecked Sendable {
    package let service: any CoordinationService
    package let eventLoop: any EventLoop
    package private(set) var isClosed = false

    private weak var endpoint: (any Endpoint)?
    private var port: (any ServicePort)!
    private var waiting = Slab<(caller: (any ServiceCaller)?, tag: Int, isCommand: Bool)>()
    private var readers: [any TurnReader] = []
    private var readersWaitForTurn = false
    private var hasUnflushed = false
    private var isFlushing = false
    /// Pending while a command may be waiting for its outcome.
    private var abandonmentCheck: Scheduled<Void>?

    package init(_ service: any CoordinationService, on eventLoop: any EventLoop) {
        self.service = service
        self.eventLoop = eventLoop
    }

    /// Called once, before anything else, by the endpoint that keeps the shell.
    package func open(for endpoint: any Endpoint) {
        self.endpoint = endpoint
        port = service.openPort { [weak endpoint, eventLoop] deliveries in
            guard let endpoint else { return }
            eventLoop.execute { endpoint.onDeliveries(deliveries) }
        }
    }

    /// Nothing comes from the service any more, and who waits for an answer is told so.
    package func close() {
        guard !isClosed else { return }
        isClosed = true
        abandonmentCheck.take()?.cancel()
        for (caller, _, _) in waiting.values { caller?.onStop() }
        port.close()
    }

    // MARK: Asking

    /// - Parameter caller: is given the answer; without one nobody is.
    package func submit(_ request: ServiceRequest, for caller: (any ServiceCaller)? = nil, tag: Int = 0) {
        guard !isClosed else {
            caller?.onStop()
            return
        }
        let isCommand: Bool = if case .command = request { caller != nil } else { false }
        port.submit(request, token: waiting.insert((caller, tag, isCommand)))
        hasUnflushed = true
        if isCommand, abandonmentCheck == nil { scheduleAbandonmentCheck() }
    }

    /// Tells the service of the commands whose clients have gone.
    private func scheduleAbandonmentCheck() {
        abandonmentCheck = eventLoop.scheduleTask(in: .milliseconds(500)) { [weak self] in
            guard let self else { return }
            abandonmentCheck = nil
            let commands: [UInt64] = waiting.numbers.filter { self.waiting[$0]?.isCommand == true }
            guard !commands.isEmpty, !isClosed else { return }
            scheduleAbandonmentCheck()
            let abandoned: [UInt64] = commands.filter { self.waiting[$0]?.caller?.isOver == true }
            guard !abandoned.isEmpty else { return }
            submit(.abandon(tokens: abandoned))
            flush()
        }
    }

    /// The callers whose requests the service has not answered yet.
    package var pendingCallers: [any ServiceCaller] { waiting.values.compactMap(\.caller) }

    /// Hands an answer to who waits for it.
    package func answer(_ token: UInt64, _ answer: Result<ServiceAnswer, ServiceError>) {
        guard let (caller, tag, _) = waiting.remove(token) else {
            preconditionFailure("the service answered token \(token), which nobody waits for")
        }
        guard let caller, !caller.isOver else { return }
        caller.receive(answer, tag: tag)
    }

    // MARK: Reading

    /// The reader is given a view before this turn is over.
    package func awaitView(_ reader: any TurnReader) { readers.append(reader) }

    /// What a read may cost on the event loop, and all reads of a turn together before others have theirs.
    private static var unitsPerRead: Int { 256 }
    private static var unitsPerTurn: Int { 2048 }

    private func performReads() {
        while !readers.isEmpty, !readersWaitForTurn, let endpoint {
            // Reading may queue further reads; they get a view of their own.
            var batch = readers[...]
            readers.removeAll(keepingCapacity: true)
            var spent = 0
            do {
                try service.read { view in
                    try endpoint.beginReads(in: view)
                    let allowance = WorkAllowance(units: Self.unitsPerRead)
                    while spent < Self.unitsPerTurn, let reader = batch.popFirst() {
                        allowance.renew(units: Self.unitsPerRead)
                        reader.onView(view, within: allowance)
                        spent += Self.unitsPerRead - max(0, allowance.units)
                    }
                }
            } catch {
                for reader in batch { reader.onNoView(error) }
                batch = []
            }
            endpoint.endReads()
            if !batch.isEmpty { continueAfterOthers(batch) }
        }
    }

    /// The rest of a turn's reads comes first in the next one.
    private func continueAfterOthers(_ rest: ArraySlice<any TurnReader>) {
        readers = rest + readers
        readersWaitForTurn = true
        afterSockets { [self] in
            readersWaitForTurn = false
            flush()
        }
    }

    /// Does something once what has arrived meanwhile was read: a task that is due at once would run before.
    package func afterSockets(_ body: @escaping () -> Void) {
        eventLoop.assumeIsolated().scheduleTask(in: .microseconds(10), body)
    }

    // MARK: The end of a turn

    /// Reads and asks for what was queued in this turn.
    package func flush() {
        guard !isFlushing else { return }
        isFlushing = true
        performReads()
        if hasUnflushed, !isClosed {
            hasUnflushed = false
            port.flush()
        }
        endpoint?.onFlush()
        isFlushing = false
    }

    /// Passes on what a timer or a stream asked for outside of a read from a socket.
    package func flushAfterTurn() {
        if hasUnflushed { flush() }
    }

    // MARK: Watching

    /// Its events come to `Endpoint.onDeliveries`, under the number that the endpoint has chosen.
    package func watch(_ specification: WatchSpecification, as watcher: WatcherID) {
        ask { $0.watch(specification, watcher: watcher) }
    }

    package func cancelWatch(_ watcher: WatcherID) { ask { $0.cancelWatch(watcher) } }

    /// So much of what the watcher was told has left.
    package func consumed(bytes: Int, _ watcher: WatcherID) {
        if bytes > 0 { ask { $0.consumed(bytes: bytes, watcher: watcher) } }
    }

    package func requestProgress(of watchers: [WatcherID], token: UInt64) {
        ask { $0.requestProgress(of: watchers, token: token) }
    }

    /// See `ServicePort.awaitTold`.
    package func awaitTold(upTo revision: Int64, _ watchers: [WatcherID], token: UInt64) {
        ask { $0.awaitTold(upTo: revision, watchers, token: token) }
    }

    private func ask(_ body: (any ServicePort) -> Void) {
        guard !isClosed else { return }
        body(port)
        hasUnflushed = true
    }
}
