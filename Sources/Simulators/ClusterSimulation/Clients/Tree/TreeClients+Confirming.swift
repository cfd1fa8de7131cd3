import Automata
import Coordination

// Members apply `SessionConfirmation`. A client believes in its session for two thirds of the timeout after any response,
// whatever becomes of its member, and the session must not expire in that time.
extension TreeClients {
    struct Confirmation {
        var rule: SessionConfirmation
        /// The leader's response has arrived, and the member has yet to look at it.
        var isRenewed: Bool = false
        /// `MemberJudge.jumped` at the start of the last confirmed renewal, and of the pending one.
        var jumped: (confirmed: TimeSpan, pending: TimeSpan)

        init(of client: TreeClient, at door: TreeDoor, _ judge: MemberJudge) {
            rule = SessionConfirmation(
                timeout: .milliseconds(UInt64(client.milliseconds)), requested: door.instant)
            jumped = (judge.jumped, judge.jumped)
        }
    }

    struct Belief {
        let lease: LeaseID
        let span: TimeSpan
        let jumped: TimeSpan
    }

    /// The client pings, unless it is silent.
    mutating func confirm(
        _ place: Int, _ lease: LeaseID, at door: TreeDoor, _ judge: MemberJudge, _ now: Instant
    ) -> [Asked] {
        guard var state: Confirmation = clients[place].confirmation else { return [] }
        defer { clients[place].confirmation = state }
        var isTooLate: Bool = false
        if exchange(&state.isRenewed, with: false) {
            isTooLate = !state.rule.onRenewed(at: door.instant)
            state.jumped.confirmed = state.jumped.pending
            points[.renewalConfirmed, default: 0] += 1
        }
        guard !isTooLate, !state.rule.mustDisconnect(at: door.instant) else {
            points[.sessionUnconfirmed, default: 0] += 1
            leave(place)
            return []
        }
        guard clients[place].silentUntil <= now else { return [] }
        if state.rule.mayRespond(at: door.instant) {
            let span: TimeSpan = .milliseconds(UInt64(clients[place].milliseconds) * 2 / 3)
            beliefs.append(Belief(lease: lease, span: span, jumped: state.jumped.confirmed))
        }
        guard state.rule.beginRenewalIfDue(at: door.instant) else { return [] }
        state.jumped.pending = judge.jumped
        return [
            ask(
                .renewLease(lease), .confirmedRenewal, at: door.process, over: clients[place].connection,
                judge, now)
        ]
    }
}

extension TreeDoor {
    fileprivate var instant: Instant { .zero + .milliseconds(UInt64(time)) }
}
