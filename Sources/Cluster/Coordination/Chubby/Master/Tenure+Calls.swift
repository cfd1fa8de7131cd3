import ChubbyProtocol

// The calls of clients: who may make them, and those that only read.
extension Tenure {
    mutating func onCall(_ call: UInt64, _ method: CellMethod, _ request: CellRequest, _ reader: CellReader)
        throws
    {
        do {
            guard var done: CellAnswer = try perform(call, method, request, reader) else { return }
            if method != .getContentsAndStat {
                done = try permissions(of: request.caller.session).concealing(done, reader)
            }
            answer(call, .success(done))
        } catch let refusal as CellRefusal {
            answer(call, .failure(refusal))
        }
    }

    /// Nil where the answer comes later.
    private mutating func perform(
        _ call: UInt64, _ method: CellMethod, _ request: CellRequest, _ reader: CellReader
    ) throws
        -> CellAnswer?
    {
        try admit(request.caller, reader)
        guard request.contents.count <= CellRequest.mostContentBytes else {
            throw CellRefusal(
                .overLimit,
                "a file has at most \(CellRequest.mostContentBytes) bytes, not \(request.contents.count)")
        }
        switch method {
        case .locate: return CellAnswer()
        case .listSessions: return try listSessions(for: request.caller.session, reader)
        case .open: return try onOpen(call, request, reader)
        case .close: return try onClose(call, request, reader)
        case .checkSequencer:
            let sequencer = try sequencer(request.sequencer)
            return CellAnswer(sequencer: try sequencer.map(reader.isValid) == true ? sequencer : nil)
        case .setContents, .setAccess, .delete: return try onWrite(call, method, request, reader)
        case .release: return try onRelease(call, of: try grant(of: request), request, reader)
        case .acquire, .tryAcquire: return try onAcquire(call, request, waits: method == .acquire, reader)
        case .getContentsAndStat, .getStat, .readDirectory, .getSequencer:
            return try onRead(call, method, request, reader)
        }
    }

    private mutating func admit(_ caller: Caller, _ reader: CellReader) throws {
        guard isGenuine(caller) else { throw CellRefusal(.expired, "the cell does not know the session") }
        guard caller.epoch == epoch else { throw CellRefusal.oldEpoch }
        guard let session = table.sessions[caller.session] else {
            throw try reader.session(caller.session) == nil
                ? .expired : CellRefusal(.unavailable, "the session is about to end")
        }
        guard !session.isRecovering else {
            throw CellRefusal(.unavailable, "the session has not acknowledged the fail-over")
        }
        table.noteCall(of: caller.session, at: now)
    }

    /// The path within this cell.
    func path(_ name: String) throws(CellRefusal) -> CellPath {
        let (cell, path) = try CellPath.split(name)
        try check(cell: cell)
        return path
    }

    /// Nil for an empty text.
    func sequencer(_ text: String) throws(CellRefusal) -> LockSequencer? {
        guard !text.isEmpty else { return nil }
        let sequencer = try LockSequencer(text)
        try check(cell: sequencer.cell)
        return sequencer
    }

    private func check(cell: String) throws(CellRefusal) {
        guard cell == "local" || cell == settings.rules.name else {
            throw CellRefusal(.invalid, "this is the cell /ls/\(settings.rules.name), not /ls/\(cell)")
        }
    }

    /// The request's handle, which is open from now on if it is of an earlier epoch.
    mutating func grant(of request: CellRequest) throws(CellRefusal) -> HandleGrant {
        guard let grant = HandleGrant.opened(request.handle, by: key), grant.session == request.caller.session
        else {
            throw CellRefusal(.invalidHandle, "the cell has given this session no such handle")
        }
        // A handle that is first used long after a fail-over would seem to keep the node, and could not.
        guard vanishing[grant.path] == nil else {
            throw CellRefusal(.unavailable, "the ephemeral node is about to be deleted")
        }
        try handles.use(grant, in: epoch)
        return grant
    }

    /// The stat of a handle's node, if that is still there and the request's sequencer is valid.
    func stat(of grant: HandleGrant, _ request: CellRequest, _ reader: CellReader) throws -> CellStat {
        guard let stat = try reader.stat(of: grant.path), stat.instance == grant.instance else {
            throw CellRefusal.nodeDeleted
        }
        // A handle outlasts the master that granted it, which may have accepted a claimed principal.
        if !settings.authenticatesPrincipals, !stat.access.lists(governing: grant.rights).isEmpty {
            try permissions(of: grant.session).check(
                grant.rights, by: stat.access, on: grant.path.name(in: settings.rules.name), reader)
        }
        try checkSequencer(of: request, reader)
        return stat
    }

    func checkSequencer(of request: CellRequest, _ reader: CellReader) throws {
        if let sequencer = try sequencer(request.sequencer), try !reader.isValid(sequencer) {
            throw CellRefusal.staleSequencer
        }
    }

    static func need(_ hasRight: Bool, _ what: String) throws(CellRefusal) {
        guard hasRight else { throw CellRefusal(.denied, "the handle was not opened for \(what)") }
    }

    /// Returns nil if the host is to read the response.
    private mutating func onRead(
        _ call: UInt64, _ method: CellMethod, _ request: CellRequest, _ reader: CellReader
    ) throws -> CellAnswer? {
        let grant = try grant(of: request)
        let stat = try stat(of: grant, request, reader)
        var answer = CellAnswer(stat: stat)
        switch method {
        case .getSequencer:
            return CellAnswer(
                sequencer: try reader.hold(of: grant.path, by: grant.id).map {
                    sequencer(grant.path, stat, $0.isShared)
                })
        case .getContentsAndStat:
            try Self.need(grant.rights.reads, "reading")
            guard !stat.isDirectory else { throw CellRefusal(.invalid, "a directory has no contents") }
            answer.contents = try reader.contents(of: grant.path)
        case .readDirectory:
            try Self.need(grant.rights.reads, "reading")
            guard stat.isDirectory else { throw CellRefusal(.invalid, "a file has no children") }
            let listing = DirectoryListing(
                path: grant.path, instance: grant.instance, sequencer: try sequencer(request.sequencer),
                isCacheable: request.caches && table.allowCaching(.listing(grant.path), by: grant.session),
                permissions: permissions(of: grant.session))
            // One entry beyond the allowance shows that the directory does not fit.
            answer.children = try reader.children(of: grant.path, limit: listingAllowance + 1)
            guard answer.children.count <= listingAllowance else {
                listingAllowance = 0
                output(.list(call: call, listing))
                return nil
            }
            listingAllowance -= answer.children.count
            answer.isCacheable = listing.isCacheable
            return answer
        default: break
        }
        answer.isCacheable = request.caches && table.allowCaching(.node(grant.path), by: grant.session)
        return answer
    }

    func sequencer(_ path: CellPath, _ stat: CellStat, _ isShared: Bool) -> LockSequencer {
        LockSequencer(
            isShared: isShared, generation: stat.lockGeneration, cell: settings.rules.name, path: path)
    }
}
