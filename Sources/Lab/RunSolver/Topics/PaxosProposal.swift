import Automata
import Paxos

/// The value that a ballot's promises allow, with the reason.
struct PaxosProposal {
    /// The value if the proposer uses all promises. Nil without a quorum.
    let value: Payload?
    let reason: String
    private(set) var choices: [(value: Payload, quorum: [Int])] = []
    /// An answer that lists the choices, if there are several.
    private(set) var alternatives: [Solution.Answer] = []

    init(_ ballot: Ballot, _ attempt: PaxosState.Attempt, own: String, _ script: PaxosScript) {
        value = attempt.value ?? script.rules.value(from: attempt.promises, own: Payload(own))
        guard attempt.value == nil else {
            reason = "A ballot has only one value"
            return
        }
        let senders: String = attempt.promises.map { script.names[$0.acceptor.index] }.listed
        if value == nil {
            reason =
                "It needs \(script.rules.quorums.phase1) promises, and has "
                + (attempt.promises.isEmpty ? "none" : "only \(attempt.promises.count), from \(senders)")
        } else if let vote = attempt.promises.compactMap(\.vote).max(by: { $0.ballot < $1.ballot }) {
            reason =
                "Among the promises of \(senders), the highest accepted ballot is \(script.name(vote.ballot)), with \(vote.value)"
                + (vote.value == value ? "" : ", but the proposer skips that rule")
        } else {
            reason = "The promises of \(senders) report no accepted value, so the proposer may use its own"
        }
        choices = script.rules.choices(from: attempt.promises, own: Payload(own))
        guard choices.count > 1 else { return }
        let list: [String] = choices.map { "\($0.value) with \($0.quorum.map { script.names[$0] }.listed)" }
        alternatives = [
            .init(
                "Values that a quorum allows in ballot \(script.name(ballot))",
                choices.map(\.value.description).listed,
                "A proposer that acts on its first quorum proposes \(list.joined(separator: ", or ")).")
        ]
    }
}
