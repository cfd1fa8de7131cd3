import Automata
import Coordination
import HTTP
import NIOCore

// `/v1/kv/`: keys with their values.
extension ConsulCall {
    // MARK: Reading

    func readKey(_ key: [UInt8]) throws(ConsulFault) {
        guard FencedPath(path) == nil else {
            throw ConsulFault(.methodNotAllowed, "method GET not allowed; read the key with GET /v1/kv/KEY")
        }
        if endpoint.server.access.settings.listsNeedRight, query.contains("keys") || query.contains("recurse")
        {
            try now { try $0.demand(.list, key) }
        }
        if query.contains("keys") {
            let separator = (query.values("separator") + query.values("seperator")).first ?? ""
            let isBlocking: Bool = try ReadOptions(query).index > 0
            return try find { [isPretty] reader, _ in
                try Self.names(
                    below: key, Array(separator.utf8), isBlocking: isBlocking, isPretty: isPretty, in: reader)
            }
        }
        if query.contains("recurse") {
            let known = query.contains("changes") ? query.values("index").first.flatMap { Int64($0) } : nil
            return try find { [isPretty] reader, allowance in
                // Of what was deleted earlier nobody can say that it is gone: then everything is told.
                guard let known, known > 0, try known >= reader.all.forgottenDeletions() else {
                    return try Self.tree(key, isPretty: isPretty, in: reader)
                }
                return try Self.changes(below: key, since: known, in: reader, within: allowance)
            }
        }
        guard !key.isEmpty else { throw ConsulFault(.badRequest, "Missing key name") }
        let isRaw = query.contains("raw")
        try find { [isPretty] reader, _ in
            let watched = CatalogKind.key.name(key)
            try reader.demand(.read, key)
            guard let row: KeyRow = try reader.all.row(key, of: .keys).map(KeyRow.init) else {
                return try Self.absence(of: watched, changed: try reader.all.deletion(of: key), in: reader)
            }
            return Finding(
                answer: isRaw
                    ? Self.raw([UInt8](row.value)) : try Self.list(key, row, isPretty: isPretty, in: reader),
                index: row.modified, changed: row.modified, watched: watched)
        }
    }

    private static func list(_ key: [UInt8], _ row: KeyRow, isPretty: Bool, in reader: SeenCatalog) throws
        -> ConsulAnswer
    {
        let list: ListResponse = ListResponse(within: reader.budget)
        try key.withUnsafeBytes { try list.next().key($0, row) }
        return try list.answer(isPretty: isPretty)
    }

    private static func raw(_ value: [UInt8]) -> ConsulAnswer {
        ConsulAnswer(
            body: .raw(value),
            headers: [("Content-Security-Policy", "sandbox"), ("X-Content-Type-Options", "nosniff")])
    }

    /// What is not there has the index of whatever changed last.
    private static func absence(
        of watched: KeyRange, changed: Int64, _ answer: ConsulAnswer = .nothingThere, in reader: SeenCatalog
    ) throws -> Finding {
        Finding(answer: answer, index: try reader.all.keysIndex(), changed: changed, watched: watched)
    }

    private static func tree(_ prefix: [UInt8], isPretty: Bool, in reader: SeenCatalog) throws -> Finding {
        let list: ListResponse = ListResponse(within: reader.budget)
        var latest: Int64 = 0
        try reader.visitRows(below: prefix, latest: &latest) { try list.next().key($0, $1) }
        return try finding(
            list.isEmpty ? .nothingThere : try list.answer(isPretty: isPretty), below: prefix, latest,
            in: reader)
    }

    /// - Parameter modified: when a key below the prefix was last written; 0 if there is none.
    private static func finding(
        _ answer: ConsulAnswer, below prefix: [UInt8], _ modified: Int64, in reader: SeenCatalog
    ) throws -> Finding {
        var latest: Int64 = max(modified, try reader.all.forgottenDeletions())
        try reader.visitDeletions(below: prefix, within: nil, latest: &latest)
        let watched: KeyRange = CatalogKind.key.range(of: prefix)
        guard modified > 0 else { return try absence(of: watched, changed: latest, answer, in: reader) }
        return Finding(answer: answer, index: latest, changed: latest, watched: watched)
    }

    private static func changes(
        below prefix: [UInt8], since known: Int64, in reader: SeenCatalog, within allowance: WorkAllowance?
    ) throws -> Finding {
        var entries: [(key: [UInt8], json: JSONValue)] = []
        var latest: Int64 = try reader.all.forgottenDeletions()
        try reader.visitTree(prefix, within: allowance, latest: &latest) { key, record in
            if record.modified > known { entries.append((key, json(key, record))) }
        }
        try reader.visitDeletions(below: prefix, within: allowance, latest: &latest) {
            key, revision, lockIndex in
            guard revision > known else { return }
            entries.append(
                (
                    key,
                    .object([
                        "LockIndex": .number(lockIndex), "Key": text(key), "Flags": .number(0),
                        "Value": .null,
                        "CreateIndex": .number(0), "ModifyIndex": .number(revision), "Deleted": .flag(true),
                    ])
                ))
        }
        entries.sort { $0.key.lexicographicallyPrecedes($1.key) }
        var answer = ConsulAnswer.json(.list(entries.map(\.json)))
        answer.headers.append(("X-Consul-Changes-Since", "\(known)"))
        return Finding(
            answer: answer, index: max(latest, 1), changed: latest, watched: CatalogKind.key.range(of: prefix)
        )
    }

    private static func names(
        below prefix: [UInt8], _ separator: [UInt8], isBlocking: Bool, isPretty: Bool, in reader: SeenCatalog
    ) throws -> Finding {
        let list: ListResponse = ListResponse(within: reader.budget)
        var listing: KeyListing = KeyListing(prefix: prefix, separator: separator, readsEveryKey: isBlocking)
        try listing.visitNames(in: reader) { try list.next().text($0) }
        let answer: ConsulAnswer =
            list.isEmpty && !prefix.isEmpty ? .nothingThere : try list.answer(isPretty: isPretty)
        guard listing.hasLargeFolder else {
            return try finding(answer, below: prefix, listing.latest, in: reader)
        }
        // Without reading every key, only the index of the last change to any key is known. A blocking query reports
        // the same, so that a client's index never falls, but it ends only for a change below the prefix.
        let index: Int64 = try reader.all.keysIndex()
        let changed: Int64 =
            isBlocking ? try finding(answer, below: prefix, listing.latest, in: reader).changed : index
        return Finding(
            answer: answer, index: index, changed: changed, watched: CatalogKind.key.range(of: prefix))
    }

    private static func text(_ key: [UInt8]) -> JSONValue { .text(String(decoding: key, as: UTF8.self)) }

    /// - Parameter value: what is told of it; an empty one is null.
    static func json(_ key: [UInt8], _ record: CatalogKey, showsValue: Bool = true) -> JSONValue {
        var members: [JSONValue.Member] = [
            .init(name: "LockIndex", value: .number(record.lockIndex)), .init(name: "Key", value: text(key)),
            .init(name: "Flags", value: .number(record.flags)),
            .init(name: "Value", value: showsValue && !record.value.isEmpty ? .bytes(record.value) : .null),
        ]
        if let session = record.session {
            members.append(.init(name: "Session", value: .text("\(session)")))
        }
        members.append(.init(name: "CreateIndex", value: .number(record.created)))
        members.append(.init(name: "ModifyIndex", value: .number(record.modified)))
        return .members(members)
    }

    // MARK: Changing

    func putKey(_ key: [UInt8]) throws(ConsulFault) {
        guard !key.isEmpty else { throw ConsulFault(.badRequest, "Missing key name") }
        try refuseConflicts("acquire", "cas", "release")
        let flags = try number("flags") ?? 0
        let condition: KeyOperation.Condition
        if let index = try number("cas") {
            condition = .index(index)
        } else if let text = query.values("acquire").first {
            condition = .acquired(by: try session(text))
        } else if let text = query.values("release").first {
            // Of one that is no session nothing is held.
            guard let session = UniqueID(text) else { return respond(.json(.flag(false))) }
            condition = .released(by: session)
        } else {
            condition = .none
        }
        let fence: UInt64? = try fencingToken()
        try demandWriting(key)
        let operation: KeyOperation = .put(key, value: body, flags: flags, condition)
        // With `acquire`, 0 asks for a lock that nobody has held yet.
        guard let fence, fence > 0 || !query.contains("acquire") else {
            return change(operation, fence: fence)
        }
        try requireIssued(fence, for: key) { [self] in change(operation, fence: fence) }
    }

    /// The token in the request's path; nil if the write is not fenced.
    private func fencingToken() throws(ConsulFault) -> UInt64? {
        guard !query.contains("fence") else {
            throw ConsulFault(
                .badRequest,
                "cannot write the key with ?fence, which HashiCorp's agents drop; "
                    + "send the request to /v1/fence/TOKEN/KEY instead")
        }
        guard let text: String = FencedPath(path)?.token else { return nil }
        guard let token = UInt64(text) else { throw Self.neverIssued(text) }
        return token
    }

    private static func neverIssued(_ token: String) -> ConsulFault {
        ConsulFault(
            .badRequest,
            "the fencing token \(token) was never issued for this key; pass the LockIndex of the key that you locked"
        )
    }

    /// Refuses a token that the key has not reached, such as that of another key, because it would fence nothing.
    /// `LockIndex` never falls, so the result still holds when the write is applied.
    private func requireIssued(
        _ fence: UInt64, for key: [UInt8], then write: @escaping () throws(ConsulFault) -> Void
    ) throws(ConsulFault) {
        let refusal: ConsulFault = Self.neverIssued("\(fence)")
        guard fence > 0 else { throw refusal }
        if try now({ try $0.all.lockIndex(of: key) }) >= fence { return try write() }
        // The lock may have been acquired through another member.
        inspectLinearizably { seen in
            guard try seen.all.lockIndex(of: key) >= fence else { throw refusal }
            try write()
            return nil
        }
    }

    private func demandWriting(_ key: [UInt8]) throws(ConsulFault) {
        try rights().demand(.write, .key, String(decoding: key, as: UTF8.self))
    }

    private func session(_ text: String) throws(ConsulFault) -> UniqueID {
        guard !text.isEmpty else { throw Self.refusal("missing session") }
        guard text.utf8.count == 36 else {
            throw Self.refusal("failed session lookup: index error: UUID must be 36 characters")
        }
        guard let session = UniqueID(text) else { throw Self.refusal("invalid session \"\(text)\"") }
        return session
    }

    private static func refusal(_ text: String) -> ConsulFault {
        var fault = ConsulFault(text)
        fault.tellsNoPolicy = true
        return fault
    }

    func deleteKey(_ key: [UInt8]) throws(ConsulFault) {
        try refuseConflicts("cas", "recurse")
        let fence: UInt64? = try fencingToken()
        if query.contains("recurse") {
            guard fence == nil else {
                throw ConsulFault(
                    .badRequest,
                    "cannot delete a prefix with a fencing token, which protects one key; omit ?recurse")
            }
            let rights = try rights()
            guard rights.allowsWriting(below: key) else {
                throw rights.refusal(.write, .key, String(decoding: key, as: UTF8.self))
            }
            return change(.deleteTree(key), fence: nil)
        }
        guard !key.isEmpty else { throw ConsulFault(.badRequest, "Missing key name") }
        let index = try number("cas")
        try demandWriting(key)
        guard let fence else { return change(.delete(key, index: index), fence: nil) }
        try requireIssued(fence, for: key) { [self] () throws(ConsulFault) in
            try deleteFenced(key, cas: index, fence: fence, attempt: 1)
        }
    }

    private static let mostFencedAttempts: Int = 16

    /// Checks the fence against this member's copy of the key and deletes exactly that version.
    ///
    /// Every acquisition changes the key's `ModifyIndex`, so the deletion fails if the copy was stale or
    /// another session acquires the key first. The member has then caught up, and the check is repeated. A
    /// plain compare-and-delete has the same effect at members of release 0.3, which ignore the fence of a
    /// deletion.
    private func deleteFenced(_ key: [UInt8], cas: UInt64?, fence: UInt64, attempt: Int) throws(ConsulFault) {
        let (modified, lockIndex, keysIndex) = try now {
            (
                UInt64(try $0.all.key(key)?.modified ?? 0), try $0.all.lockIndex(of: key),
                try $0.all.keysIndex()
            )
        }
        guard lockIndex <= fence else { return respond(flagResponse(false, at: keysIndex)) }
        // No key has the index 0, so that deletion only finds out whether the key exists.
        let expected = cas == nil || cas == modified ? modified : 0
        submit(.key(.delete(key, index: expected), fence: nil)) { [self] outcome in
            switch outcome {
            case .done(let index):
                // The key was absent, but a stale copy may have hidden a later holder.
                let isFenced = try expected == 0 && now { try $0.all.lockIndex(of: key) } > fence
                return flagResponse(!isFenced, at: index)
            case .refusedKey(.staleIndex, let index):
                if cas != nil, attempt > 1 { return flagResponse(false, at: index) }
                guard attempt < Self.mostFencedAttempts else {
                    throw ConsulFault(
                        "the key was not deleted because other writes kept changing it; try again")
                }
                try deleteFenced(key, cas: cas, fence: fence, attempt: attempt + 1)
                endpoint.flush()
                return nil
            default: throw ConsulFault(unexpected: outcome)
            }
        }
    }

    private func flagResponse(_ isDone: Bool, at index: Int64) -> ConsulAnswer {
        var answer = ConsulAnswer.json(.flag(isDone))
        if query.contains("index") { answer.headers = [("X-Consul-Index", "\(max(1, index))")] }
        return answer
    }

    /// Clients come back for a lock in whole numbers of seconds after its holder's end, and the delay is over a moment behind the
    /// last of them: who is that early waits for it here, and not for the next time.
    private static let longestHold = TimeSpan.seconds(2)
    private static let holdStep = TimeSpan.milliseconds(250)

    /// - Parameter deadline: until when it is tried again, where it was refused for a delay.
    private func change(_ operation: KeyOperation, fence: UInt64?, until deadline: NIODeadline? = nil) {
        submit(.key(operation, fence: fence)) { [self] outcome in
            if case .refusedKey(.delayed, _) = outcome, case .put(let key, _, _, _) = operation,
                holds(key, until: deadline, { [self] in change(operation, fence: fence, until: $0) })
            {
                return nil
            }
            switch outcome {
            case .done(let index): return flagResponse(true, at: index)
            case .refusedKey(.noSession(let id), _): throw Self.refusal("invalid session \"\(id)\"")
            case .refusedKey(.lockIndexExhausted, _):
                throw Self.refusal("the key cannot be locked because its LockIndex has reached the maximum")
            case .refusedKey(_, let index): return flagResponse(false, at: index)
            default: throw ConsulFault(unexpected: outcome)
            }
        }
    }

    /// Whether the last quarter or step of the delay has come, and `again` is called when it is over.
    /// Who wants no delay asks for a millisecond, as Patroni does, and the clock in the log has no steps as short as that.
    private func holds(
        _ key: [UInt8], until deadline: NIODeadline?, _ again: @escaping (NIODeadline) -> Void
    ) -> Bool {
        let now = endpoint.eventLoop.now
        let deadline = deadline ?? now + .nanoseconds(Int64(Self.longestHold.nanoseconds))
        guard now < deadline, let delay = try? self.now({ try $0.all.delay(of: key) ?? (.zero, .zero) }),
            delay.left <= Self.longestHold,
            delay.left <= max(Self.holdStep, TimeSpan(nanoseconds: delay.whole.nanoseconds / 4))
        else { return false }
        // The clock may be behind, and is told a little later than its time.
        let pause =
            TimeAmount.nanoseconds(Int64(min(delay.left, Self.holdStep).nanoseconds)) + .milliseconds(20)
        endpoint.eventLoop.assumeIsolated().scheduleTask(in: pause) { [self] in
            guard !isOver else { return }
            again(deadline)
            endpoint.flush()
        }
        return true
    }

    private func refuseConflicts(_ names: String...) throws(ConsulFault) {
        guard names.filter(query.contains).count > 1 else { return }
        throw ConsulFault(.badRequest, "Conflicting flags: \(query.sortedText)")
    }

    /// The words for what is none are Go's.
    func number(_ name: String) throws(ConsulFault) -> UInt64? {
        guard let text = query.values(name).first else { return nil }
        if let number = UInt64(text), text.first != "+" { return number }
        let isTooLarge = !text.isEmpty && text.utf8.allSatisfy { (0x30...0x39).contains($0) }
        throw ConsulFault(
            "strconv.ParseUint: parsing \"\(text)\": \(isTooLarge ? "value out of range" : "invalid syntax")")
    }
}
