import ChubbyProtocol
import ClientSessions

/// A handle that the master has given to this session.
struct OpenHandle {
    let token: [UInt8]
    let path: CellPath
    let instance: Int64
    let rights: HandleRights
    /// Tells the application's present `Handle` from earlier ones, where a spare is used again; 0 while it is a spare.
    var owner: UInt64
    /// Nil where the handle cannot be a spare: it keeps an ephemeral node alive, has events, or was used for a lock.
    /// `aclVersion` is the host's from before the handle was opened, or nil if no ACL restricts its rights.
    var spare: (key: SpareKey, accessGeneration: Int64, aclVersion: UInt64?)?
    var wanted: NodeEvent.Kinds = []
    var events: AsyncStream<NodeEvent>.Continuation?
    var sequencer = ""
    var isPoisoned = false
    var lastLockCall: UInt64 = 0
    var calls: [UInt64: Task<CellAnswer, any Error>] = [:]
}

struct SpareKey: Hashable {
    let path: CellPath
    let rights: HandleRights
}

// Handles, and what the cache saves them.
extension SessionHost {
    private static let mostSpares = 1024

    /// The handle is nil where there is no such node.
    func open(_ request: CellRequest, events wanted: NodeEvent.Kinds) async throws -> (Handle?, CellAnswer) {
        if let end { throw end }
        let path = try path(request.path)
        let key = SpareKey(path: path, rights: request.rights)
        let isPlain = request.events == HandleEvents() && request.lockDelayMillis == 0
        if request.sequencer.isEmpty, let cached = session.cached(.node(path), at: clock.now) {
            if cached.stat == nil, request.creation == .never { return (nil, CellAnswer()) }
            if isPlain, request.creation != .always, let stat = cached.stat, let number = spares[key],
                handles[number]?.instance == stat.instance,
                let spare = handles[number]?.spare, spare.accessGeneration == stat.accessGeneration,
                spare.aclVersion == nil || spare.aclVersion == aclVersion
            {
                spares[key] = nil
                return (hand(number, for: [], isCreated: false), CellAnswer(stat: stat))
            }
        }
        let checkedVersion = aclVersion
        let (number, answer) = try await openAtMaster(request, path)
        guard let stat = answer.stat else { return (nil, answer) }
        // Reusing a handle skips the ACL check. That is correct only while the master would report a change
        // of the ACL files, which a cacheable response promises.
        let isRestricted = !stat.access.lists(governing: request.rights).isEmpty
        let isReusable = isPlain && !stat.isEphemeral && (!isRestricted || answer.isCacheable)
        handles[number] = OpenHandle(
            token: answer.handle, path: path, instance: stat.instance, rights: request.rights, owner: 0,
            spare: isReusable ? (key, stat.accessGeneration, isRestricted ? checkedVersion : nil) : nil)
        let handle = hand(number, for: wanted, isCreated: answer.isCreated)
        onOpened(number)
        return (handle, answer)
    }

    private func openAtMaster(_ request: CellRequest, _ path: CellPath) async throws -> (UInt64, CellAnswer) {
        var numbered = request
        numbered.handleNumber = number()
        let (request, writes) = (numbered, request.creation != .never)
        earlyNotices[request.handleNumber] = []
        do {
            let answer = try await limited(to: Deadline.current, as: writes ? .outcomeUnknown : .unavailable)
            {
                try await writes
                    ? self.write(.open, request, caching: .node(path))
                    : self.call(.open, request, caching: .node(path))
            }
            if answer.stat == nil { earlyNotices[request.handleNumber] = nil }
            return (request.handleNumber, answer)
        } catch {
            earlyNotices[request.handleNumber] = nil
            // The master may have made the handle.
            if Self.isInterruption(error) { closeLater(request.handleNumber) }
            throw error
        }
    }

    /// Notices come on the stream, and may have overtaken the answer that brought the handle.
    private func onOpened(_ number: UInt64) {
        for notice in earlyNotices.removeValue(forKey: number) ?? [] {
            if notice.kind == .failOver { refresh(number) } else { onNotice(notice) }
        }
    }

    private func hand(_ number: UInt64, for wanted: NodeEvent.Kinds, isCreated: Bool) -> Handle? {
        let (events, continuation) = AsyncStream<NodeEvent>.makeStream()
        let key = HandleKey(number: number, owner: self.number())
        handles[number]?.owner = key.owner
        handles[number]?.wanted = wanted
        handles[number]?.events = continuation
        guard let cell = owner, let path = handles[number]?.path else { return nil }
        return Handle(key, at: path.name(in: session.cell), isCreated: isCreated, events: events, of: cell)
    }

    private func path(_ name: String) throws(ClientError) -> CellPath {
        do {
            let (cell, path) = try CellPath.split(name)
            guard cell == "local" || cell == session.cell else {
                throw CellRefusal(.invalid, "this is the cell /ls/\(session.cell), not /ls/\(cell)")
            }
            return path
        } catch {
            throw ClientError(error as? CellRefusal ?? .notMaster)
        }
    }

    private static func isInterruption(_ error: any Error) -> Bool {
        error is CancellationError || [.unavailable, .outcomeUnknown].contains((error as? ClientError)?.code)
    }

    // MARK: Calls on a handle

    func perform(_ method: CellMethod, _ request: CellRequest, on key: HandleKey) async throws -> CellAnswer {
        let handle = try usable(key)
        var request = request
        request.handle = handle.token
        if request.sequencer.isEmpty { request.sequencer = handle.sequencer }
        if request.sequencer.isEmpty, let answer = try cached(method, of: handle) { return answer }
        let isOfLock = [.acquire, .tryAcquire, .release].contains(method)
        if isOfLock {
            request.number = number()
            handles[key.number]?.lastLockCall = request.number
            handles[key.number]?.spare = nil
        }
        let (own, task) = (
            number(),
            Task(executorPreference: clock.executor) { [request] in
                try await self.send(method, request, about: handle.path)
            }
        )
        handles[key.number]?.calls[own] = task
        defer { handles[key.number]?.calls[own] = nil }
        do {
            return try await withTaskCancellationHandler {
                try await task.value
            } onCancel: {
                task.cancel()
            }
        } catch {
            // The lock may have come just as the call was given up. A later call decides for itself.
            if isOfLock, Self.isInterruption(error), handles[key.number]?.lastLockCall == request.number {
                request.number = number()
                later(.release, request)
            }
            if !Task.isCancelled { _ = try usable(key) }
            throw error
        }
    }

    private func send(_ method: CellMethod, _ request: CellRequest, about path: CellPath) async throws
        -> CellAnswer
    {
        let writes = [.setContents, .setAccess, .delete].contains(method)
        return try await limited(to: Deadline.current, as: writes ? .outcomeUnknown : .unavailable) {
            try await writes
                ? self.write(method, request)
                : self.call(method, request, caching: Self.cacheKey(of: method, path))
        }
    }

    private static func cacheKey(of method: CellMethod, _ path: CellPath) -> CacheKey? {
        method == .readDirectory
            ? .listing(path) : method == .getStat || method == .getContentsAndStat ? .node(path) : nil
    }

    private func cached(_ method: CellMethod, of handle: OpenHandle) throws(ClientError) -> CellAnswer? {
        guard method == .getStat || handle.rights.reads, let key = Self.cacheKey(of: method, handle.path),
            let entry = session.cached(key, at: clock.now)
        else { return nil }
        guard entry.stat?.instance == handle.instance else { throw ClientError(.nodeDeleted) }
        guard method != .getContentsAndStat || entry.contents != nil else { return nil }
        var answer = CellAnswer(stat: entry.stat)
        (answer.contents, answer.children) = (method == .getStat ? [] : entry.contents ?? [], entry.children)
        return answer
    }

    private func usable(_ key: HandleKey) throws(ClientError) -> OpenHandle {
        if let end { throw end }
        guard let handle = handles[key.number], handle.owner == key.owner else {
            throw ClientError(.handleClosed)
        }
        guard !handle.isPoisoned else { throw ClientError(.invalidHandle, "the handle is poisoned") }
        return handle
    }

    func setSequencer(_ sequencer: String, of key: HandleKey) throws {
        _ = try usable(key)
        handles[key.number]?.sequencer = sequencer
    }

    func poison(_ key: HandleKey) {
        guard let handle = handles[key.number], handle.owner == key.owner else { return }
        handles[key.number]?.isPoisoned = true
        handles[key.number]?.spare = nil
        for call in handle.calls.values { call.cancel() }
    }

    /// Waits for the master, so that a lock is free and an ephemeral file on its way out, unless the session is in jeopardy.
    func close(_ key: HandleKey, holderFailed: Bool) async {
        guard var handle = handles[key.number], handle.owner == key.owner else { return }
        handle.events.take()?.finish()
        for call in handle.calls.values { call.cancel() }
        if let spare = handle.spare?.key, handle.calls.isEmpty, spares.count < Self.mostSpares {
            (handle.owner, handle.sequencer) = (0, "")
            handles[key.number] = handle
            if let earlier = spares.updateValue(key.number, forKey: spare) { closeLater(earlier) }
            return
        }
        let closing = closeLater(key.number, holderFailed: holderFailed)
        if session.isAttached, session.isSafe(at: clock.now) { await closing.value }
    }

    @discardableResult
    private func closeLater(_ number: UInt64, holderFailed: Bool = false) -> Task<Void, Never> {
        var request = CellRequest()
        (request.handleNumber, request.holderFailed) = (number, holderFailed)
        request.handle = handles.removeValue(forKey: number)?.token ?? []
        return later(.close, request)
    }

    /// For a call that nobody may cancel.
    @discardableResult
    private func later(_ method: CellMethod, _ request: CellRequest) -> Task<Void, Never> {
        Task(executorPreference: clock.executor) { _ = try? await self.call(method, request) }
    }

    // MARK: Events

    func onNotice(_ notice: Notice) {
        if notice.kind == .failOver, notice.handle == 0 {
            for number in earlyNotices.keys { earlyNotices[number]?.append(notice) }
            for (number, handle) in handles where handle.owner != 0 { refresh(number) }
        } else if earlyNotices[notice.handle] != nil {
            earlyNotices[notice.handle]?.append(notice)
        } else if notice.kind == .handleInvalid {
            invalidate(notice.handle)
        } else {
            tell(notice.kind, about: notice.path, to: notice.handle)
        }
    }

    /// A new master learns of a handle by its use. The application hears of the fail-over afterwards, so it misses no later event.
    private func refresh(_ number: UInt64) {
        guard let handle = handles[number] else { return }
        var request = CellRequest()
        request.handle = handle.token
        Task(executorPreference: clock.executor) { [request, path = handle.path] in
            do {
                _ = try await self.call(.getStat, request)
                await self.tell(.failOver, about: path, to: number)
            } catch {
                await self.invalidate(number)
            }
        }
    }

    func invalidate(_ number: UInt64) {
        guard let handle = handles[number] else { return }
        tell(.handleInvalid, about: handle.path, to: number)
        handle.events?.finish()
        handles[number]?.spare = nil
        guard handle.owner == 0, let key = handle.spare?.key, spares.removeValue(forKey: key) != nil else {
            return
        }
        closeLater(number)
    }

    private func tell(_ kind: Notice.Kind, about path: CellPath, to number: UInt64) {
        let event = NodeEvent(told: kind, path: path.name(in: session.cell))
        guard let handle = handles[number],
            handle.wanted.union([.failedOver, .handleInvalid]).contains(event.kind)
        else { return }
        handle.events?.yield(event)
    }
}
