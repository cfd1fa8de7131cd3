import Automata
import Paxos

/// The acceptors and ballots at one point of a Paxos run. The solver and the searches change it in the same way.
struct PaxosState: Sendable {
    struct Attempt {
        /// Nil if the run does not show the ballot's first phase.
        var proposer: Int?
        var promises: [SynodProposer.Promise] = []
        var value: Payload?
        var voters: [Int] = []
    }

    /// By process.
    var acceptors: [SynodAcceptor]
    var attempts: [Ballot: Attempt] = [:]
    var wishes: [Int: String] = [:]
    var crashed: Set<Int> = []
    /// More than one value is chosen only if a rule is switched off.
    private(set) var chosen: [(vote: SynodVote, quorum: [Int])] = []

    init(processes: Int) { acceptors = Array(repeating: SynodAcceptor(), count: processes) }

    subscript(ballot: Ballot) -> Attempt {
        get { attempts[ballot] ?? Attempt() }
        set { attempts[ballot] = newValue }
    }

    /// A proposer counts the first promise of each acceptor.
    mutating func countPromise(_ ballot: Ballot, reporting vote: SynodVote?, from acceptor: Int) {
        guard !self[ballot].promises.contains(where: { $0.acceptor.index == acceptor }) else { return }
        self[ballot].promises.append(.init(acceptor: ProcessID(index: acceptor), vote: vote))
    }

    /// Returns whether the vote chooses a value that was not chosen before.
    @discardableResult mutating func count(_ vote: SynodVote, by acceptor: Int, under rules: PaxosRules)
        -> Bool
    {
        var attempt: Attempt = self[vote.ballot]
        attempt.value = vote.value
        if !attempt.voters.contains(acceptor) { attempt.voters.append(acceptor) }
        self[vote.ballot] = attempt
        var quorum: [Int] = attempt.voters
        if rules.without == .sameBallot, quorum.count < rules.quorums.phase2 {
            quorum = acceptors.indices.filter { acceptors[$0].vote?.value == vote.value }
        }
        guard quorum.count >= rules.quorums.phase2, !chosen.contains(where: { $0.vote.value == vote.value })
        else { return false }
        chosen.append((vote, quorum.sorted()))
        return true
    }
}
