import ChubbyProtocol

/// A write between its arrival and its outcome.
struct PendingWrite: Sendable {
    enum Cause {
        case open(call: UInt64, CellRequest)
        case change(call: UInt64)
        /// For the first who waits for the lock.
        case lock(HandleID)
        /// Of an ephemeral node.
        case vanishing
    }

    let write: NodeWrite
    let cause: Cause
    let touched: [CacheKey]

    init(_ write: NodeWrite, for cause: Cause) {
        (self.write, self.cause, touched) = (write, cause, CacheKey.touched(by: write.path))
    }

    var call: UInt64? {
        switch cause {
        case .open(let call, _), .change(let call): call
        case .lock, .vanishing: nil
        }
    }
}

// A write: invalidations ─► acknowledgements or expiries ─► the log ─► the answer, and events.
extension Tenure {
    mutating func onWrite(_ call: UInt64, _ method: CellMethod, _ request: CellRequest, _ reader: CellReader)
        throws -> CellAnswer?
    {
        let grant = try grant(of: request)
        // Before the node is looked at, which a deletion that is repeated does not find any more.
        if let earlier = try reader.session(grant.session)?.outcome(of: request.number, creates: false) {
            guard case .repeated(let stat) = earlier else { throw earlier.refusal }
            return CellAnswer(stat: stat)
        }
        let change: NodeWrite.Change
        if method == .setAccess {
            try Self.need(grant.rights.changesAccess, "changing ACLs")
            try permissions(of: grant.session).checkAssigning(
                request.access, to: grant.path.name(in: settings.rules.name))
            change = .setAccess(request.access ?? AccessNames(), generation: request.generation)
        } else {
            try Self.need(grant.rights.writes, "writing")
            change =
                method == .delete ? .delete : .setContents(request.contents, generation: request.generation)
        }
        _ = try stat(of: grant, request, reader)
        let write = NodeWrite(
            path: grant.path, instance: grant.instance, change: change, session: grant.session,
            number: request.number,
            sequencer: try sequencer(request.sequencer))
        begin(PendingWrite(write, for: .change(call: call)))
        return nil
    }

    mutating func begin(_ pending: PendingWrite) {
        table.invalidate(pending.touched, at: now)
        waitingWrites.append(pending)
    }

    mutating func proposeClearWrites(_ reader: CellReader) throws {
        let waiting = waitingWrites
        waitingWrites = waiting.filter { !table.isClear($0.touched) }
        for pending in waiting where table.isClear(pending.touched) {
            let path = pending.write.path
            if case .vanishing = pending.cause {
                // A client may have opened the node while others were told to forget it.
                guard let stat = try reader.stat(of: path), try isUnused(path, stat, ownWrites: 1, reader)
                else {
                    table.finish(pending.touched)
                    unused += path.parent.map { [$0] } ?? []
                    continue
                }
                vanishing[path] = []
            }
            if wasRefused(pending.write) {
                try onWritten(pending, Self.noSpace, reader)
                continue
            }
            propose(.write(pending.write), for: .write(pending))
        }
    }

    mutating func onWritten(_ pending: PendingWrite, _ outcome: CellOutcome, _ reader: CellReader) throws {
        let path: CellPath = pending.write.path
        let outcome: CellOutcome = binding(
            try earlierOutcome(of: pending.write, outcome, reader), of: pending.write)
        table.finish(pending.touched)
        if case .written = outcome { try tellEvents(of: pending.write, reader) }
        var isSettled = true
        let permissions: CellPermissions = permissions(of: pending.write.session)
        switch (pending.cause, outcome) {
        case (.open(let call, let request), .written(let stat?)),
            (.open(let call, let request), .repeated(let stat?)):
            do {
                let created: CellAnswer = try opened(path, stat, request, isCreated: true)
                answer(call, .success(try permissions.concealing(created, reader)))
            } catch let refusal as CellRefusal {
                answer(call, .failure(refusal))
            }
        case (.open(let call, let request), .exists): try onCall(call, .open, request, reader)
        case (.change(let call), .written(let stat)), (.change(let call), .repeated(let stat)):
            answer(call, .success(try permissions.concealing(CellAnswer(stat: stat), reader)))
        case (.open(let call, _), _), (.change(let call), _): answer(call, .failure(outcome.refusal))
        case (.lock(let handle), _): try onAcquired(by: handle, path, outcome, reader)
        case (.vanishing, _):
            for (call, request) in vanishing.remove(path) ?? [] { try onCall(call, .open, request, reader) }
            // A deletion that the ledger refuses is not tried again at once.
            isSettled = outcome == .written(nil)
            if case .refused(let refusal) = outcome, refusal.kind == .unavailable {
                refusedCleanups.append(.deleteEphemeral(path))
            }
        }
        if isSettled { unused += [path] + (path.parent.map { [$0] } ?? []) }
    }

    /// The ledger refuses a write for want of room before the cell sees that it repeats one that took effect.
    private func earlierOutcome(of write: NodeWrite, _ outcome: CellOutcome, _ reader: CellReader) throws
        -> CellOutcome
    {
        guard case .refused = outcome, write.session != 0 else { return outcome }
        let creates = if case .create = write.change { true } else { false }
        let earlier = try reader.session(write.session)?.outcome(of: write.number, creates: creates)
        if let earlier, case .repeated = earlier { return earlier }
        return outcome
    }

    /// The store does not record a refusal for lack of space, so another copy of the write could still take effect. A copy
    /// that is already proposed makes the client try again, and `wasRefused` stops one that arrives later.
    private mutating func binding(_ outcome: CellOutcome, of write: NodeWrite) -> CellOutcome {
        guard write.number != 0, outcome == Self.noSpace else { return outcome }
        guard !awaitsCopy(of: write) else {
            return .refused(CellRefusal(.unavailable, "an earlier attempt of this write has no outcome yet"))
        }
        table.noteRefusedWrite(write.number, of: write.session)
        return outcome
    }

    private static var noSpace: CellOutcome { CellOutcome(refused: .noSpace, revision: 0) }

    private func wasRefused(_ write: NodeWrite) -> Bool {
        write.number != 0 && write.number <= table.sessions[write.session]?.refusedWrite ?? 0
    }

    /// Events follow the change, so a client that reads on hearing one sees the change or a later one (Burrows 2006, 2.5).
    private mutating func tellEvents(of write: NodeWrite, _ reader: CellReader) throws {
        let (own, ofParent): (Notice.Kind?, Notice.Kind?) =
            switch write.change {
            case .create: (nil, .childAdded)
            case .setContents: (.contentsModified, .childModified)
            case .setAccess: (nil, .childModified)
            case .delete: (.handleInvalid, .childRemoved)
            case .acquire: (.lockAcquired, nil)
            }
        if let own {
            tell(own, about: write.path, to: handles.grants(on: write.path, instance: write.instance))
        }
        if let ofParent, let parent = write.path.parent, let stat = try reader.stat(of: parent) {
            tell(ofParent, about: write.path, to: handles.grants(on: parent, instance: stat.instance))
        }
        if write.change == .delete { locks.contest(write.path) }
    }

    mutating func tell(_ kind: Notice.Kind, about path: CellPath, to grants: [HandleGrant]) {
        for grant in grants where grant.events.includes(kind) {
            // The names of a directory's children are for those who may read it.
            let named = path == grant.path || grant.rights.reads ? path : grant.path
            table.tell(grant.session, Notice(kind, named, handle: grant.number), at: now)
        }
    }
}
