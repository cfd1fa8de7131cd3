import Automata
import Paxos

extension PaxosSolver {
    /// The values that occur in the run.
    var values: [String] { script.values + inputs.values.sorted() }

    var section: Solution.Section {
        let (names, quorums): ([String], (phase1: Int, phase2: Int)) = (script.names, script.rules.quorums)
        var answers: [Solution.Answer] = unreachableState + answers
        for (ballot, attempt) in state.attempts.sorted(by: { $0.key < $1.key }) where attempt.value == nil {
            let proposal = PaxosProposal(
                ballot, attempt, own: attempt.proposer.flatMap { state.wishes[$0] } ?? "any value", script)
            answers +=
                [
                    .init(
                        "Value of ballot \(script.name(ballot))", proposal.value?.description ?? "none",
                        proposal.reason + ".")
                ] + proposal.alternatives
        }
        for process in script.acceptors {
            let acceptor: SynodAcceptor = state.acceptors[process]
            answers.append(
                .init(
                    "Final state of \(names[process])",
                    "promised \(script.name(acceptor.promised)), accepted "
                        + (acceptor.vote.map { "(\(text($0)))" } ?? "nothing"),
                    "An acceptor keeps its highest ballot and its latest accepted proposal."))
        }
        let reasons: [String] = state.chosen.map { vote, quorum in
            "The quorum \(quorum.map { names[$0] }.listed) \(script.rules.without == .sameBallot ? "holds \(vote.value) after" : "accepts \(vote.value) in") ballot \(script.name(vote.ballot))."
        }
        answers.append(
            .init(
                "Chosen", state.chosen.map(\.vote.value.description).listed,
                reasons.isEmpty
                    ? "The run shows no ballot that \(quorums.phase2) acceptors accept."
                    : reasons.joined(separator: " "), form: "value, or none"))
        answers.append(
            .init(
                "Tolerated crashes of acceptors",
                "\(script.acceptors.count - max(quorums.phase1, quorums.phase2))",
                "A new ballot needs a running quorum in each phase."))
        var rules: [String] = [
            "The acceptors are \(script.acceptors.map { names[$0] }.listed).",
            "A proposer needs \(quorums.phase1) promises, and a value is chosen when \(quorums.phase2) accept it in one ballot.",
            "An acceptor replies as soon as a request arrives, and refuses only ballots below its promise.",
            "A request reaches only the acceptors that it names.",
            script.latency == nil
                ? "Messages arrive at once unless the run shows otherwise." : PaxosLatency.assumption,
        ]
        if script.rules.without != .promiseOnAccept { rules.append("Accepting a ballot also promises it.") }
        return Solution.Section(
            topic: .paxos,
            assumptions: [rules, script.assumptions, assumptions, conventions].joined().joined(
                separator: " "),
            answers: answers, sketch: sketch)
    }

    /// How given states, own values and restarts are read, where the text could mean more.
    private var conventions: [String] {
        var notes: [String] = []
        let given: [PaxosScript.Line] = script.lines.filter {
            [.accepted, .promised].contains($0.statement.verb) && !$0.statement.isReply
        }
        if !given.isEmpty {
            notes.append(
                "An acceptor without a given state starts empty, and no ballot lies between consecutive whole numbers. \"Chosen\" counts only the votes that are shown, not earlier ones that they may have replaced."
            )
        }
        for (index, line) in script.lines.enumerated() {
            let (name, number): (String, Int) = (script.names[line.process], line.statement.line)
            let ballots: [PaxosState.Attempt] = state.attempts.values.filter { $0.proposer == line.process }
            switch line.statement.verb {
            case .promised
            where script.rules.without != .promiseOnAccept
                && given.contains { $0.process == line.process && $0.ballot > line.ballot }:
                notes.append(
                    "The promise in line \(number) is raised to the highest given ballot of \(name).")
            case .restart where !ballots.isEmpty:
                notes.append("After line \(number), \(name) still has the promises that it had received.")
            case .input:
                let next: Statement.Verb? = script.lines[(index + 1)...].first {
                    $0.process == line.process && [.input, .accept].contains($0.statement.verb)
                }?.statement.verb
                if next == .input || next == nil && ballots.allSatisfy({ $0.value != nil }) {
                    notes.append("No typed ballot uses the value that \(name) wants in line \(number).")
                }
            default: break
            }
        }
        return notes
    }

    /// Reports a given vote that no quorum of promises can have allowed. Sheets do give such states, so it is no error.
    private var unreachableState: [Solution.Answer] {
        let given: [PaxosScript.Line] = script.lines.filter {
            $0.statement.verb == .accepted && !$0.statement.isReply
        }.sorted { $0.ballot < $1.ballot }
        for vote in given where script.rules.without == nil {
            // A ballot that the state no longer shows may have carried the value. This is the highest round above which one could.
            var carried: UInt64 = 0
            for round in 1...vote.ballot.round {
                let opposed = Set<Int>(
                    given.filter { $0.ballot.round > carried && $0.ballot.round < round }.map(\.process))
                if script.acceptors.count - opposed.count >= script.rules.quorums.phase1 {
                    let numbers: [Int] = given.filter { (round - 1...round).contains($0.ballot.round) }
                        .compactMap { script.name($0.ballot).amount }
                    if given.allSatisfy({ $0.ballot.round != round || $0.value == vote.value }) {
                        carried = round
                    } else if numbers.isEmpty || numbers.first.map({ $0 + 1 }) != numbers.last {
                        // Only consecutive numbers have no ballot between them.
                        carried = round - 1
                    }
                }
            }
            guard carried < vote.ballot.round else { continue }
            return [
                .init(
                    StateHistory.question, "no",
                    "Every quorum of promises for ballot \(script.name(vote.ballot)) requires another value than \(vote.value ?? "")."
                )
            ]
        }
        return []
    }
}
