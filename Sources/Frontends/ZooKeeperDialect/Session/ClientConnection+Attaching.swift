import Coordination

// The handshake, with which a session begins or goes on.
extension ClientConnection {
    func connect(_ reader: inout JuteReader) {
        guard let request = try? ConnectRequest(reading: &reader) else {
            note(.handshake, "was disconnected: its first request is not a handshake")
            return end()
        }
        if endpoint.server.holdsHandshakes.load(ordering: .sequentiallyConsistent) {
            phase = .held(request)
        } else {
            beginHandshake(request)
        }
    }

    func beginHandshake(_ request: ConnectRequest) {
        guard !endpoint.server.isMigrating else { return end() }
        phase = .attaching(request)
        if endpoint.server.isReadOnly { return attachReadOnly(request) }
        endpoint.noteHandshake(request)
        // What the client has seen elsewhere it must find here. And a command that waited here for a quorum could later take
        // the session away from the member to which the client has moved.
        if request.lastZxidSeen > endpoint.revision || isCutOff(for: request, endpoint.server.quorum.silence)
        {
            endpoint.submit(.linearizableRead, for: self, Self.catchUp)
        } else {
            attach(request)
        }
    }

    // Of what is asked for the session; requests have numbers far below.
    static let catchUp = UInt32.max
    static let attachment = UInt32.max - 1

    /// A quorum was asked, so what the client has seen beyond this revision was in a cluster that is no more, as before a
    /// restore. Its session there is over, and once it is told so it begins anew.
    func onCaughtUp(_ request: ConnectRequest) {
        guard !endpoint.server.isMigrating else { return end() }
        guard request.lastZxidSeen > endpoint.revision, request.session != nil else { return attach(request) }
        refuse(
            request,
            "it has seen zxid 0x\(String(request.lastZxidSeen, radix: 16)), which is ahead of this cluster")
    }

    private func refuse(_ request: ConnectRequest, _ reason: String) {
        note(.handshake, "was told that its session has expired: \(reason)")
        output.connected(.refusal(to: request))
        end()
    }

    func attach(_ request: ConnectRequest) {
        // The client hears of the expiry only once its ephemeral znodes are gone, or a new session could take them for its own.
        if let session: SessionID = request.session,
            endpoint.settings.authorizer.traffic.endingSessions.contains(.zookeeper(session))
        {
            return end()
        }
        // Its watches and ephemeral znodes may belong to writes that a recovery has lost.
        if request.session != nil,
            (try? endpoint.server.service.read { try TreeSpace.hasSkipped(request.lastZxidSeen, in: $0) })
                == true
        {
            return refuse(
                request,
                "it has seen zxid 0x\(String(request.lastZxidSeen, radix: 16)), which this cluster has lost")
        }
        let timeout = endpoint.settings.sessionTimeout(wanted: request.timeout)
        password = request.session == nil ? endpoint.drawPassword() : request.password
        let command: TreeCommand =
            if let session = request.session {
                .resumeSession(session, milliseconds: timeout, password: password)
            } else {
                .openSession(milliseconds: timeout, password: password)
            }
        confirmation = SessionConfirmation(timeout: .milliseconds(UInt64(timeout)), requested: endpoint.now)
        endpoint.submit(.command(command.command), for: self, Self.attachment)
    }

    func onAttachment(_ answer: ServiceAnswer, _ request: ConnectRequest) {
        guard case .outcome(let outcome as TreeOutcome, _) = answer else { return end() }
        if case .refused(.ledger(.noSpace), _, _) = outcome, request.session == nil {
            let timeout = endpoint.settings.sessionTimeout(wanted: request.timeout)
            let command = QuotaExemptCommand(
                TreeCommand.openSession(milliseconds: timeout, password: password).command
            ).command
            return endpoint.submit(.command(command), for: self, Self.attachment)
        }
        guard case .attached(let session, let attachment, let timeout, let revision) = outcome else {
            // Only who is told that its session is over begins another; after any other refusal it asks again.
            guard case .refused(.sessionExpired, _, _) = outcome else { return end() }
            return refuse(request, "no session has this ID and password")
        }
        // Clients take 0 for nothing.
        counters.lastRevision = max(1, revision)
        actor.session = session
        actor.attachment = attachment
        sessionTimeout = timeout
        phase = .open
        if request.session != nil { endpoint.server.endEarlierConnections(of: session, before: attachment) }
        output.connected(
            ConnectResponse(
                timeout: Int32(truncatingIfNeeded: timeout), session: session, password: password,
                readOnly: request.readOnly.map { _ in false }))
        noteSent(bytes: output.bytes.count)
        endpoint.noteOutput(of: self)
        renewSessionForResponse()
        advance()
    }
}
