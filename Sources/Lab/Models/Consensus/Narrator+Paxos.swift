import ModelChecking
import Paxos

extension Narrator where P == PaxosProcess {
    /// Shows refusals, and the value that a proposer takes from its promises.
    static var paxos: Narrator {
        var narrator = Narrator()
        narrator.refusal = { request, view in
            guard case .acceptor(let acceptor) = view[request.to] else { return nil }
            var memory: Acceptor = acceptor.memory
            let replies: [P.Message] = view.messages.filter { $0.from == request.to }.map(\.message)
            let refused: Ballot
            // Copies of a request that was already granted would only clutter the choices.
            switch request.message {
            case .prepare(let ballot):
                for case .promise(ballot, _) in replies { return nil }
                guard case .nack = memory.prepare(ballot) else { return nil }
                refused = ballot
            case .accept(let ballot, let entry):
                guard !replies.contains(.accepted(ballot)),
                    case .nack = memory.accept(ballot, first: P.slot, entries: [entry])
                else { return nil }
                refused = ballot
            case .promise, .accepted: return nil
            }
            return ("it has promised \(memory.promised)", "nack(\(refused))")
        }
        narrator.explain = { step in
            guard case .proposer(let proposer) = step.after, proposer.phase == .proposed else {
                return ([], nil)
            }
            for case .accept(proposer.ballot, let value) in step.view.messages.map(\.message) {
                return (["its proposal is \(value)"], "\(value)")
            }
            return ([], nil)
        }
        return narrator
    }
}
