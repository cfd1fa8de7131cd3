import Coordination

// Clients of a process without a quorum. It serves what it has applied, and nothing is known of them elsewhere.
extension ClientConnection {
    /// A session that the client has already it keeps: whether it is over only a quorum can say. A new one exists nowhere but
    /// here. A session with ephemeral znodes is not resumed, because its client would take them for locks that it still holds.
    func attachReadOnly(_ request: ConnectRequest) {
        guard request.readOnly == true else { return end() }
        do {
            let (revision, isKnownByOther, hasEphemerals) = try endpoint.server.service.read { reader in
                let tree = TreeReader(reader)
                let isKnown = try request.session.flatMap { try tree.accepts(request.password, for: $0) }
                let ephemerals: [[UInt8]] = try request.session.map { try tree.ephemerals(of: $0) } ?? []
                return (try tree.revision(), isKnown == false, !ephemerals.isEmpty)
            }
            // What the client has seen elsewhere it must find here.
            guard request.lastZxidSeen <= endpoint.revision else { return end() }
            guard !isKnownByOther else {
                output.connected(.refusal(to: request))
                return end()
            }
            guard !hasEphemerals else {
                note(
                    .handshake,
                    "was disconnected: read-only mode does not resume a session with ephemeral znodes")
                return end()
            }
            counters.lastRevision = max(1, revision)
        } catch {
            endpoint.note(failedReading: error)
            return end()
        }
        actor.session = request.session ?? endpoint.server.drawPassingSession()
        password = request.session == nil ? endpoint.drawPassword() : request.password
        sessionTimeout = endpoint.settings.sessionTimeout(wanted: request.timeout)
        isReadOnly = true
        phase = .open
        output.connected(
            ConnectResponse(
                timeout: Int32(truncatingIfNeeded: sessionTimeout), session: actor.session,
                password: password,
                readOnly: true))
        noteSent(bytes: output.bytes.count)
        endpoint.noteOutput(of: self)
        advance()
    }

    /// Answers what takes a quorum, and says whether it was that.
    func refuseWithoutQuorum(_ number: UInt32, _ state: RequestQueue.State) -> Bool {
        guard isReadOnly, case .held(let request) = state else { return false }
        switch request {
        case .change, .multi, .sync, .reconfig:
            requests.begin(.reading)
            requests.answer(number, .refused(.notReadOnly), revision: 0)
        case .closeSession:
            // One that is known elsewhere ends when its time is over there.
            requests.begin(.reading)
            requests.answer(number, .done, revision: 0, endsConnection: true)
        default: return false
        }
        return true
    }

    /// Ends the connection of a client that says nothing: here nothing else counts its time.
    func endIfSilent(at now: Int64) {
        if wasHeard { heardAt = now }
        wasHeard = false
        if now - heardAt > sessionTimeout { end() }
    }
}
