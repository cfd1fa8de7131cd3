import ChubbyProtocol
import NIOCore
import NIOPosix

#if canImport(Darwin)
    import Darwin
#elseif canImport(Musl)
    import Musl
#else
    import Glibc
#endif

/// A client's way to whichever of its servers answers: one connection for new calls, and those that older calls still use.
///
/// When the server's stream limit is reached, the transport opens additional connections to the same server.
/// Watches and lock waits hold their streams indefinitely, so a call must never depend on one of them ending.
///
/// It makes single attempts. Whether another one is safe is for the caller to say. All state belongs to `loop`.
final class Transport: CallTransport, @unchecked Sendable {
    let loop: any EventLoop
    let settings: ClientSettings
    private let telemetry: Telemetry
    private var servers: ServerList
    /// The connections that accept new calls, oldest first. All lead to the same server.
    private var active: [Connection] = []
    private var connections: [Connection] = []
    private var attempt: (number: Int, channel: (any Channel)?)?
    private var attempts = 0
    private var failuresInRound = 0
    private var backoff = Backoff()
    private var lastFailure: String?
    /// Calls without a connection or without a free stream. Urgent calls come first.
    private var waiting: ArraySlice<Exchange> = []
    private var alarm: (time: NIODeadline, task: Scheduled<Void>)?
    private var isClosed = false

    init(to addresses: [ServerAddress], _ settings: ClientSettings) {
        self.settings = settings
        telemetry = Telemetry(settings)
        servers = ServerList(addresses)
        loop = settings.eventLoopGroup.next()
    }

    // MARK: From any task

    func attempt(_ head: CallHead, _ request: [UInt8], until deadline: NIODeadline)
        async throws(AttemptFailure)
        -> [UInt8]
    {
        guard !Task.isCancelled else { throw .cancelled }
        let exchange = UnaryExchange(head, first: request, deadline: deadline, isStream: false)
        return try await withTaskCancellationHandler {
            await withCheckedContinuation {
                (waiter: CheckedContinuation<Result<[UInt8], AttemptFailure>, Never>) in
                loop.execute {
                    guard !exchange.isOver else { return waiter.resume(returning: .failure(.cancelled)) }
                    exchange.waiter = waiter
                    self.start(exchange)
                }
            }
        } onCancel: {
            loop.execute { self.end(exchange, .cancelled) }
        }.get()
    }

    func openStream(_ head: CallHead, first message: [UInt8]) -> any CallStream {
        MessageStream(head, first: message, over: self)
    }

    func turn(to endpoint: String) {
        guard
            let address: ServerAddress = try? ServerAddress(
                endpoint[...], defaultPort: CellMethod.defaultPort, canEncrypt: settings.encryption != nil)
        else { return }
        loop.execute {
            guard self.active.first?.address.description != address.description, self.servers.advise(address)
            else { return }
            if let current = self.active.first { self.leave(current) }
        }
    }

    func close() {
        loop.execute { [self] in
            isClosed = true
            alarm?.task.cancel()
            attempt.take()?.channel?.close(promise: nil)
            for exchange in waiting { exchange.end(.closed) }
            for connection in connections { connection.close(.closed) }
            (waiting, connections, active) = ([], [], [])
        }
    }

    // MARK: Calls

    func start(_ exchange: Exchange) {
        guard !isClosed else { return exchange.end(.closed) }
        guard exchange.deadline > .now() else { return exchange.end(.notSent("the deadline has passed")) }
        wake(at: exchange.deadline)
        if let connection = connection(for: exchange) { return connection.start(exchange) }
        let position = exchange.head.isUrgent ? waiting.firstIndex { !$0.head.isUrgent } : nil
        waiting.insert(exchange, at: position ?? waiting.endIndex)
        connect()
    }

    private func connection(for exchange: Exchange) -> Connection? {
        active.first { $0.hasFreeStream(for: exchange.head) && !$0.isAtCallLimit(for: exchange.head) }
    }

    /// Starts the waiting calls for which a stream is free, and opens a connection for the rest.
    func startWaitingCalls() {
        while let next = waiting.first, let connection = connection(for: next) {
            connection.start(waiting.removeFirst())
            // A slice keeps the elements that it has dropped.
            if waiting.startIndex > waiting.count { waiting = Array(waiting)[...] }
        }
        connect()
    }

    func end(_ exchange: Exchange, _ failure: AttemptFailure) {
        guard !exchange.isOver else { return }
        if let connection = exchange.connection { return connection.reset(exchange, failure) }
        if waiting.first === exchange { waiting.removeFirst() } else { waiting.removeAll { $0 === exchange } }
        exchange.end(failure)
    }

    func giveUp(_ exchange: Exchange, _ reason: String) {
        guard !exchange.isOver else { return }
        guard let connection = exchange.connection else { return end(exchange, .notSent(notConnected)) }
        note(silenceOf: connection.address)
        prefer(otherThan: connection)
        let failure = AttemptFailure.lost("\(connection.address) \(reason)")
        if exchange.isStream { connection.abandon(failure) } else { end(exchange, failure) }
    }

    private var notConnected: String {
        let reason =
            active.first.map { "the call waited behind too many others to \($0.address)" }
            ?? "no server was reached"
        return reason + (lastFailure.map { " (\($0))" } ?? "")
    }

    /// One timer serves all deadlines. Most calls end long before theirs, and then cost no timer at all.
    private func wake(at time: NIODeadline) {
        guard time < alarm?.time ?? .distantFuture else { return }
        alarm?.task.cancel()
        alarm = (time, loop.scheduleTask(deadline: time) { self.onAlarm() })
    }

    private func onAlarm() {
        alarm = nil
        let now = NIODeadline.now()
        var next = NIODeadline.distantFuture
        for exchange in Array(waiting) + connections.flatMap(\.exchanges.values) {
            if exchange.deadline <= now {
                giveUp(exchange, "did not respond in time")
            } else {
                next = min(next, exchange.deadline)
            }
        }
        wake(at: next)
    }

    // MARK: Connections

    /// The server cannot serve now. Another may, if there is one.
    func prefer(otherThan connection: Connection) {
        if servers.hasOther(than: connection.address) { leave(connection) }
    }

    func leave(_ connection: Connection) {
        guard active.contains(where: { $0 === connection }) else { return }
        let retired = active
        active = []
        servers.advance()
        lookUpNames()
        // A connection attempt in progress leads to the server that the client is leaving.
        if attempt?.number != 0 { attempt.take()?.channel?.close(promise: nil) }
        for connection in retired { connection.retire() }
        connect()
    }

    /// Takes one connection out of use, and moves to the next server if it was the last.
    func stopUsing(_ connection: Connection) {
        if active.count > 1 { retireIfAdditional(connection) } else { leave(connection) }
        connect()
    }

    /// Retires a connection unless it is the only one that accepts new calls.
    func retireIfAdditional(_ connection: Connection) {
        guard active.count > 1, let position = active.firstIndex(where: { $0 === connection }) else { return }
        active.remove(at: position).retire()
    }

    func note(silenceOf address: ServerAddress) { servers.note(silenceOf: address) }

    /// Only the first lookup holds up connections, and for no longer than `connectTimeout`.
    private func lookUpNames() {
        guard !isClosed, let names: [ServerAddress] = servers.beginLookup() else { return }
        NIOThreadPool.singleton.runIfActive(eventLoop: loop) { names.flatMap(\.resolved) }.whenComplete {
            result in
            self.servers.finishLookup((try? result.get()) ?? names)
            self.connect()
        }
        guard servers.isAwaitingLookup else { return }
        loop.scheduleTask(in: TimeAmount(bounding: settings.connectTimeout)) {
            self.servers.isAwaitingLookup = false
            self.connect()
        }
    }

    private func connect() {
        // If even an empty connection has no free stream, the server's limit is 0 and another would not help.
        guard !waiting.isEmpty, !isClosed, attempt == nil, !active.contains(where: \.exchanges.isEmpty) else {
            return
        }
        // A call that waits for others to finish needs no further connection.
        guard !active.contains(where: { $0.hasFreeStream(for: waiting[waiting.startIndex].head) }) else {
            return
        }
        guard !servers.isAwaitingLookup else { return lookUpNames() }
        attempts += 1
        let (number, address) = (attempts, active.first?.address ?? servers.next)
        attempt = (number, nil)
        let bootstrap = ClientBootstrap(group: loop).connectTimeout(
            TimeAmount(bounding: settings.connectTimeout)
        )
        .channelInitializer { channel in
            channel.eventLoop.makeCompletedFuture {
                try channel.pipeline.syncOperations.addHandler(SocketErrorHandler())
                if address.isEncrypted {
                    try self.settings.encryption?.encrypt(channel, address.certifiedName)
                }
                try channel.pipeline.syncOperations.addHandlers(
                    DefaultStreamLimit(), Connection.codec(), Connection(to: address, of: self))
            }
        }
        let connected =
            address.port.map { bootstrap.connect(host: address.host, port: $0) }
            ?? bootstrap.connect(unixDomainSocketPath: address.host)
        connected.whenComplete { self.onDialled(address, $0, attempt: number) }
        // The kernel accepts connections for a process that stands still, so only the server's greeting counts.
        loop.scheduleTask(in: TimeAmount(bounding: settings.connectTimeout)) {
            if self.attempt?.number == number, self.active.isEmpty { self.note(silenceOf: address) }
            self.onFailed(attempt: number, "\(address) did not complete the HTTP/2 handshake in time")
        }
    }

    /// A name may have several addresses, which are dialled at once: only the channel that has won counts.
    private func onDialled(
        _ address: ServerAddress, _ result: Result<any Channel, any Error>, attempt number: Int
    ) {
        do {
            let channel = try result.get()
            guard attempt?.number == number else { return channel.close(promise: nil) }
            attempt?.channel = channel
        } catch {
            onFailed(attempt: number, "\(address): \(Self.reason(of: error))")
        }
    }

    static func reason(of error: any Error) -> String {
        switch error {
        case let error as NIOConnectionError:
            error.connectionErrors.first.map { reason(of: $0.error) } ?? "cannot resolve the host name"
        case let error as IOError: String(cString: strerror(error.errnoCode))
        default: "\(error)"
        }
    }

    private func onFailed(attempt number: Int, _ reason: String) {
        guard let failed = attempt, failed.number == number else { return }
        // No number, so that nothing of the failed attempt counts, and no new one begins before the pause is over.
        attempt = (0, nil)
        failed.channel?.close(promise: nil)
        telemetry.report(.connectionFailed(reason: reason, isFirst: lastFailure == nil))
        lastFailure = reason
        // A server that refuses an additional connection still serves the existing ones, so the client stays.
        if active.isEmpty {
            servers.onFailed()
            failuresInRound = (failuresInRound + 1) % servers.count
            if failuresInRound == 0 { lookUpNames() }
        }
        loop.scheduleTask(in: failuresInRound == 0 ? backoff.next() : .zero) {
            self.attempt = nil
            self.connect()
        }
    }

    func onConnected(_ connection: Connection) {
        guard isAttempted(connection) else { return connection.close(.closed) }
        (attempt, lastFailure, failuresInRound, backoff) = (nil, nil, 0, Backoff())
        active.append(connection)
        connections.append(connection)
        servers.onConnected(to: connection.address)
        telemetry.report(.connected(endpoint: connection.address.description))
        startWaitingCalls()
    }

    func onDisconnected(_ connection: Connection, _ reason: String) {
        if let attempt, isAttempted(connection) { return onFailed(attempt: attempt.number, reason) }
        connections.removeAll { $0 === connection }
        stopUsing(connection)
    }

    private func isAttempted(_ connection: Connection) -> Bool {
        (try? attempt?.channel?.pipeline.syncOperations.context(handler: connection)) != nil
    }
}
