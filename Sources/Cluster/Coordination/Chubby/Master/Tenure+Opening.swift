import ChubbyProtocol

// Handles are made and closed, and ephemeral nodes go with their last one. A handle gets its rights from the ACLs here.
extension Tenure {
    mutating func onOpen(_ call: UInt64, _ request: CellRequest, _ reader: CellReader) throws -> CellAnswer? {
        let (path, session) = (try path(request.path), request.caller.session)
        guard request.lockDelayMillis <= CellRequest.longestLockDelayMillis else {
            throw CellRefusal(.invalid, "a lock-delay is a minute at most")
        }
        guard request.handleNumber >> 63 == 0 else {
            throw CellRefusal(.invalid, "a handle's number is below 2^63")
        }
        guard vanishing[path] == nil else {
            vanishing.change(path) { $0.append((call, request)) }
            return nil
        }
        if request.creation != .never,
            let earlier = try reader.session(session)?.outcome(of: request.number, creates: true)
        {
            guard case .repeated(let stat?) = earlier else { throw earlier.refusal }
            // After a fail-over, an ephemeral node is deleted if its creator is slow to repeat the call. A handle
            // would tell that client that it keeps the node alive.
            if stat.isEphemeral, try reader.stat(of: path)?.instance != stat.instance {
                throw CellRefusal.nodeDeleted
            }
            return try opened(path, stat, request, isCreated: true)
        }
        try checkSequencer(of: request, reader)
        if let stat = try reader.stat(of: path) {
            guard request.creation != .always else {
                throw CellRefusal(.alreadyExists, "\(request.path) is there already")
            }
            try permissions(of: session).check(request.rights, by: stat.access, on: request.path, reader)
            var answer = try opened(path, stat, request, isCreated: false)
            // A client that caches the response may reuse the handle in place of another `Open`. It therefore
            // depends on the ACL files as well, and must acknowledge an invalidation before they change.
            let lists = stat.access.lists(governing: request.rights).map(CellPath.accessLists.child(named:))
            answer.isCacheable =
                request.caches && (lists + [path]).allSatisfy { table.allowCaching(.node($0), by: session) }
            return answer
        }
        guard request.creation != .never else {
            var answer = CellAnswer()
            answer.isCacheable = request.caches && table.allowCaching(.node(path), by: session)
            return answer
        }
        try create(path, call, request, reader)
        return nil
    }

    private mutating func create(
        _ path: CellPath, _ call: UInt64, _ request: CellRequest, _ reader: CellReader
    ) throws {
        let directory = (path.parent ?? .root).name(in: settings.rules.name)
        guard let parent = try path.parent.flatMap(reader.stat), parent.isDirectory else {
            throw CellRefusal(.notFound, "there is no directory \(directory)")
        }
        guard !request.isDirectory || request.contents.isEmpty else {
            throw CellRefusal(.invalid, "a directory has no contents")
        }
        let session = request.caller.session
        let permissions: CellPermissions = permissions(of: session)
        try permissions.check(
            HandleRights(reads: false, writes: true), by: parent.access, on: directory, reader)
        try permissions.checkAssigning(request.access, to: request.path)
        let change = NodeWrite.Change.create(
            isDirectory: request.isDirectory, isEphemeral: request.isEphemeral, contents: request.contents,
            access: request.access)
        let write = NodeWrite(
            path: path, instance: parent.instance, change: change, session: session, number: request.number,
            sequencer: try sequencer(request.sequencer))
        begin(PendingWrite(write, for: .open(call: call, request)))
    }

    mutating func opened(_ path: CellPath, _ stat: CellStat, _ request: CellRequest, isCreated: Bool)
        throws(CellRefusal) -> CellAnswer
    {
        guard table.sessions[request.caller.session] != nil else {
            throw CellRefusal(.unavailable, "the session is about to end")
        }
        let grant = HandleGrant(
            session: request.caller.session,
            number: request.handleNumber == 0 ? handles.chooseNumber(in: epoch) : request.handleNumber,
            epoch: epoch, path: path, instance: stat.instance, rights: request.rights, events: request.events,
            lockDelayMillis: request.lockDelayMillis)
        try handles.open(grant)
        var answer = CellAnswer(stat: stat)
        (answer.handle, answer.handleNumber, answer.isCreated) = (
            grant.sealed(by: key), grant.number, isCreated
        )
        return answer
    }

    /// It refuses nothing.
    mutating func onClose(_ call: UInt64, _ request: CellRequest, _ reader: CellReader) throws -> CellAnswer?
    {
        let grant = HandleGrant.opened(request.handle, by: key).flatMap {
            $0.session == request.caller.session ? $0 : nil
        }
        let id = grant?.id ?? HandleID(session: request.caller.session, number: request.handleNumber)
        let path = handles.close(id, in: epoch) ?? grant?.path
        return try release(id, of: path, hasFailed: request.holderFailed, for: call, reader)
    }

    // MARK: Ephemeral nodes

    mutating func deleteIfUnused(_ path: CellPath, _ reader: CellReader) throws {
        guard table.writes(touching: .node(path)) == 0, let stat = try reader.stat(of: path),
            try isUnused(path, stat, reader)
        else { return }
        begin(PendingWrite(NodeWrite(path: path, instance: stat.instance, change: .delete), for: .vanishing))
    }

    /// A child that is being created touches the listing, and is looked at again when it is there.
    func isUnused(_ path: CellPath, _ stat: CellStat, ownWrites: Int = 0, _ reader: CellReader) throws -> Bool
    {
        try stat.isEphemeral && stat.instance > handlesUnknown?.upTo ?? 0
            && table.writes(touching: .listing(path)) == ownWrites
            && handles.grants(on: path, instance: stat.instance).isEmpty
            && reader.holds(of: path, limit: 1).isEmpty
            && reader.children(of: path, limit: 1).isEmpty
    }
}
