import Paxos

/// A sheet with times often shows only a ballot's first phase. Its accept may then overtake typed events, which no
/// continuation from the end of the run shows.
struct EarlyAccepts {
    let solver: PaxosSolver

    var answers: [Solution.Answer] {
        let lines: [PaxosScript.Line] = solver.script.lines
        guard lines.contains(where: { $0.statement.time != nil }) else { return [] }
        var seen = Set<Ballot>(lines.filter { $0.statement.verb == .accept }.map(\.ballot))
        let prepares: [Int] = lines.indices.filter {
            lines[$0].statement.verb == .prepare && lines[$0].statement.part == 0
                && seen.insert(lines[$0].ballot).inserted
        }
        return prepares.enumerated().map {
            answer(forPrepare: $1, isWithinLimit: $0 < solver.allowedVariants)
        }
    }

    private func answer(forPrepare index: Int, isWithinLimit: Bool) -> Solution.Answer {
        let script: PaxosScript = solver.script
        let question: String =
            "Chosen if accept \(script.name(script.lines[index].ballot)) is sent as early as possible"
        guard isWithinLimit else {
            return .init(question, "unknown (incomplete)", RunLimits.coverage(isComplete: false))
        }
        var statements: [Statement] = script.lines.map(\.statement)
        let prepare: Statement = statements[index]
        statements.insert(
            Statement(line: prepare.line, process: prepare.process, verb: .accept, words: prepare.words),
            at: index + 1)
        // A latency line makes the accept wait for its quorum.
        let run: String = ((script.latency == nil ? ["latency: 0"] : []) + script.written(statements)).joined(
            separator: "\n")
        guard let variant = PaxosSolver(variant: run) else {
            return .init(question, "unknown", "The typed lines do not allow that accept.")
        }
        var answer = Solution.Answer(
            question, variant.state.chosen.map(\.vote.value.description).listed,
            "It goes to all acceptors with the first quorum of promises, and may overtake typed events."
                + (script.latency == nil
                    ? " If messages take time, add a line like \"latency: promise 2, accept 1\"." : ""))
        answer.outcomes = [.init(title: answer.value, run: run)]
        return answer
    }
}
