import Automata
import ChubbyDialect
import ChubbyProtocol
import Coordination
import NIOCore
import SynodClient

/// Is the master to its clients, and a client to the master (Burrows 2006, section 3.1).
///
/// It renews its clients' leases itself, never beyond its own, and answers their reads from its cache. Its clients cache nothing, so
/// an invalidation ends here. Writes and locks go on to the master.
actor CellProxy {
    private struct Client {
        var handles: [UInt64: SessionPool.Entry] = [:]
        /// The last write with or without a number. The next one waits for it, as it may use another session.
        var newestWrite: Task<CellAnswer, any Error>?
        /// The last write with a number, whose answer is given again.
        var lastWrite: (number: UInt64, answer: Task<CellAnswer, any Error>)?
        var lastLockCalls: [UInt64: UInt64] = [:]
    }

    /// Hands the desk's inputs over in their order.
    private final class Door: CellBackend, Sendable {
        let inputs: AsyncStream<MasterInput>
        private let queue: AsyncStream<MasterInput>.Continuation

        init() { (inputs, queue) = AsyncStream.makeStream() }

        func take(_ input: MasterInput) { queue.yield(input) }
        func onReadComplete() {}
    }

    private static let longestLease = TimeSpan.seconds(12)

    private let pool: SessionPool
    private let desk: CellDesk
    private let key = CellKey(.random(in: 0 ... .max), .random(in: 0 ... .max))
    private let origin = ContinuousClock.now
    private var table = SessionTable()
    private var clients: [UInt64: Client] = [:]
    private var waits: [UInt64: Task<Void, Never>] = [:]
    private var lastNumber: UInt64 = 0
    /// While the proxy's own session is in jeopardy, and for a lease after that, no client can be blamed for its silence.
    private var pauseEnd = Instant.zero

    init(of pool: SessionPool, for desk: CellDesk) { (self.pool, self.desk) = (pool, desk) }

    private var now: Instant {
        Instant(nanoseconds: UInt64(TimeAmount(ContinuousClock.now - origin).nanoseconds))
    }

    /// Returns when one of the proxy's sessions has expired or the task is cancelled.
    func serve(after open: @Sendable () async throws -> Void) async throws {
        let door = Door()
        try await desk.loop.submit { [desk] in desk.backend = door }.get()
        try await open()
        await withTaskGroup { group in
            group.addTask { [pool] in for await _ in pool.expiry {} }
            group.addTask { for await input in door.inputs { await self.take(input) } }
            group.addTask {
                while (try? await Task.sleep(for: .milliseconds(200))) != nil { await self.expire() }
            }
            await group.next()
            group.cancelAll()
        }
        // A client that does not hear of the end counts on its locks until its lease is over.
        var last = now
        table.sessions.visit { id, session in
            last = max(last, session.end)
            if let link = session.link { output(.update(link: link, .ended(caller(id)))) }
        }
        await Task { [rest = last.since(now)] in
            _ = try? await Task.sleep(for: .nanoseconds(rest.nanoseconds))
        }.value
        for id in clients.keys { await end(id, link: table.remove(id), hasFailed: true) }
        await pool.close()
    }

    private func take(_ input: MasterInput) async {
        switch input {
        case .keptAlive(let link, let message): await onKeepAlive(message, on: link)
        case .called(let call, let method, let request):
            let task = Task {
                let result: Result<CellAnswer, CellRefusal>
                do { result = .success(try await perform(method, request)) } catch {
                    result = .failure(error as? CellRefusal ?? (error as? ClientError)?.refusal ?? .notMaster)
                }
                waits[call] = nil
                output(.answer(call: call, result))
            }
            if method == .acquire { waits[call] = task }
        case .cancelled(let call): waits[call]?.cancel()
        case .ticked, .confirmed, .decided, .restoring: break
        }
    }

    private func output(_ output: MasterOutput) { desk.loop.execute { [desk] in desk.deliver(output) } }

    // MARK: Sessions

    private func caller(_ id: UInt64) -> Caller { Caller(session: id, secret: key.secret(of: id), epoch: 1) }

    private func onKeepAlive(_ message: KeepAlive, on link: UInt64) async {
        let lease = await pool.promiseLease(upTo: Self.longestLease)
        var id = message.caller.session
        if id == 0 {
            guard lease > .zero else { return output(.hangUp(link: link, .notMaster)) }
            lastNumber += 1
            (id, clients[lastNumber]) = (lastNumber, Client())
            table.begin(id, principal: message.principal, keepsWhenIdle: true, lease: lease, at: now)
        } else if clients[id] == nil || message.caller != caller(id) {
            return output(.update(link: link, .ended(message.caller)))
        }
        if message.ends {
            _ = table.remove(id)
            Task { [id] in await end(id, link: link, hasFailed: false) }
            return
        }
        table.attach(id, to: link)
        table.acknowledge(id, upTo: message.acknowledged)
        if message.number != 0 {
            send(to: id, answering: message.number, granting: table.renew(id, lease: lease, at: now))
        }
    }

    private func send(to id: UInt64, answering number: UInt64 = 0, granting lease: TimeSpan = .zero) {
        guard let link = table.sessions[id]?.link else { return }
        var update = SessionUpdate()
        (update.caller, update.answers, update.cell, update.notices) = (
            caller(id), number, pool.first.name, table.takeNotices(of: id)
        )
        update.leaseMillis = lease.nanoseconds / 1_000_000
        _ = table.takeUnsent()
        output(.update(link: link, update))
    }

    private func expire() async {
        await pool.closeIdleSessions()
        if await pool.remainingLease == .zero { pauseEnd = now + Self.longestLease }
        guard now >= pauseEnd else { return }
        for (id, link) in table.expire(at: now) { Task { await end(id, link: link, hasFailed: true) } }
    }

    private func end(_ id: UInt64, link: UInt64?, hasFailed: Bool) async {
        let entries: [SessionPool.Entry] = Array((clients.removeValue(forKey: id) ?? Client()).handles.values)
        // A handle with a slow write must not delay the release of the client's other locks.
        await withTaskGroup { [pool] group in
            for entry in entries { group.addTask { await pool.close(entry, holderFailed: hasFailed) } }
        }
        if let link { output(.update(link: link, .ended(caller(id)))) }
    }

    // MARK: Calls

    private func perform(_ method: CellMethod, _ request: CellRequest) async throws -> CellAnswer {
        if method == .locate { return CellAnswer() }
        let id = request.caller.session
        guard request.caller == caller(id), let client = clients[id] else { throw CellRefusal.expired }
        let writes =
            [.setContents, .setAccess, .delete].contains(method)
            || method == .open && request.creation != .never
        guard writes else { return try await pass(method, request, of: id) }
        if let last = client.lastWrite, request.number != 0, request.number <= last.number {
            guard request.number == last.number else { throw CellRefusal.overtaken }
            return try await last.answer.value
        }
        let answer: Task<CellAnswer, any Error> = Task { [previous = client.newestWrite] in
            _ = await previous?.result
            guard clients[id] != nil else { throw CellRefusal.expired }
            return try await pass(method, request, of: id)
        }
        clients[id]?.newestWrite = answer
        if request.number != 0 { clients[id]?.lastWrite = (request.number, answer) }
        return try await answer.value
    }

    /// A client's handle is the number that it has here, in its own session.
    private func pass(_ method: CellMethod, _ request: CellRequest, of id: UInt64) async throws -> CellAnswer
    {
        let number = UInt64(String(decoding: request.handle, as: UTF8.self)) ?? request.handleNumber
        var answer = CellAnswer()
        switch method {
        case .open: answer = try await open(request, of: id)
        case .checkSequencer, .listSessions: answer = try await pool.first.perform(method, request)
        case .close:
            clients[id]?.lastLockCalls[number] = nil
            if let entry: SessionPool.Entry = clients[id]?.handles.removeValue(forKey: number) {
                await pool.close(entry, holderFailed: request.holderFailed)
            }
        case .setContents, .setAccess, .delete:
            guard let entry = clients[id]?.handles[number] else { throw CellRefusal.handleClosed }
            answer = try await pool.write(method, request, on: entry)
        default:
            guard let handle = clients[id]?.handles[number]?.handle else { throw CellRefusal.handleClosed }
            if [.acquire, .tryAcquire, .release].contains(method), request.number != 0 {
                guard request.number >= clients[id]?.lastLockCalls[number] ?? 0 else {
                    throw CellRefusal.overtaken
                }
                clients[id]?.lastLockCalls[number] = request.number
            }
            answer = try await handle.perform(method, request)
        }
        answer.isCacheable = false
        return answer
    }

    private func open(_ request: CellRequest, of id: UInt64) async throws -> CellAnswer {
        let (found, opened) = try await pool.open(request)
        guard let entry = found else { return opened }
        guard clients[id] != nil else {
            await pool.close(entry, holderFailed: false)
            throw CellRefusal.expired
        }
        var answer = opened
        lastNumber += 1
        let number = request.handleNumber != 0 ? request.handleNumber : 1 << 63 | lastNumber
        if let replaced: SessionPool.Entry = clients[id]?.handles.updateValue(entry, forKey: number) {
            Task { await pool.close(replaced, holderFailed: false) }
        }
        (answer.handle, answer.handleNumber) = (Array("\(number)".utf8), number)
        Task { [events = entry.handle.events, known = ObjectIdentifier(entry.handle)] in
            for await event in events
            where (clients[id]?.handles[number]?.handle).map(ObjectIdentifier.init) == known {
                table.tell(
                    id, Notice(event.told, (try? CellPath.split(event.path).path) ?? .root, handle: number),
                    at: now)
                send(to: id)
            }
        }
        return answer
    }
}
