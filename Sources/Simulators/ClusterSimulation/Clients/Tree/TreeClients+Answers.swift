import Automata
import Coordination
import Member
import Paxos
import Simulation

// What clients of the tree are told, and what they make of it.
extension TreeClients {
    /// `revision`: that of the member, of a read.
    mutating func onAnswer(
        _ token: UInt64, _ result: Result<ServiceAnswer, ServiceError>, revision: Int64?,
        _ judge: inout MemberJudge
    ) throws(Violation) {
        guard let question = take(token) else {
            throw Violation(.invariant, "\(token) of the tree's clients is answered twice, or unasked")
        }
        if case .success(.outcome(let outcome, let slot)) = result {
            try judge.judge(outcome, in: Slot(slot), askedKnowing: question.floor)
        }
        guard let place = clients.firstIndex(where: { $0.connection == question.connection }),
            question.connection > 0
        else { return }
        switch (question.kind, result) {
        case (.catchUp, .success(.ready)):
            guard let revision, revision >= clients[place].seen else {
                throw Violation(
                    .session,
                    "\(question.process) has caught up, and a client was told of revision \(clients[place].seen)"
                )
            }
            clients[place].phase = .caughtUp
        case (.attachment, .success(.outcome(let outcome as TreeOutcome, _))):
            try onAttachment(outcome, place)
        case (.change(let number), .success(.outcome(let outcome as TreeOutcome, _))):
            clients[place].unanswered -= 1
            try onOutcome(outcome, of: number, place, &judge)
        case (.close, .success(.outcome(let outcome as TreeOutcome, _))):
            if case .closed = outcome { clients[place].session = nil }
            leave(place)
        case (.confirmedRenewal, .success): clients[place].confirmation?.isRenewed = true
        // Whether it has taken effect nobody knows.
        default: leave(place)
        }
    }

    private mutating func onAttachment(_ outcome: TreeOutcome, _ place: Int) throws(Violation) {
        switch outcome {
        case .attached(let session, let attachment, _, let revision):
            let client = clients[place]
            if let last = client.lastProcess, client.session != nil, last != client.process {
                points[.sessionResumed, default: 0] += 1
            }
            clients[place].phase = .open
            clients[place].lastProcess = client.process
            clients[place].session = session
            clients[place].attachment = attachment
            clients[place].order = ChangeOrder()
            clients[place].unanswered = 0
            try see(revision, place)
        case .refused(.sessionExpired, _, _):
            clients[place].session = nil
            leave(place)
        default: leave(place)
        }
    }

    private mutating func onOutcome(
        _ outcome: TreeOutcome, of number: Int64, _ place: Int, _ judge: inout MemberJudge
    ) throws(Violation) {
        switch outcome {
        case .changed(let answers, let revision):
            clients[place].order.onTurn(number)
            for case .created(let path, _) in answers { note(made: path) }
            try see(revision, place)
        case .refused(.sessionExpired, _, _), .refused(.sessionMoved, _, _), .refused(.outOfOrder, _, _):
            leave(place)
        case .refused(.ledger, _, _):
            clients[place].order.onKeptOut(number)
            judge.tree.note(keptOut: number, of: clients[place].actor)
        case .refused(_, _, let revision):
            clients[place].order.onTurn(number)
            try see(revision, place)
        case .attached, .closed: throw Violation(.state, "a change has come to \(outcome)")
        }
    }

    /// Answers come in the order in which things were asked for, and so do revisions.
    private mutating func see(_ revision: Int64, _ place: Int) throws(Violation) {
        guard revision >= clients[place].seen else {
            throw Violation(
                .session,
                "a client that was told of revision \(clients[place].seen) is told of \(revision)")
        }
        clients[place].seen = revision
    }
}
