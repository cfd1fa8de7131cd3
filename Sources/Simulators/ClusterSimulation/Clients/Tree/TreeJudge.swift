import Automata
import Coordination
import Member
import Paxos
import Simulation

/// Holds what the log makes of the tree's sessions against what their clients were promised. It knows nothing of how the
/// tree does it: only what was asked, what came of it, and which nodes are there afterwards.
struct TreeJudge {
    struct Session {
        var span: TimeSpan
        /// When its client was last heard, or it began.
        var heard: Instant
        /// Of the connection that may change anything.
        var attachment: Int64
        /// The last change on that connection which had its turn, and those that never will as their client knows.
        fileprivate var lastChange: Int64 = 0
        fileprivate var keptOut: Set<Int64> = []
        /// Nodes that go with it.
        fileprivate var ephemerals: Set<[UInt8]> = []
    }

    /// Of one slot.
    struct Application {
        let slot: Slot
        let command: TreeCommand?
        let outcome: TreeOutcome?
        let changes: [TreeChange]
        /// Sessions whose time is over.
        let expired: [SessionID]
        /// Whether the tree is another one than before, whatever became of its sessions.
        let isChanged: Bool
        let node: (_ path: [UInt8]) -> TreeNode?
    }

    /// Those that have begun and not ended.
    private(set) var sessions: [SessionID: Session] = [:]
    /// Of the last change of the tree.
    private(set) var revision: Int64 = 0
    private(set) var points: [MemberPoint: Int] = [:]

    /// The client knows that this change of its was refused without a turn.
    mutating func note(keptOut number: Int64, of actor: TreeActor) {
        guard sessions[actor.session]?.attachment == actor.attachment else { return }
        sessions[actor.session]?.keptOut.insert(number)
    }

    mutating func hear(_ leases: [LeaseID], at now: Instant) {
        for lease in leases { sessions[SessionID(of: lease)]?.heard = now }
    }

    // MARK: what is applied

    mutating func onApplied(_ application: Application, at now: Instant) throws(Violation) {
        for session in application.expired {
            try end(session, application)
            points[.sessionExpired, default: 0] += 1
        }
        if let command = application.command, let outcome = application.outcome {
            try judge(command, outcome, application, at: now)
        }
        for change in application.changes { try follow(change, application) }
        revision = application.changes.last?.revision ?? revision
    }

    private mutating func judge(
        _ command: TreeCommand, _ outcome: TreeOutcome, _ application: Application, at now: Instant
    ) throws(Violation) {
        if case .refused(let refusal, _, _) = outcome {
            guard application.changes.isEmpty, !application.isChanged else {
                throw Violation(.state, "\(command) was refused in \(application.slot) and changed the tree")
            }
            return try judge(refusal, of: command, in: application.slot)
        }
        switch (command, outcome) {
        case (.openSession, .attached(let session, let attachment, let milliseconds, _)):
            guard sessions[session] == nil else {
                throw Violation(.session, "\(session) begins a second time in \(application.slot)")
            }
            sessions[session] = Session(
                span: .milliseconds(UInt64(milliseconds)), heard: now, attachment: attachment)
        case (.resumeSession(let session, _, _), .attached(_, let attachment, let milliseconds, _)):
            guard let old = sessions[session], attachment > old.attachment else {
                throw Violation(
                    .session, "\(session) goes on in \(application.slot) and is over, or did already")
            }
            var new = Session(
                span: .milliseconds(UInt64(milliseconds)), heard: now, attachment: attachment)
            new.ephemerals = old.ephemerals
            sessions[session] = new
        case (.closeSession(let session, let attachment), .closed):
            try expect(session, attachment, application.slot)
            try end(session, application)
        case (.change(let request), .changed):
            try expect(request.actor.session, request.actor.attachment, application.slot)
            try takeTurn(request.actor, in: application.slot)
        case (.collect, .changed), (.mirror, .changed): break
        default: throw Violation(.state, "\(command) has come to \(outcome)")
        }
    }

    private func expect(
        _ session: SessionID, _ attachment: Int64, _ slot: Slot
    ) throws(Violation) {
        guard let found = sessions[session], found.attachment == attachment else {
            throw Violation(
                .session, "\(session) changes something in \(slot) over a connection that it no longer has")
        }
    }

    /// Changes of a connection have their turns in the order in which they were asked for, and none is left out.
    private mutating func takeTurn(_ actor: TreeActor, in slot: Slot) throws(Violation) {
        guard let session = sessions[actor.session] else { return }
        let (last, number) = (session.lastChange, actor.number)
        guard last < number, (last + 1..<number).allSatisfy({ session.keptOut.contains($0) }) else {
            throw Violation(
                .session, "change \(number) of \(actor.session) has its turn in \(slot), after change \(last)"
            )
        }
        sessions[actor.session]?.lastChange = number
    }

    private mutating func judge(
        _ refusal: TreeRefusal, of command: TreeCommand, in slot: Slot
    ) throws(Violation) {
        let (session, attachment): (SessionID, Int64?)
        switch command {
        case .resumeSession(let resumed, _, _): (session, attachment) = (resumed, nil)
        case .closeSession(let closed, let over): (session, attachment) = (closed, over)
        case .change(let request): (session, attachment) = (request.actor.session, request.actor.attachment)
        default: return
        }
        let isJust: Bool
        switch (refusal, command) {
        case (.sessionExpired, _): isJust = sessions[session] == nil
        case (.sessionMoved, _): isJust = sessions[session]?.attachment != attachment
        case (.ledger, _): isJust = true
        case (.outOfOrder, .change(let request)):
            points[.changeOutOfOrder, default: 0] += 1
            isJust = sessions[session]?.lastChange != request.actor.number - 1
        case (_, .change(let request)):
            if request.operations.count > 1 { points[.multiRefused, default: 0] += 1 }
            try expect(request.actor.session, request.actor.attachment, slot)
            try takeTurn(request.actor, in: slot)
            isJust = true
        default: isJust = false
        }
        guard isJust else { throw Violation(.session, "\(command) was refused in \(slot): \(refusal)") }
    }

    // MARK: nodes that go with a session

    /// All of them go at one revision, at which nothing else happens.
    private mutating func end(_ id: SessionID, _ application: Application) throws(Violation) {
        guard let session = sessions.removeValue(forKey: id) else {
            throw Violation(.session, "\(id) ends a second time in \(application.slot)")
        }
        guard !session.ephemerals.isEmpty else { return }
        let first = application.changes.first { session.ephemerals.contains($0.path) }
        let gone = application.changes.filter { $0.revision == first?.revision && $0.kind == .deleted }
        guard gone.count == session.ephemerals.count, Set(gone.map(\.path)) == session.ephemerals,
            session.ephemerals.allSatisfy({ application.node($0) == nil })
        else {
            throw Violation(
                .session,
                "\(id) ends in \(application.slot) with \(session.ephemerals.count) nodes, and \(gone.count) go"
            )
        }
        points[.ephemeralsGone, default: 0] += 1
    }

    private mutating func follow(_ change: TreeChange, _ application: Application) throws(Violation) {
        for session in sessions.keys { sessions[session]?.ephemerals.remove(change.path) }
        guard let owner = application.node(change.path)?.stat.owner else { return }
        guard sessions[owner] != nil else {
            throw Violation(.session, "\(owner) is over and has a node since \(application.slot)")
        }
        sessions[owner]?.ephemerals.insert(change.path)
    }

    // MARK: time

    /// Some session of whose client nobody has heard for longer than `allowance` says, all of the time under one leader.
    func overdue(at now: Instant, since reign: Instant, _ allowance: (TimeSpan) -> TimeSpan) -> SessionID? {
        sessions.filter { max($0.value.heard, reign) + allowance($0.value.span) < now }.keys.min()
    }
}
