import Automata
import Coordination
import Endpoints

// Applies `SessionConfirmation` and `QuorumContact`. ZooKeeper's clients learn that a lock is in doubt only by losing their
// connection, and every message postpones that.
extension ClientConnection {
    static let renewal: UInt32 = .max - 3

    /// Whether this member may respond from its own state. Otherwise a renewal is under way.
    var mayRespond: Bool { confirmation?.mayRespond(at: endpoint.now) ?? true }

    /// Whether `output` may leave. Otherwise it waits for a renewal, and is discarded if the connection ends first.
    var maySend: Bool { sessionTimeout == 0 || confirmation?.maySend(at: endpoint.now) ?? true }

    /// How late a message that is sent now may arrive. Nil unless the client takes it as proof that its session is alive.
    var deliveryTime: TimeSpan? {
        guard sessionTimeout != 0, !hasClosedSession, !isReadOnly else { return nil }
        return confirmation?.deliveryTime(at: endpoint.now) ?? Self.farewellTime
    }

    /// For the output of `endAfterOutput`.
    private static let farewellTime: TimeSpan = .milliseconds(250)

    /// The client has read a part of a long output. That counts as a ping, because its pings may be stuck behind
    /// requests that the member does not read yet.
    func onOutputTaken() {
        guard isOpen else { return }
        wasHeard = true
        confirmation?.onHeard(at: endpoint.now)
        renewSessionIfDue()
    }

    func renewSessionIfDue() {
        if confirmation?.beginRenewalIfDue(at: endpoint.now) == true { renewSession() }
    }

    /// A watch event itself must not cause a renewal, which would keep the session of a dead client alive.
    func renewSessionForWatches() {
        if !watches.isEmpty, confirmation?.beginRenewalIfHeard(at: endpoint.now) == true { renewSession() }
    }

    /// Call it when `output` contains a response. The client might not ping while it waits for that.
    func renewSessionForResponse() {
        if !maySend { renewSessionIfDue() }
        isResponseHeld = !maySend
    }

    /// For output that must not be discarded, because it tells the client why the connection or the session ends.
    func endAfterOutput() {
        confirmation = nil
        end()
    }

    private func renewSession() {
        guard !endpoint.server.service.status.isOnlyMember else {
            // `lookAfterSessions` then renews the lease, which must not end before the confirmation does.
            wasHeard = true
            confirmation = SessionConfirmation(
                timeout: .milliseconds(UInt64(sessionTimeout)), requested: endpoint.now)
            return endpoint.noteOutput(of: self)
        }
        endpoint.renewing[number] = self
        endpoint.submit(.renewLease(actor.session.lease(over: actor.attachment)), for: self, Self.renewal)
    }

    /// The response need not say whether the session exists. It cannot have expired before a renewal that came in time, and
    /// `lookAfterSessions` notices when it has been closed or resumed elsewhere.
    func onRenewed() {
        endpoint.renewing[number] = nil
        guard confirmation?.onRenewed(at: endpoint.now) == true else { return endUnconfirmed() }
        if isResponseHeld { renewSessionForResponse() }
        endpoint.noteOutput(of: self)
        advance()
    }

    /// - Parameter silence: see `QuorumContact.silence`.
    func endIfUnconfirmed(silence: TimeSpan) {
        switch phase {
        case .held(let request), .attaching(let request):
            if isCutOff(for: request, silence) { endUnconfirmed() }
        case .open where !isReadOnly:
            if endpoint.server.quorum.isLost || confirmation?.mustDisconnect(at: endpoint.now) == true {
                endUnconfirmed()
            }
        case .open, .connecting, .reporting, .ended: break
        }
    }

    /// The client can resume its session until that expires.
    func endIfSessionIsAboutToExpire() {
        let interval: TimeSpan = .milliseconds(UInt64(endpoint.settings.sessionCheckMilliseconds))
        guard confirmation?.mustDisconnectIfSilent(at: endpoint.now, interval: interval) == true else {
            return
        }
        note(.lostConnection, "was disconnected: it has been silent, and its session is about to expire")
        end()
    }

    /// Whether the client should not wait here for its session.
    func isCutOff(for request: ConnectRequest, _ silence: TimeSpan) -> Bool {
        let timeout: TimeSpan = .milliseconds(
            UInt64(endpoint.settings.sessionTimeout(wanted: request.timeout)))
        return endpoint.server.quorum.isLost
            || request.session != nil
                && SessionConfirmation.refusesResumption(timeout: timeout, silence: silence)
    }

    private func endUnconfirmed() {
        note(.lostConnection, "was disconnected: no quorum has confirmed its session in time")
        end()
    }
}
