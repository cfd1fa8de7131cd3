/// Answers `explore: arrivals`: which one message of a Paxos run changes the chosen value if it arrives earlier or later.
struct MovedArrivals {
    private let solver: PaxosSolver
    /// The run without its typed replies, which a move may change, and with one line for each arrival.
    private let statements: [Statement]

    init(_ solver: PaxosSolver) {
        self.solver = solver
        statements = solver.script.lines.map(\.statement).filter { !$0.isReply }.flatMap { statement in
            statement.from?.map { sender -> Statement in
                var single: Statement = statement
                single.from = [sender]
                return single
            } ?? [statement]
        }
    }

    var answer: Solution.Answer {
        let question: String = "Moves of one arrival that change what is chosen"
        guard statements.contains(where: { $0.verb == .receive }) else {
            return .init(
                question, "unknown", "Only typed arrivals are moved. Add lines like \"A: receive accept 1\".")
        }
        // The shortest moves come first, so each outcome is shown with the smallest change.
        let moves: [(from: Int, to: Int)] = statements.indices.filter { statements[$0].verb == .receive }
            .flatMap { from in
                statements.indices.filter { $0 != from && statements[$0].part == statements[from].part }.map {
                    (from: from, to: $0)
                }
            }.sorted { abs($0.from - $0.to) < abs($1.from - $1.to) }
        let allowed: Int = solver.allowedVariants
        var outcomes: [Solution.Outcome] = []
        for (from, to) in moves.prefix(allowed) {
            let run: String = solver.script.written(moving(from, to: to)).joined(separator: "\n")
            guard let moved = PaxosSolver(variant: run), chosen(by: moved) != chosen(by: solver)
            else { continue }
            let title: String =
                "\(chosen(by: moved)) is chosen if \"\(statements[from].process): \(statements[from].text)\" happens \(to < from ? "earlier" : "later")"
            if !outcomes.contains(where: { $0.title == title }) {
                outcomes.append(.init(title: title, run: run))
            }
        }
        var answer = Solution.Answer(
            question,
            moves.count <= allowed ? "\(outcomes.count)" : "at least \(outcomes.count) (incomplete)",
            "Each typed arrival is tried at every other place among the lines, but not across \"---\". Other arrivals are not moved. Each typed accept must keep its quorum, and its typed value must stay allowed. "
                + RunLimits.coverage(isComplete: moves.count <= allowed))
        answer.outcomes = Array(outcomes.prefix(RunLimits.listedOutcomes))
        return answer
    }

    private func chosen(by solver: PaxosSolver) -> String {
        solver.state.chosen.first?.vote.value.description ?? "nothing"
    }

    /// The moved line gets a time between those of its new neighbors.
    private func moving(_ from: Int, to: Int) -> [Statement] {
        var result: [Statement] = statements
        var arrival: Statement = result.remove(at: from)
        let before: Double = result[..<to].compactMap(\.time).last ?? 0
        arrival.time = result[to...].compactMap(\.time).first.map { ($0 + before) / 2 } ?? before + 1
        result.insert(arrival, at: to)
        return result
    }
}
