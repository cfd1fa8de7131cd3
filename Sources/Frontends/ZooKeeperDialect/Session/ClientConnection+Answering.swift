import Coordination

// What becomes of the service's answers, and the order in which the client hears of them and of what it watches.
extension ClientConnection {
    func onReply(_ number: UInt32, _ answer: ServiceAnswer) {
        guard let question = requests.question(number) else { return }
        switch (question, answer) {
        case (.sync(let path), .ready):
            pendingSyncs -= 1
            guard let revision = appliedTreeRevision() else { return }
            requests.answer(number, .path(path), revision: revision)
        case (_, .outcome(let outcome as TreeOutcome, _)):
            guard case (let reply, var revision)? = reply(to: question, outcome) else { return end() }
            // The ledger's refusals carry a revision that counts all APIs. Watch events may never reach it.
            if case .refused(.ledger, _, _) = outcome { revision = min(revision, appliedTreeRevision() ?? 0) }
            if !pendingACLChanges.isEmpty { auditACLChange(number, reply) }
            if question.isLast { hasClosedSession = true }
            requests.answer(number, reply, revision: revision, endsConnection: question.isLast)
        default: return end()
        }
        advance()
    }

    /// The revision for a response that must follow the watch events of all applied changes.
    /// If the store cannot be read, this closes the connection and returns nil.
    func appliedTreeRevision() -> Int64? {
        do { return try endpoint.appliedTreeRevision() } catch {
            endpoint.note(failedReading: error)
            end()
            return nil
        }
    }

    /// Nil where the connection is to end instead.
    private func reply(
        to question: RequestQueue.Question, _ outcome: TreeOutcome
    ) -> (ZooKeeperReply, Int64)? {
        switch (question, outcome) {
        case (.change(let wantsStat, let number), .changed(let answers, let revision)):
            changes.onTurn(number)
            return answers.first.map { (ZooKeeperReply($0, wantsStat: wantsStat), revision) }
        case (.multi(let wanted, let number), .changed(let answers, let revision)):
            changes.onTurn(number)
            return (ZooKeeperReply(answers, to: wanted), revision)
        case (_, .refused(.sessionExpired, _, _)), (_, .refused(.sessionMoved, _, _)),
            (_, .refused(.outOfOrder, _, _)):
            return nil
        case (.change(_, let number), .refused(let refusal, _, let revision)):
            onRefused(number, refusal)
            return (.refused(ZooKeeperError(refusal)), revision)
        case (.multi(let wanted, let number), .refused(let refusal, let index, let revision)):
            onRefused(number, refusal)
            return (.multiRefused(ZooKeeperError(refusal), at: index, of: wanted.count), revision)
        case (.close, .closed(let revision)): return (.done, revision)
        default: return nil
        }
    }

    /// What the tree itself refuses has had its turn in the log.
    private func onRefused(_ number: Int64, _ refusal: TreeRefusal) {
        if case .ledger = refusal { changes.onKeptOut(number) } else { changes.onTurn(number) }
    }

    // MARK: Telling

    /// Answers leave in the order of the requests, each behind everything that its client watches and that it rests on.
    ///
    /// `change`: what came before it has been told, whatever else is.
    func tell(before change: Int64 = 0) {
        while let item = requests.firstAnswered, case .answered(let reply, let revision) = item.state {
            if !watches.isEmpty, revision > endpoint.told, revision >= change {
                if !awaitsFeed { endpoint.awaitFeed(self) }
                awaitsFeed = true
                break
            }
            releaseChanges(through: revision)
            requests.removeFirst()
            counters.lastRevision = max(counters.lastRevision, revision)
            let zxid = item.xid == RequestHeader.authXid ? 0 : reply.zxid ?? counters.lastRevision
            write(reply, xid: item.xid, zxid: zxid)
            noteAnswer(to: item)
            auditIfDenied(reply, to: item.origin)
            if item.endsConnection { return endAfterOutput() }
            renewSessionForResponse()
        }
        if requests.isSettled { releaseChanges(through: .max) }
    }

    /// One change of the tree, which concerns the client or nobody but others. While changes of its own are on their way it
    /// waits: whether it comes before them or behind is known by their answers.
    func onChange(_ change: TreeChange) {
        tell(before: change.revision)
        if requests.isSettled { told(change) } else { heldChanges.append(change) }
    }

    private func releaseChanges(through revision: Int64) {
        guard let first = heldChanges.first, first.revision <= revision else { return }
        let count = heldChanges.firstIndex { $0.revision > revision } ?? heldChanges.count
        for change in heldChanges[..<count] { told(change) }
        heldChanges.removeFirst(count)
    }

    func onFeed() {
        awaitsFeed = false
        advance()
    }

    private func write(_ reply: ZooKeeperReply, xid: Int32, zxid: Int64) {
        let start = output.bytes.count
        output.reply(reply, xid: xid, zxid: zxid)
        if let limit = endpoint.settings.maxAnswerBytes, output.bytes.count - start - 4 > limit {
            output.takeBack(from: start)
            output.reply(.refused(.marshallingError), xid: xid, zxid: zxid)
        }
        noteSent(bytes: output.bytes.count - start)
        endpoint.noteOutput(of: self)
    }

    /// - Parameter zxid: that of the change, or -1 for an event that is inferred from the state after a reconnect.
    func tell(_ event: WatchedEvent, zxid: Int64 = -1) {
        let start = output.bytes.count
        output.event(event, zxid: zxid)
        noteSent(bytes: output.bytes.count - start)
        endpoint.noteOutput(of: self)
    }
}

extension ZooKeeperReply {
    /// What stands in the header instead of a revision where the answer rests on none.
    fileprivate var zxid: Int64? {
        switch self {
        case .refused(.authenticationFailed), .refused(.sessionClosedForWantOfSASL), .token, .tokenRefused: 0
        case .refused(.unimplemented): -1
        default: nil
        }
    }
}
