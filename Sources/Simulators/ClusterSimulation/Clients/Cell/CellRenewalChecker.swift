import Automata
import ChubbyProtocol
import Coordination

/// Watches the inputs and outputs of one master, by that master's clock. It checks that the master renews
/// every session that is entitled to it, and stops renewing an idle session.
struct CellRenewalChecker {
    private struct Session {
        var renewal: KeepAlive?
        var lastNotice: UInt64 = 0
        var pendingCalls: Int = 0
        /// The numbers of the handles that were opened in this epoch and not closed.
        var handles: [[UInt8]: UInt64] = [:]
        /// Whether a call may have recreated a handle of an earlier epoch.
        var mayHaveOldHandle: Bool = false
        /// The master's time of the last call lies between these two instants.
        var earliestCall: Instant?
        var latestCall: Instant?
        /// The end of the lease when the session was first seen to be idle.
        var idleEnd: Instant?
    }

    private struct Call {
        let caller: Caller
        let closes: [UInt8]?
        let received: Instant
    }

    /// A caller includes the epoch, so each epoch starts afresh.
    private var sessions: [Caller: Session] = [:]
    private var calls: [UInt64: Call] = [:]

    mutating func onInput(_ input: MasterInput, at now: Instant) {
        switch input {
        case .keptAlive(_, let message) where message.number != 0:
            sessions[message.caller, default: Session()].renewal = message
        case .called(let number, let method, let request):
            calls[number] = Call(
                caller: request.caller, closes: method == .close ? request.handle : nil, received: now)
            var session: Session = sessions[request.caller] ?? Session()
            (session.pendingCalls, session.idleEnd) = (session.pendingCalls + 1, nil)
            if method != .open, method != .close { session.mayHaveOldHandle = true }
            sessions[request.caller] = session
        default: break
        }
    }

    mutating func onAnswer(to number: UInt64, _ result: Result<CellAnswer, CellRefusal>, at now: Instant) {
        guard let call: Call = calls.removeValue(forKey: number), var session: Session = sessions[call.caller]
        else { return }
        (session.pendingCalls, session.latestCall) = (session.pendingCalls - 1, now)
        if case .success(let answer) = result {
            session.earliestCall = call.received
            if !answer.handle.isEmpty { session.handles[answer.handle] = answer.handleNumber }
            if let closed: UInt64 = call.closes.flatMap({ session.handles[$0] }) {
                session.handles = session.handles.filter { $0.value != closed }
            }
        }
        sessions[call.caller] = session
    }

    /// Returns whether the update rightly withholds a renewal from an idle session.
    ///
    /// - Parameter mayIdle: Whether the client lets its session end when idle, or nil if that is not known yet.
    mutating func onUpdate(_ update: SessionUpdate, mayIdle: Bool?, _ plan: CellPlan, at now: Instant)
        throws(Violation) -> Bool
    {
        var session: Session = sessions[update.caller] ?? Session()
        defer { sessions[update.caller] = session }
        let latestCall: Instant = session.latestCall ?? now
        session.latestCall = latestCall
        session.lastNotice = max(session.lastNotice, update.notices.last?.number ?? 0)
        guard let mayIdle, !update.hasEnded, let renewal: KeepAlive = session.renewal,
            renewal.number == update.answers
        else { return false }
        let granted: TimeSpan = .milliseconds(update.leaseMillis)
        let isActive: Bool =
            session.pendingCalls == 0 && !session.handles.isEmpty
            || session.earliestCall.map { now.since($0) < plan.idleTime } == true
        // A client that leaves a notice unacknowledged gets a shorter lease.
        if !mayIdle || isActive, renewal.acknowledged >= session.lastNotice, granted < plan.lease {
            throw Violation(
                .session, "session \(update.caller.session) is not idle and is renewed for only \(granted)")
        }
        guard mayIdle, session.pendingCalls == 0, session.handles.isEmpty, !session.mayHaveOldHandle,
            now.since(latestCall) >= plan.idleTime, granted > .zero
        else { return false }
        guard let end: Instant = session.idleEnd else {
            session.idleEnd = now + granted
            return true
        }
        guard now + granted <= end + .milliseconds(1) else {
            throw Violation(.session, "session \(update.caller.session) is idle and is renewed")
        }
        return true
    }
}
