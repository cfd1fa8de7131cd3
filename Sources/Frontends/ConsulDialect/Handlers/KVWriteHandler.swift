import Automata
import Coordination
import HTTP
import NIOCore

/// `PUT` and `DELETE /v1/kv/`, with check-and-set, locks and fencing tokens. A write is authorized before it is submitted.
struct KVWriteHandler: CallScoped {
    let call: ConsulCall

    func put(_ key: [UInt8]) throws(ConsulFault) {
        guard !key.isEmpty else { throw ConsulFault(.badRequest, "Missing key name") }
        try refuseConflicts("acquire", "cas", "release")
        let flags = try request.number("flags") ?? 0
        let condition: KeyOperation.Condition
        if let index = try request.number("cas") {
            condition = .index(index)
        } else if let text = request.query.values("acquire").first {
            condition = .acquired(by: try session(text))
        } else if let text = request.query.values("release").first {
            // Of one that is no session nothing is held.
            guard let session = UniqueID(text) else { return call.respond(.json(.flag(false))) }
            condition = .released(by: session)
        } else {
            condition = .none
        }
        let fence: UInt64? = try fencingToken()
        try demandWriting(key)
        let operation: KeyOperation = .put(key, value: request.body, flags: flags, condition)
        // With `acquire`, 0 asks for a lock that nobody has held yet.
        guard let fence, fence > 0 || !request.query.contains("acquire") else {
            return change(operation, fence: fence)
        }
        try requireIssued(fence, for: key) { [self] in change(operation, fence: fence) }
    }

    /// The token in the request's path; nil if the write is not fenced.
    private func fencingToken() throws(ConsulFault) -> UInt64? {
        guard !request.query.contains("fence") else {
            throw ConsulFault(
                .badRequest,
                "cannot write the key with ?fence, which HashiCorp's agents drop; "
                    + "send the request to /v1/fence/TOKEN/KEY instead")
        }
        guard let text: String = FencedPath(request.path)?.token else { return nil }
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
        if try store.peek({ try $0.all.lockIndex(of: key) }) >= fence { return try write() }
        // The lock may have been acquired through another member.
        store.inspectLinearizably { seen in
            guard try seen.all.lockIndex(of: key) >= fence else { throw refusal }
            try write()
            return nil
        }
    }

    private func demandWriting(_ key: [UInt8]) throws(ConsulFault) {
        try store.rights().demand(.write, .key, String(decoding: key, as: UTF8.self))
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

    func delete(_ key: [UInt8]) throws(ConsulFault) {
        try refuseConflicts("cas", "recurse")
        let fence: UInt64? = try fencingToken()
        if request.query.contains("recurse") {
            guard fence == nil else {
                throw ConsulFault(
                    .badRequest,
                    "cannot delete a prefix with a fencing token, which protects one key; omit ?recurse")
            }
            let rights = try store.rights()
            guard rights.allowsWriting(below: key) else {
                throw rights.refusal(.write, .key, String(decoding: key, as: UTF8.self))
            }
            return change(.deleteTree(key), fence: nil)
        }
        guard !key.isEmpty else { throw ConsulFault(.badRequest, "Missing key name") }
        let index = try request.number("cas")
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
    /// another session acquires the key first. The member has then caught up, and the check is repeated. The
    /// state machine itself checks a fence only for a put.
    private func deleteFenced(_ key: [UInt8], cas: UInt64?, fence: UInt64, attempt: Int) throws(ConsulFault) {
        let (modified, lockIndex, keysIndex) = try store.peek {
            (
                UInt64(try $0.all.key(key)?.modified ?? 0), try $0.all.lockIndex(of: key),
                try $0.all.keysIndex()
            )
        }
        guard lockIndex <= fence else { return call.respond(flagResponse(false, at: keysIndex)) }
        // No key has the index 0, so that deletion only finds out whether the key exists.
        let expected = cas == nil || cas == modified ? modified : 0
        call.submit(.key(.delete(key, index: expected), fence: nil)) { [self] outcome in
            switch outcome {
            case .done(let index):
                // The key was absent, but a stale copy may have hidden a later holder.
                let isFenced = try expected == 0 && store.peek { try $0.all.lockIndex(of: key) } > fence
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
        if request.query.contains("index") { answer.headers = [("X-Consul-Index", "\(max(1, index))")] }
        return answer
    }

    /// Clients come back for a lock in whole numbers of seconds after its holder's end, and the delay is over a moment behind the
    /// last of them: who is that early waits for it here, and not for the next time.
    private static let longestHold = TimeSpan.seconds(2)
    private static let holdStep = TimeSpan.milliseconds(250)

    /// - Parameter deadline: until when it is tried again, where it was refused for a delay.
    private func change(_ operation: KeyOperation, fence: UInt64?, until deadline: NIODeadline? = nil) {
        call.submit(.key(operation, fence: fence)) { [self] outcome in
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
        guard now < deadline, let delay = try? store.peek({ try $0.all.delay(of: key) ?? (.zero, .zero) }),
            delay.left <= Self.longestHold,
            delay.left <= max(Self.holdStep, TimeSpan(nanoseconds: delay.whole.nanoseconds / 4))
        else { return false }
        // The clock may be behind, and is told a little later than its time.
        let pause =
            TimeAmount.nanoseconds(Int64(min(delay.left, Self.holdStep).nanoseconds)) + .milliseconds(20)
        endpoint.eventLoop.assumeIsolated().scheduleTask(in: pause) { [self] in
            guard !call.isOver else { return }
            again(deadline)
            endpoint.flush()
        }
        return true
    }

    private func refuseConflicts(_ names: String...) throws(ConsulFault) {
        guard names.filter(request.query.contains).count > 1 else { return }
        throw ConsulFault(.badRequest, "Conflicting flags: \(request.query.sortedText)")
    }
}
