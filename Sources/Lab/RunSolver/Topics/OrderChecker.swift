/// Checks the deliveries of a run, as typed, against the definitions of the multicast guarantees.
struct OrderChecker {
    /// A counterexample, and the events that the diagram highlights for it.
    typealias Violation = (reason: String, events: [Int])

    let run: TypedRun
    /// The processes that neither crash nor are removed from a view for good.
    let correct: [Int]
    /// For each process and message, the event that first delivers it. A process's events have ascending indexes.
    let deliveries: [[Int?]]
    /// For each message, the messages that its sender had sent or delivered before.
    private let predecessors: [[Int]]

    init(_ run: TypedRun) {
        self.run = run
        var deliveries: [[Int?]] = run.processes.map { _ in run.messages.map { _ in nil } }
        for (index, event) in run.events.enumerated().reversed() {
            if let message = event.delivered { deliveries[event.process][message] = index }
        }
        self.deliveries = deliveries
        correct = run.processes.indices.filter { !run.crashes($0) && !run.isExcluded($0) }
        predecessors = run.messages.map { message in
            run.messages.indices.filter { other in
                let known: Int? =
                    run.messages[other].sender == message.sender
                    ? run.messages[other].event : deliveries[message.sender][other]
                return known ?? .max < message.event
            }
        }
    }

    func name(_ message: Int) -> String { run.messages[message].name }

    func section() throws -> Solution.Section {
        var checks: [(question: String, violation: Violation?, rule: String)] = [
            ("FIFO order", fifo, "Every correct process delivers each sender's messages in the order sent."),
            (
                "Causal order", causal,
                "No correct process delivers a message before one that causally precedes it."
            ),
            (
                "Total order", total(among: correct),
                "No two correct processes deliver two messages in opposite orders."
            ),
            (
                "Reliable", reliability,
                """
                Integrity, validity and agreement hold: each message that a correct process sends or \
                delivers is delivered once by all its correct receivers.
                """
            ),
        ]
        if correct.count < run.processes.count {
            checks.append(
                (
                    "Uniform agreement", disagreement(with: Array(run.processes.indices)),
                    "What any process delivers, all correct receivers deliver."
                ))
        }
        if !run.views.isEmpty {
            checks.append(
                (
                    "Virtually synchronous", viewViolation,
                    """
                    Processes that stay together install the same views and deliver the same multicasts, \
                    each in the view in which it was sent.
                    """
                ))
        }
        var sketch = Sketch(run) {
            if case .view = $0 { true } else if case .deliver = $0 { true } else { $0 == .crash }
        }
        for (question, violation, _) in checks {
            for event in violation?.events ?? [] { sketch.steps[event].kind = .violation }
            if let event = violation?.events.last {
                sketch.steps[event].answers.append(
                    "✗ \(question.prefix { $0 != " " })".replacing("Virtually", with: "View"))
            }
        }
        sketch.conclusions = [
            checks.map { "\($0.question): \($0.violation == nil ? "yes" : "no")" }.joined(separator: ". ")
                + "."
        ]
        let joiners: [Int] = run.processes.indices.filter { !run.members(of: nil).contains($0) }
        let joining: String =
            joiners.isEmpty || joiners.count == run.processes.count
            ? ""
            : " These join later, because their first event is a view: \(joiners.map { run.processes[$0] }.listed)."
        let further: [Solution.Answer] = try furtherAnswers()
        return Solution.Section(
            topic: .order,
            assumptions:
                """
                A message is delivered when it arrives, and a sender delivers its own multicast at once, \
                unless the run shows a later delivery. The run is complete. The correct processes are: \
                \(correct.map { run.processes[$0] }.listed).\(joining)
                """,
            answers: checks.map {
                .init(
                    $0.question, $0.violation == nil ? "yes" : "no", $0.violation?.reason ?? $0.rule,
                    form: "yes or no")
            } + further, sketch: sketch)
    }

    /// The guarantees that neither the diagram nor an exercise shows.
    private func furtherAnswers() throws -> [Solution.Answer] {
        guard run.messages.contains(where: { $0.receivers.count > 1 }) else {
            return [Crowns(clocks: try ClockSolver(run)).answer].compactMap { $0 }
        }
        var checks: [(String, Violation?, String)] = [
            (
                "Best-effort", duplicate ?? validity,
                "What a correct process sends, all correct receivers deliver, and nothing is delivered twice."
            ),
            (
                "Agreement", disagreement(with: correct),
                "What a correct process delivers, all correct receivers deliver."
            ),
        ]
        if correct.count < run.processes.count {
            checks.append(
                (
                    "Uniform total order", total(among: Array(run.processes.indices)),
                    "No two processes, correct or not, deliver two messages in opposite orders. Gaps are allowed."
                ))
        }
        return checks.map { .init($0, $1 == nil ? "yes" : "no", $1?.reason ?? $2) }
    }

    /// Finds a correct receiver of both messages that delivers `second` without having delivered `first`.
    private func overtaking(_ first: Int, by second: Int) -> Violation? {
        for process in correct {
            guard let event = deliveries[process][second], deliveries[process][first] ?? .max > event,
                run.messages[first].receivers.contains(process)
            else { continue }
            let relation: String = deliveries[process][first] == nil ? "and never" : "before"
            return ("\(run.processes[process]) delivers \(name(second)) \(relation) \(name(first))", [event])
        }
        return nil
    }

    private func link(_ first: Int, _ second: Int) -> String {
        let sender: Int = run.messages[second].sender
        return
            """
            \(run.processes[sender]) \(run.messages[first].sender == sender ? "sends" : "delivers") \
            \(name(first)) before it sends \(name(second))
            """
    }

    private var fifo: Violation? {
        for second in run.messages.indices {
            for first in predecessors[second].reversed()
            where run.messages[first].sender == run.messages[second].sender {
                if let (reason, events) = overtaking(first, by: second) {
                    return ("\(link(first, second)), but \(reason).", events)
                }
            }
        }
        return nil
    }

    /// A breadth-first search from each delivered message finds the shortest causal chain that is violated.
    private var causal: Violation? {
        var best: (chain: [Int], violation: Violation)?
        for last in run.messages.indices where correct.contains(where: { deliveries[$0][last] != nil }) {
            var chains: ArraySlice<[Int]> = [[last]]
            var unseen = Set<Int>(run.messages.indices)
            while let chain = chains.popFirst(), chain.count < best?.chain.count ?? .max {
                if let violation = overtaking(chain[0], by: last) { best = (chain, violation) }
                for earlier in predecessors[chain[0]] where unseen.remove(earlier) != nil {
                    chains.append([earlier] + chain)
                }
            }
        }
        return best.map { chain, violation in
            (
                "\(zip(chain, chain.dropFirst()).map(link).joined(separator: ", and ")), but \(violation.reason).",
                violation.events
            )
        }
    }

    private func total(among processes: [Int]) -> Violation? {
        for one in processes {
            for other in processes where one < other {
                let shared: [(message: Int, here: Int, there: Int)] = run.messages.indices.compactMap {
                    message in
                    guard let here = deliveries[one][message], let there = deliveries[other][message] else {
                        return nil
                    }
                    return (message, here, there)
                }.sorted { $0.here < $1.here }
                for (first, second) in zip(shared, shared.dropFirst()) where first.there > second.there {
                    let (a, b): (String, String) = (name(first.message), name(second.message))
                    return (
                        """
                        \(run.processes[one]) delivers \(a) before \(b), but \(run.processes[other]) \
                        delivers \(b) before \(a).
                        """,
                        [first.here, second.there]
                    )
                }
            }
        }
        return nil
    }

    var duplicate: Violation? {
        for (index, event) in run.events.enumerated() {
            guard let message = event.delivered, deliveries[event.process][message] != index else { continue }
            return (
                "Integrity fails: \(run.processes[event.process]) delivers \(name(message)) twice.", [index]
            )
        }
        return nil
    }

    private func missing(_ message: Int) -> String? {
        correct.first { run.messages[message].receivers.contains($0) && deliveries[$0][message] == nil }.map {
            run.processes[$0]
        }
    }

    private func disagreement(with witnesses: [Int]) -> Violation? {
        for message in run.messages.indices {
            guard let event = witnesses.compactMap({ deliveries[$0][message] }).first,
                let other = missing(message)
            else { continue }
            return (
                """
                Agreement fails: \(run.processes[run.events[event].process]) delivers \(name(message)), \
                but the correct process \(other) never does.
                """,
                [event]
            )
        }
        return nil
    }

    private var reliability: Violation? {
        duplicate ?? disagreement(with: correct) ?? validity
    }

    private var validity: Violation? {
        for (number, message) in run.messages.enumerated() where correct.contains(message.sender) {
            guard let other = missing(number) else { continue }
            return (
                "Validity fails: the correct process \(run.sentence(message.event)), but \(other) never delivers it.",
                [message.event]
            )
        }
        return nil
    }
}
