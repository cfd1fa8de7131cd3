import Automata
import Paxos

/// Searches for a Paxos run that leads to the given states of the acceptors.
///
/// An acceptor handles ballots in ascending order, so the search runs one whole ballot after another. Between the given
/// ballots, it tries ballots whose only vote is later overwritten. It gives such a vote to the acceptor with the last vote
/// for that value and tries no others, so a failed search does not prove that the state is unreachable.
struct StateHistory {
    static let question: String = "The initial state is reachable"

    private struct Proposal {
        let ballot: String
        let value: Payload
        let voters: [Int]
    }

    private struct Prefix {
        /// The given proposals that are still to be made.
        var remaining: ArraySlice<Proposal>
        /// By acceptor. The round of a vote is its ballot's position in `steps`, counted from 1.
        var votes: [Int: SynodVote] = [:]
        var steps: [(proposal: Proposal, quorum: [Int])] = []
        /// The values of the ballots that were added since the last given one.
        var added: [Payload] = []
    }

    private let script: PaxosScript
    private let given: [Proposal]
    /// The promises that the text gives, by acceptor. The other acceptors may have promised any ballot.
    private var promises: [Int: String] = [:]

    /// Nil unless the text gives only states.
    init?(_ solver: PaxosSolver) {
        let script: PaxosScript = solver.script
        guard script.lines.allSatisfy({ [.accepted, .promised].contains($0.statement.verb) }) else {
            return nil
        }
        self.script = script
        given = solver.state.attempts.sorted { $0.key < $1.key }.compactMap { ballot, attempt in
            attempt.value.map { Proposal(ballot: script.name(ballot), value: $0, voters: attempt.voters) }
        }
        for line in script.lines where line.statement.verb == .promised {
            promises[line.process] = script.name(solver.state.acceptors[line.process].promised)
        }
    }

    var answer: Solution.Answer {
        let needed: Int = script.rules.quorums.phase1
        if let proposal = given.first(where: { promisers(of: $0).count < needed }) {
            return .init(
                Self.question, "no",
                "Ballot \(proposal.ballot) needs \(needed) promises, but too many acceptors have promised only lower ballots."
            )
        }
        var queue: ArraySlice<Prefix> = [Prefix(remaining: given[...])]
        var budget: Int = script.text.searchLimit
        while budget > 0, let prefix = queue.popFirst() {
            if prefix.remaining.isEmpty { return answer(showing: prefix) }
            queue += successors(of: prefix)
            budget -= prefix.remaining.count * script.acceptors.count
        }
        return .init(
            Self.question, "unknown (incomplete)",
            "The search finds no run that leads to it, but does not cover all runs."
                + (queue.isEmpty
                    ? "" : " It reached its limit of steps, which a line like \"limit: 500000\" sets."))
    }

    private func promisers(of proposal: Proposal) -> [Int] {
        script.acceptors.filter { promises[$0].map { $0.sortKey >= proposal.ballot.sortKey } ?? true }
    }

    private func successors(of prefix: Prefix) -> [Prefix] {
        guard let next = prefix.remaining.first else { return [] }
        var found: [Prefix] = []
        if var longer = appending(next, to: prefix) {
            longer.remaining.removeFirst()
            longer.added = []
            found.append(longer)
        }
        guard let last = prefix.steps.last?.proposal.ballot else { return found }
        let ballot: String = last.amount.map { "\($0 + 1)" } ?? "\(last).1"
        guard ballot.sortKey < next.ballot.sortKey else { return found }
        var tried: [Payload] = prefix.added
        for later in prefix.remaining.reversed() where !tried.contains(later.value) {
            tried.append(later.value)
            let proposal = Proposal(ballot: ballot, value: later.value, voters: [later.voters[0]])
            guard var longer = appending(proposal, to: prefix) else { continue }
            longer.added.append(later.value)
            found.append(longer)
        }
        return found
    }

    /// Nil if no quorum of promises allows the value.
    private func appending(_ proposal: Proposal, to prefix: Prefix) -> Prefix? {
        let reports: [SynodProposer.Promise] = promisers(of: proposal).map {
            .init(acceptor: ProcessID(index: $0), vote: prefix.votes[$0])
        }
        guard
            let choice = script.rules.choices(from: reports, own: proposal.value).first(where: {
                $0.value == proposal.value
            })
        else { return nil }
        var longer: Prefix = prefix
        longer.steps.append((proposal, choice.quorum))
        let ballot = Ballot(round: UInt64(longer.steps.count), process: PaxosScript.owner)
        for voter in proposal.voters {
            longer.votes[voter] = SynodVote(ballot: ballot, value: proposal.value)
        }
        return longer
    }

    private func answer(showing run: Prefix) -> Solution.Answer {
        func listed(_ processes: [Int]) -> String { processes.map { script.names[$0].quotedIfNeeded }.listed }
        let proposer: String =
            script.names.count < RunLimits.processes ? script.names.unused(1) { "N\($0)" }[0] : listed([0])
        var lines: [String] = run.steps.map { proposal, quorum in
            "\(proposer): prepare \(proposal.ballot) to \(listed(quorum)); "
                + "accept \(proposal.ballot) \(proposal.value.description.quotedIfNeeded) to \(listed(proposal.voters))"
        }
        lines += promises.sorted { $0.key < $1.key }.map {
            "\(proposer): prepare \($0.value) to \(listed([$0.key]))"
        }
        guard !lines.isEmpty else { return .init(Self.question, "yes", "Every run starts in this state.") }
        var answer = Solution.Answer(
            Self.question, "yes",
            "A quorum of promises allows each vote. An acceptor without a given promise may have promised a higher ballot."
        )
        answer.outcomes = [
            .init(title: "a run that leads to it", run: (script.written([]) + lines).joined(separator: "\n"))
        ]
        return answer
    }
}
