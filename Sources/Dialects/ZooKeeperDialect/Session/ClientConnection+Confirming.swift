import Automata
import Coordination

// Applies `SessionConfirmation` and `QuorumContact`. ZooKeeper's clients learn that a lock is in doubt only by losing their
// connection, and every response postpones that.
extension ClientConnection {
    static let renewal: UInt32 = .max - 3

    /// Whether this member may respond from its own state. Otherwise a renewal is under way.
    var mayRespond: Bool { confirmation?.mayRespond(at: endpoint.now) ?? true }

    func renewSessionIfDue() {
        guard confirmation?.beginRenewalIfDue(at: endpoint.now) == true else { return }
        guard !endpoint.server.service.status.isOnlyMember else {
            confirmation = SessionConfirmation(
                timeout: .milliseconds(UInt64(sessionTimeout)), requested: endpoint.now)
            return
        }
        endpoint.renewing[number] = self
        endpoint.submit(.renewLease(actor.session.lease(over: actor.attachment)), for: self, Self.renewal)
    }

    /// The response need not say whether the session exists. It cannot have expired before a renewal that came in time, and
    /// `lookAfterSessions` notices when it has been closed or resumed elsewhere.
    func onRenewed() {
        endpoint.renewing[number] = nil
        guard confirmation?.onRenewed(at: endpoint.now) == true else { return endUnconfirmed() }
        advance()
    }

    /// - Parameter silence: see `QuorumContact.silence`.
    func endIfUnconfirmed(silence: TimeSpan) {
        switch phase {
        case .attaching(let request):
            if isCutOff(for: request, silence) { endUnconfirmed() }
        case .open where !isReadOnly:
            if endpoint.server.quorum.isLost || confirmation?.mustDisconnect(at: endpoint.now) == true {
                endUnconfirmed()
            }
        case .open, .connecting, .reporting, .ended: break
        }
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
