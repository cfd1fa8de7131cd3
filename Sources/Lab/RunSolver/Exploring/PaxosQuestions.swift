import Automata

/// The questions about all continuations of a Paxos run.
struct PaxosQuestions {
    let solver: PaxosSolver
    private var text: RunText { solver.script.text }

    private static let assumptions: String = """
        A continuation starts after the last event, so it sends nothing between typed lines. \
        In a continuation, crashed processes stay down. The other proposers may send their requests to any \
        acceptor, also again, and may use any quorum of their promises. New ballots are higher than all typed ones. \
        Nothing more arrives from a crashed proposer, or in a ballot that no line prepares.
        """

    /// The declared proposers and those that prepare a ballot, if the run does not give their own value.
    private var proposersWithoutValue: [String] {
        text.processes.enumerated().filter { process, name in
            solver.state.wishes[process] == nil && solver.inputs[process] == nil
                && (text[.proposers]?.words.contains(where: name.isSame) == true
                    || solver.state.attempts.values.contains { $0.proposer == process })
        }.map(\.element)
    }

    var section: Solution.Section {
        var section: Solution.Section = solver.section
        if text.explores("arrivals") { section.answers.append(MovedArrivals(solver).answer) }
        if text.rule != nil {
            section.answers.append(counterexample)
        } else if text.explores("values") {
            let state: PaxosState = solver.reachable
            section.answers += EarlyAccepts(solver: solver).answers + lowerBallots(in: state)
            if state.attempts.values.contains(where: { $0.proposer != nil }) {
                section.answers.append(
                    values(
                        "Values that the started ballots can choose",
                        "They continue after the last event, and no proposer starts another ballot.",
                        from: state, []))
            }
            if proposersWithoutValue.isEmpty, !retries(in: state).isEmpty {
                section.answers.append(
                    values(
                        "Values that the typed proposers can choose",
                        "Each may retry with a higher ballot, and there is no other proposer.", from: state,
                        retries(in: state)))
            }
            section.answers.append(
                values(
                    "Values that can still be chosen",
                    "Any proposer may start a higher ballot, and a new proposer may want any value.",
                    from: state, [(nil, nil)] + retries(in: state)))
        } else {
            // The solver itself reports a vote that no quorum can have allowed.
            if section.answers.first?.question != StateHistory.question, let history = StateHistory(solver) {
                section.answers.insert(history.answer, at: 0)
            }
            return section
        }
        section.assumptions += " " + Self.assumptions
        return section
    }

    /// A choice binds only higher ballots, so acceptors outside its quorum may still accept another value.
    private func lowerBallots(in state: PaxosState) -> [Solution.Answer] {
        let script: PaxosScript = solver.script
        guard
            let ballot = state.attempts.filter({ $0.value.voters.count >= script.rules.quorums.phase2 }).keys
                .min()
        else { return [] }
        let open: [String] = script.acceptors.filter {
            !state.crashed.contains($0) && state.acceptors[$0].promised < ballot
        }.map { script.names[$0] }
        return [
            .init(
                "Acceptors that would still accept a ballot below \(script.name(ballot))", open.listed,
                open.isEmpty
                    ? "Every running acceptor has promised at least that ballot."
                    : "They have not promised that ballot. If a lower one has proposed another value, they can accept it late, but that value cannot be chosen."
            )
        ]
    }

    /// A new ballot for each running proposer's own value.
    private func retries(in state: PaxosState) -> [(proposer: Int?, value: String?)] {
        solver.state.wishes.merging(solver.inputs) { wish, _ in wish }.sorted { $0.key < $1.key }.filter {
            !state.crashed.contains($0.key)
        }.map { ($0.key, $0.value) }
    }

    private func values(
        _ question: String, _ scope: String, from state: PaxosState,
        _ newBallots: [(proposer: Int?, value: String?)]
    ) -> Solution.Answer {
        let future = PaxosFuture(solver, from: state, newBallots: newBallots)
        let search = OutcomeSearch(ChoosableValues(future: future), limit: text.searchLimit)
        var answer: Solution.Answer = search.answer(
            question,
            state.chosen.isEmpty ? scope : "It is already chosen, so every higher ballot proposes it."
        ) { future.written($0.run) }
        answer.outcomes.sort { !$0.title.hasPrefix("any ") && $1.title.hasPrefix("any ") }
        answer.value =
            (answer.outcomes.map(\.title) + (search.isComplete ? [] : ["unknown (incomplete)"])).listed
        return answer
    }

    /// Quorums that intersect are safe even if they are not majorities, provided that the run shows each ballot's first phase.
    private var quorumIntersection: Solution.Answer? {
        let (phase1, phase2): (Int, Int) = solver.script.rules.quorums
        let count: Int = solver.script.acceptors.count
        guard text.rule == .majority, phase1 + phase2 > count,
            solver.state.attempts.values.allSatisfy({ $0.proposer != nil })
        else { return nil }
        return .init(
            "Counterexample", "none",
            "Because \(phase1) + \(phase2) > \(count), every quorum of promises shares an acceptor with every quorum of votes. A higher ballot therefore always proposes the chosen value."
        )
    }

    /// Adds one new ballot at a time, because each multiplies the number of states.
    private var counterexample: Solution.Answer {
        var (count, limit): (Int, Int) = (0, text.searchLimit)
        while true {
            let future = PaxosFuture(
                solver, from: solver.reachable, newBallots: Array(repeating: (nil, nil), count: count))
            let violations = PaxosViolations(future)
            let search = OutcomeSearch(violations, limit: limit, stopsAtFirst: true)
            if search.found.isEmpty, !search.isComplete || count == RunLimits.newBallots,
                let proof = quorumIntersection
            {
                return proof
            }
            if !search.found.isEmpty || !search.isComplete || count == RunLimits.newBallots {
                let fewer: String =
                    count < 2 ? "" : "No continuation with fewer than \(count) new ballots fails. "
                return search.counterexample(
                    scope: fewer
                        + "The search covers the continuations with \(count) new ballot\(count == 1 ? "" : "s"). A new ballot has a new proposer and value, whatever proposers are typed.",
                    run: violations.written)
            }
            (count, limit) = (count + 1, limit - search.steps)
        }
    }

    /// The valence of each configuration, as in the proof of Fischer, Lynch and Paterson.
    var valenceSection: Solution.Section {
        let wishes: [Int: String] = solver.state.wishes.merging(solver.inputs) { wish, _ in wish }
        guard proposersWithoutValue.isEmpty, !wishes.isEmpty else {
            let answer = Solution.Answer(
                "Valence", "unknown",
                "It depends on the value of every proposer. Add a line like \"\(proposersWithoutValue.first ?? "P"): wants 0\"."
            )
            return Solution.Section(
                topic: .flp, assumptions: solver.section.assumptions, answers: [answer], sketch: solver.sketch
            )
        }
        var sketch: Sketch = solver.sketch
        var answers: [Solution.Answer] = []
        var critical: String?
        for (number, point) in solver.history.enumerated() {
            var state: PaxosState = point.state
            state.wishes.merge(wishes) { current, _ in current }
            let future = PaxosFuture(solver, from: state, newBallots: retries(in: point.state))
            let search = OutcomeSearch(
                ChoosableValues(future: future), limit: text.searchLimit / solver.history.count)
            let values: [String] = search.found.map(\.outcome)
            var (valence, reason): (String, String) = (
                "bivalent", "Depending on the schedule, \(values.joined(separator: " or ")) is chosen."
            )
            if values.count < 2, !search.isComplete {
                (valence, reason) = ("unknown (incomplete)", search.coverage)
                critical = critical ?? valence
            } else if values.count == 1 {
                (valence, reason) = (
                    "\(values[0])-valent",
                    point.state.chosen.isEmpty
                        ? "Nothing is chosen yet, but no continuation under the assumptions chooses another value."
                        : "A quorum has accepted it, and every later quorum of promises reports it."
                )
                critical = critical ?? "\(number + 1)"
            } else if values.isEmpty {
                (valence, reason) = ("blocked", "Too few processes are running to choose a value.")
            }
            answers.append(
                .init(
                    "After step \(number + 1) (\(point.statement.process): \(point.statement.text))", valence,
                    reason, form: "bivalent, 0-valent or 1-valent"))
            sketch.steps[point.step].given.append("step \(number + 1)")
            sketch.steps[point.step].answers.append(valence)
        }
        answers += [
            .init(
                "First step to a univalent configuration", critical ?? "none",
                "A scheduler that always delivers a higher prepare just before such a step keeps Paxos undecided forever, without a crash.",
                form: "number, or none"),
            values(
                "Values that can still be chosen", "Each proposer may retry with a higher ballot.",
                from: solver.reachable, retries(in: solver.state)),
        ]
        return Solution.Section(
            topic: .flp,
            assumptions: """
                A configuration of Paxos is bivalent if more than one value can still be chosen, and v-valent if \
                only v can. Each proposer may retry with higher ballots. \(solver.section.assumptions) \(Self.assumptions)
                """, answers: answers, sketch: sketch)
    }
}
