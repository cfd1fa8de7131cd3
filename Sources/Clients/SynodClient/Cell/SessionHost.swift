import Automata
import ChubbyProtocol
import ClientSessions
import NIOCore
import ProtobufWire

/// Runs a `CachingSession` on sockets: keeps a stream to the master, sends calls while the session is safe, and knows the handles.
actor SessionHost {
    let transport: any CallTransport
    let clock: any ClientClock
    private let settings: ClientSettings
    private let telemetry: Telemetry
    var session: CachingSession
    private var stream: (any CallStream)?
    private var alarm: (time: Instant, task: Task<Void, any Error>)?
    private var keeper: Task<Void, any Error>?
    /// Why every call fails from now on.
    private(set) var end: ClientError?
    private var isClosing = false
    private var lastFailure = "no master has responded"
    private var sleepers: [UInt64: CheckedContinuation<Void, Never>] = [:]
    private var listeners: [UInt64: AsyncStream<SessionState>.Continuation] = [:]
    private var lastNumber: UInt64 = 0

    /// Each of the application's handles keeps it, as it ends the session when it is let go.
    private(set) weak var owner: Cell?
    var handles: [UInt64: OpenHandle] = [:]
    /// Handles that the application has closed and the master still has, for the next who opens the same.
    var spares: [SpareKey: UInt64] = [:]
    /// Increases whenever an ACL file may have changed. A spare that an ACL governs is valid for one version.
    private(set) var aclVersion: UInt64 = 0
    /// What has come for handles that are being opened.
    var earlyNotices: [UInt64: [Notice]] = [:]
    /// The numbers of the writes that wait. The first is under way.
    var writes: [UInt64] = []

    init(_ settings: CachingSession.Settings, over transport: any CallTransport, _ client: ClientSettings) {
        session = CachingSession(settings)
        (self.transport, self.settings, clock, telemetry) = (
            transport, client, client.clock, Telemetry(client)
        )
    }

    /// Higher than all before.
    func number() -> UInt64 {
        lastNumber += 1
        return lastNumber
    }

    // MARK: Beginning and end

    /// Returns the cell's name.
    func begin() async throws -> String {
        keeper = clock.spawn { await self.keep() }
        do {
            try await limited(to: settings.deadline, as: .unavailable) { try await self.awaitMaster() }
            return session.cell
        } catch {
            finish(.closed)
            throw error
        }
    }

    func belong(to cell: Cell) { owner = cell }

    /// Waits a little for the master to free the session's locks. Otherwise they are freed when the lease is over.
    func close() async {
        guard end == nil, !isClosing else { return }
        isClosing = true
        step(.closed)
        try? await limited(to: .now() + .seconds(3), as: .unavailable) { try await self.awaitEnd() }
        finish(.closed)
    }

    private func finish(_ error: ClientError) {
        guard end == nil else { return }
        end = isClosing ? .closed : error
        keeper?.cancel()
        alarm?.task.cancel()
        transport.close()
        for number in handles.keys { invalidate(number) }
        for listener in listeners.values {
            listener.yield(.expired)
            listener.finish()
        }
        wakeAll()
    }

    func listen(_ listener: AsyncStream<SessionState>.Continuation) {
        listener.yield(end != nil ? .expired : session.isSafe(at: clock.now) ? .safe : .jeopardy)
        guard end == nil else { return listener.finish() }
        let number = number()
        listeners[number] = listener
        listener.onTermination = { _ in Task { await self.forget(listener: number) } }
    }

    private func forget(listener: UInt64) { listeners[listener] = nil }

    // MARK: The stream

    private func keep() async {
        var backoff = Backoff()
        while end == nil {
            step(.connected)
            guard let opened = stream else { return }
            do throws(AttemptFailure) {
                while true {
                    for message in try await opened.next() where opened === stream {
                        guard let update = try? SessionUpdate(decoding: message[...]) else {
                            throw .lost("cannot decode the master's message")
                        }
                        step(.received(update))
                        backoff = Backoff()
                    }
                }
            } catch {
                lastFailure = error.reason
                if session.lease == nil, let refusal = ClientError(ofCell: error) { return finish(refusal) }
            }
            stream = nil
            step(.disconnected)
            try? await backoff.pause(on: clock)
            await locateMaster()
        }
    }

    private func locateMaster() async {
        let head = CallHead(path: CellMethod.locate.path, isRepeatable: true, isUrgent: true)
        guard let bytes = try? await transport.attempt(head, [], until: .now() + .seconds(1)),
            let master = try? CellAnswer(decoding: bytes[...]).master, !master.isEmpty
        else { return }
        transport.turn(to: master)
    }

    private func step(_ input: CachingSession.Input) {
        guard end == nil else { return }
        // This precedes the acknowledgement, which lets the write to the ACL file proceed.
        if case .received(let update) = input, mayChangeACL(update) { aclVersion += 1 }
        var outputs: [CachingSession.Output] = []
        session.step(input, at: clock.now, into: &outputs)
        for output in outputs { carryOut(output) }
        wakeAll()
        guard end == nil, session.wakeAt != alarm?.time else { return }
        alarm.take()?.task.cancel()
        guard let time = session.wakeAt else { return }
        alarm = (
            time,
            clock.spawn {
                try await self.clock.wait(until: time)
                await self.onAlarm(at: time)
            }
        )
    }

    private func onAlarm(at time: Instant) {
        if alarm?.time == time { alarm = nil }
        step(.timePassed)
    }

    /// A new master does not know which ACL files the session depends on, so a new epoch counts as a change.
    private func mayChangeACL(_ update: SessionUpdate) -> Bool {
        update.caller.epoch != session.caller.epoch
            || update.notices.contains { $0.kind == .invalidateNode && $0.path.parent == .accessLists }
    }

    private func carryOut(_ output: CachingSession.Output) {
        switch output {
        case .send(let message):
            let head = CallHead(path: CellMethod.sessionPath, isRepeatable: true, isUrgent: true)
            if let stream {
                stream.send(message.encoded)
            } else {
                stream = transport.openStream(head, first: message.encoded)
            }
        case .reconnect: stream.take()?.giveUp("did not renew the session in time")
        case .entered(.expired):
            if !isClosing { telemetry.report(.session(.expired)) }
            finish(ClientError(.expired, "the session has expired"))
        case .entered(let state):
            telemetry.report(.session(state == .safe ? .safe : .jeopardy))
            for listener in listeners.values { listener.yield(state == .safe ? .safe : .jeopardy) }
        case .tell(let notice): onNotice(notice)
        }
    }

    // MARK: Calls

    /// Sends a request until the master answers it or the session ends. `withDeadline` may end it earlier.
    func call(_ method: CellMethod, _ request: CellRequest, caching key: CacheKey? = nil) async throws
        -> CellAnswer
    {
        try await telemetry.measure(method.path) { try await repeatCall(method, request, caching: key) }
    }

    private func repeatCall(_ method: CellMethod, _ request: CellRequest, caching key: CacheKey?) async throws
        -> CellAnswer
    {
        var (request, backoff) = (request, Backoff())
        var head = CallHead(
            path: method.path, isRepeatable: true, isUrgent: method == .release || method == .close)
        telemetry.addTraceContext(to: &head)
        while true {
            try await awaitMaster()
            let ticket = key == nil ? nil : session.ticket(at: clock.now)
            (request.caller, request.caches) = (session.caller, ticket != nil)
            let bytes: [UInt8]
            do {
                bytes = try await transport.attempt(head, request.encoded, until: .distantFuture)
            } catch {
                try Task.checkCancellation()
                if let refusal = ClientError(ofCell: error) {
                    if refusal.code == .expired { step(.received(.ended(session.caller))) }
                    throw refusal
                }
                lastFailure = error.reason
                telemetry.report(.retrying(path: head.path, reason: error.reason))
                try await backoff.pause(on: clock)
                await locateMaster()
                continue
            }
            guard let answer = try? CellAnswer(decoding: bytes[...]) else {
                throw ClientError(.serverFailure, "cannot decode the master's response")
            }
            if let key, let ticket {
                session.remember(answer, hasContents: method == .getContentsAndStat, as: key, by: ticket)
            }
            return answer
        }
    }

    /// Writes go one at a time, each with a number. So each takes effect once, and a session that expires loses only its last ones.
    func write(_ method: CellMethod, _ request: CellRequest, caching key: CacheKey? = nil) async throws
        -> CellAnswer
    {
        var request = request
        let own = number()
        request.number = own
        writes.append(own)
        defer {
            writes.removeAll { $0 == own }
            wakeAll()
        }
        try await wait { $0.writes.first == own }
        return try await call(method, request, caching: key)
    }

    private func awaitMaster() async throws {
        try await wait { $0.session.isAttached && $0.session.isSafe(at: $0.clock.now) }
    }

    private func awaitEnd() async throws { try await wait { _ in false } }

    /// Runs `body` until the deadline, if there is one.
    func limited<Result: Sendable>(
        to deadline: NIODeadline?, as code: ClientError.Code,
        _ body: @escaping @Sendable () async throws -> Result
    ) async throws -> Result {
        guard let deadline else { return try await body() }
        return try await clock.race(body) {
            try await Task.sleep(for: Duration(deadline - .now()))
            throw ClientError(code, "no response before the deadline: \(await self.lastFailure)")
        }
    }

    /// Throws when the session ends or the task is cancelled.
    func wait(until holds: (isolated SessionHost) -> Bool) async throws {
        while true {
            try Task.checkCancellation()
            if let end { throw end }
            if holds(self) { return }
            let own = number()
            await withTaskCancellationHandler {
                await withCheckedContinuation { sleepers[own] = $0 }
            } onCancel: {
                clock.spawn { await self.wake(own) }
            }
        }
    }

    private func wake(_ sleeper: UInt64) { sleepers.removeValue(forKey: sleeper)?.resume() }

    private func wakeAll() { for sleeper in sleepers.keys.sorted() { wake(sleeper) } }
}
