import Automata
import ChubbyProtocol

// Sessions begin and end in the log. Their leases are renewed in memory.
extension Tenure {
    private static let mostPrincipalBytes = 256

    func isGenuine(_ caller: Caller) -> Bool { caller.secret == key.secret(of: caller.session) }

    /// A session that began under a master without authentication has a claimed principal, which must not become an
    /// authenticated one by a fail-over. A host that authenticates names the principal in every message.
    private func isFromAnotherPrincipal(_ message: KeepAlive) -> Bool {
        settings.authenticatesPrincipals && !message.principal.isEmpty
            && table.sessions[message.caller.session]?.principal.utf8.elementsEqual(message.principal.utf8)
                == false
    }

    private func caller(_ id: UInt64) -> Caller {
        Caller(session: id, secret: key.secret(of: id), epoch: epoch)
    }

    mutating func onAcknowledgement(_ message: KeepAlive) {
        guard message.caller.epoch == epoch, isGenuine(message.caller) else { return }
        guard !isFromAnotherPrincipal(message) else { return }
        table.acknowledge(message.caller.session, upTo: message.acknowledged)
    }

    mutating func onKeepAlive(_ message: KeepAlive, on link: UInt64, _ reader: CellReader) throws {
        let id = message.caller.session
        guard id != 0 else { return begin(message, on: link) }
        guard isGenuine(message.caller), !isFromAnotherPrincipal(message),
            try table.sessions[id] != nil || reader.session(id) != nil
        else {
            return output(.update(link: link, .ended(message.caller)))
        }
        // Its end is on its way into the log. Only that makes it final, as the next master would take the session over.
        guard let session = table.sessions[id] else {
            return output(.hangUp(link: link, CellRefusal(.unavailable, "the session is about to end")))
        }
        // The number of a link that was given up is lower than that of its successor.
        guard link >= session.link ?? 0 else { return output(.hangUp(link: link, .overtaken)) }
        if let earlier = session.link, earlier != link {
            output(
                .hangUp(link: earlier, CellRefusal(.unavailable, "the session goes on over another stream")))
        }
        table.attach(id, to: link)
        guard !message.ends else { return end([(id, table.remove(id))], haveFailed: false) }
        let isIdle =
            !session.keepsWhenIdle && handles.count(of: id) == 0
            && now.since(session.lastCall) >= settings.idleTime
        // A client of an earlier epoch gets no lease, only the news.
        guard message.caller.epoch == epoch else { return send(to: id, answering: message.number) }
        // An idle client relies on its cache until its lease runs out. Its session is left to expire.
        let expires: Bool = isIdle || endingSessions.contains(id)
        send(to: id, answering: message.number, granting: expires ? session.end.since(now) : renew(id))
    }

    private mutating func begin(_ message: KeepAlive, on link: UInt64) {
        guard !message.ends else { return output(.update(link: link, .ended(message.caller))) }
        guard message.principal.utf8.count <= Self.mostPrincipalBytes else {
            let refusal = CellRefusal(.invalid, "a principal has at most \(Self.mostPrincipalBytes) bytes")
            return output(.hangUp(link: link, refusal))
        }
        let action = CellCommand.Action.beginSession(
            principal: message.principal, keepsWhenIdle: message.keepsWhenIdle)
        propose(action, for: .beginning(link: link, message))
    }

    mutating func onBeginning(_ outcome: CellOutcome, _ message: KeepAlive, on link: UInt64) {
        guard case .sessionBegun(let id) = outcome else {
            return output(.hangUp(link: link, outcome.refusal))
        }
        table.begin(
            id, principal: message.principal, keepsWhenIdle: message.keepsWhenIdle, lease: .zero, at: now)
        table.attach(id, to: link)
        send(to: id, answering: message.number, granting: renew(id), cell: settings.rules.name)
    }

    private mutating func renew(_ id: UInt64) -> TimeSpan {
        let granted = table.renew(
            id, lease: min(allowedLease, settings.lease(forSessions: table.sessions.count)), at: now)
        latestLeaseEnd = max(latestLeaseEnd, now + granted)
        return granted
    }

    /// Sends the notices that are due, with the answer to a renewal if there is one.
    mutating func send(
        to id: UInt64, answering number: UInt64? = nil, granting lease: TimeSpan = .zero, cell: String = ""
    ) {
        var update = SessionUpdate()
        update.notices = table.takeNotices(of: id)
        guard number != nil || !update.notices.isEmpty, let link = table.sessions[id]?.link else { return }
        (update.caller, update.answers, update.cell) = (caller(id), number ?? 0, cell)
        update.leaseMillis = lease.nanoseconds / 1_000_000
        output(.update(link: link, update))
    }

    /// Of sessions that the table has forgotten.
    mutating func end(_ sessions: [(id: UInt64, link: UInt64?)], haveFailed: Bool) {
        for start in stride(from: 0, to: sessions.count, by: 1000) {
            let batch = sessions[start..<min(start + 1000, sessions.count)]
            var nodes: [CellPath] = []
            for (id, _) in batch {
                for (handle, path) in handles.closeAll(of: id) {
                    withdraw(handle, from: path, .expired)
                    nodes.append(path)
                }
            }
            propose(
                .endSessions(batch.map(\.id), haveFailed: haveFailed),
                for: .ending(batch.map { ($0, $1) }, nodes: nodes, haveFailed: haveFailed))
        }
    }

    mutating func onEnding(
        _ outcome: CellOutcome, _ sessions: [(session: UInt64, link: UInt64?)], _ nodes: [CellPath],
        haveFailed: Bool
    ) {
        unused += nodes
        if case .refused = outcome {
            refusedCleanups.append(.endSessions(sessions.map(\.session), haveFailed: haveFailed))
        }
        for case (let id, let link?) in sessions {
            if case .freed = outcome {
                output(.update(link: link, .ended(caller(id))))
            } else {
                output(.hangUp(link: link, outcome.refusal))
            }
        }
    }

    func listSessions(for asker: UInt64, _ reader: CellReader) throws -> CellAnswer {
        let administrator = settings.rules.administrator
        guard administrator.isEmpty || table.sessions[asker]?.principal == administrator else {
            throw CellRefusal(.denied, "only the cell's administrator may list its sessions")
        }
        var answer = CellAnswer()
        try table.sessions.visit { id, session in
            var summary = SessionSummary()
            (summary.session, summary.principal, summary.cached) = (
                id, session.principal, UInt64(session.cached.elements.count)
            )
            (summary.leaseMillis, summary.handles) = (
                session.end.since(now).nanoseconds / 1_000_000, UInt64(handles.count(of: id))
            )
            if summary.handles > 0 { summary.locks = UInt64(try reader.holders(in: id).count) }
            answer.sessions.append(summary)
        }
        return answer
    }

    /// A longer lease is granted only once the store says so, and the store says less only when no longer one runs.
    mutating func adjustLease() {
        let wanted = settings.lease(forSessions: table.sessions.count)
        guard !isChangingLease,
            wanted > allowedLease || wanted < allowedLease && latestLeaseEnd <= now + wanted
        else { return }
        (isChangingLease, allowedLease) = (true, min(allowedLease, wanted))
        propose(.setLongestLease(millis: wanted.nanoseconds / 1_000_000), for: .lease(wanted))
    }
}

extension CellOutcome {
    /// Of an outcome that is not the one which its command hoped for.
    var refusal: CellRefusal {
        if case .refused(let refusal) = self {
            refusal
        } else {
            CellRefusal(.unavailable, "the cell has changed meanwhile")
        }
    }
}
