import ChubbyProtocol

// Locks. The store says who holds one; the queue before it is this master's, and clients line up again at the next.
extension Tenure {
    mutating func onAcquire(_ call: UInt64, _ request: CellRequest, waits: Bool, _ reader: CellReader) throws
        -> CellAnswer?
    {
        let grant = try grant(of: request)
        try Self.need(grant.rights.writes, "writing, which locks of both modes need")
        try keepOrder(of: grant.id, request.number)
        guard handles[grant.id]?.releasesUnderWay == 0 else {
            throw CellRefusal(.unavailable, "a release is under way")
        }
        let stat = try stat(of: grant, request, reader)
        if let hold = try reader.hold(of: grant.path, by: grant.id) {
            guard hold.isShared == request.isShared else {
                throw CellRefusal(.invalid, "the handle holds the lock in the other mode")
            }
            return CellAnswer(sequencer: sequencer(grant.path, stat, hold.isShared))
        }
        // A call that is sent again keeps its place.
        if let place = locks[grant.path].firstIndex(where: { $0.grant.id == grant.id }) {
            let earlier = locks[grant.path][place]
            guard earlier.request.isShared == request.isShared, earlier.waits == waits else {
                throw CellRefusal(.invalid, "the handle waits for the lock in another way")
            }
            answer(earlier.call, .failure(.overtaken))
            locks[grant.path][place].call = call
            return nil
        }
        let isFree = try reader.isFree(grant.path, shared: request.isShared)
        if !isFree { try tellConflict(over: grant.path, reader) }
        let isNext = isFree && locks[grant.path].allSatisfy { request.isShared && $0.request.isShared }
        guard waits || isNext else { return CellAnswer() }
        locks[grant.path].append(LockQueues.Waiter(grant: grant, request: request, waits: waits, call: call))
        return nil
    }

    private mutating func keepOrder(of handle: HandleID, _ number: UInt64) throws(CellRefusal) {
        guard number != 0 else { return }
        guard number >= handles[handle]?.lastLockCall ?? 0 else { throw .overtaken }
        handles.change(handle) { $0.lastLockCall = number }
    }

    private mutating func tellConflict(over path: CellPath, _ reader: CellReader) throws {
        tell(
            .lockConflict, about: path,
            to: try reader.holds(of: path).compactMap { handles[$0.handle]?.grant })
    }

    /// Lets the first of the queue have the lock, if it can.
    mutating func serveLock(of path: CellPath, _ reader: CellReader) throws {
        guard let first = locks[path].first, !first.isUnderWay else { return }
        guard try reader.stat(of: path)?.instance == first.grant.instance else {
            return answer(locks[path].removeFirst().call, .failure(.nodeDeleted))
        }
        guard try reader.isFree(path, shared: first.request.isShared) else {
            for waiter in locks[path] where !waiter.waits { answer(waiter.call, .success(CellAnswer())) }
            if locks[path].contains(where: { !$0.waits }) { locks[path].removeAll { !$0.waits } }
            return
        }
        locks[path][0].isUnderWay = true
        let change = NodeWrite.Change.acquire(
            handle: first.grant.number, isShared: first.request.isShared,
            delayMillis: first.grant.lockDelayMillis)
        let write = NodeWrite(
            path: path, instance: first.grant.instance, change: change, session: first.grant.session,
            sequencer: try sequencer(first.request.sequencer))
        begin(PendingWrite(write, for: .lock(first.grant.id)))
    }

    mutating func onAcquired(
        by handle: HandleID, _ path: CellPath, _ outcome: CellOutcome, _ reader: CellReader
    ) throws {
        let waiter = locks[path].removeFirst()
        precondition(
            waiter.grant.id == handle && waiter.isUnderWay, "\(handle) was not first for \(path): \(waiter)")
        switch outcome {
        case .written(let stat?), .repeated(let stat?):
            answer(
                waiter.call, .success(CellAnswer(sequencer: sequencer(path, stat, waiter.request.isShared))))
            if locks[path].contains(where: { !$0.request.isShared || !waiter.request.isShared }) {
                tell(.lockConflict, about: path, to: handles[handle].map { [$0.grant] } ?? [])
            }
        default: answer(waiter.call, .failure(outcome.refusal))
        }
    }

    mutating func onRelease(
        _ call: UInt64, of grant: HandleGrant, _ request: CellRequest, _ reader: CellReader
    ) throws -> CellAnswer? {
        try keepOrder(of: grant.id, request.number)
        return try release(grant.id, of: grant.path, hasFailed: false, for: call, reader)
    }

    /// Gives up the lock that the handle holds or waits for. Nil where the answer comes later.
    mutating func release(
        _ handle: HandleID, of path: CellPath?, hasFailed: Bool, for call: UInt64, _ reader: CellReader
    ) throws
        -> CellAnswer?
    {
        let isProposed = path.map {
            withdraw(handle, from: $0, CellRefusal(.conflict, "the handle has given the lock up"))
        }
        guard try isProposed == true || reader.path(heldBy: handle) != nil else {
            unused += path.map { [$0] } ?? []
            return CellAnswer()
        }
        handles.change(handle) { $0.releasesUnderWay += 1 }
        propose(.release(handle, hasFailed: hasFailed), for: .release(handle, path, call: call))
        return nil
    }

    mutating func onReleased(_ handle: HandleID, _ path: CellPath?, _ outcome: CellOutcome, for call: UInt64)
    {
        handles.change(handle) { $0.releasesUnderWay = max(0, $0.releasesUnderWay - 1) }
        unused += path.map { [$0] } ?? []
        if case .freed = outcome {
            answer(call, .success(CellAnswer()))
        } else {
            answer(call, .failure(outcome.refusal))
        }
    }

    /// Takes a handle out of a queue. True where its acquisition is proposed already, and may yet succeed.
    @discardableResult
    mutating func withdraw(_ handle: HandleID, from path: CellPath, _ refusal: CellRefusal) -> Bool {
        guard let place = locks[path].firstIndex(where: { $0.grant.id == handle }) else { return false }
        answer(locks[path][place].call.take(), .failure(refusal))
        let unproposed = waitingWrites.firstIndex { if case .lock(handle) = $0.cause { true } else { false } }
        if let unproposed { table.finish(waitingWrites.remove(at: unproposed).touched) }
        guard unproposed != nil || !locks[path][place].isUnderWay else { return true }
        locks[path].remove(at: place)
        return false
    }

    mutating func onFreed(_ path: CellPath, _ reader: CellReader) throws {
        if let delay = try reader.delay(of: path) { locks.time(delay, of: path, from: now) }
        locks.contest(path)
        unused.append(path)
    }
}
