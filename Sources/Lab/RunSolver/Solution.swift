import SpaceTime
import TextForms

/// The answers to a typed run, by topic.
package struct Solution: Sendable {
    /// One result of a question about all runs.
    package struct Outcome: Sendable {
        package let title: String
        /// A typed run that shows it. Nil if the title is itself the run.
        package let run: String?

        /// The diagram of that run. Nil if it exceeds the limits of a typed run.
        package var diagram: SpaceTimeRun? {
            run.flatMap { try? Solution($0, preferring: nil) }?.sections[0].diagram()
        }
    }

    package struct Answer: Sendable {
        package let question: String
        package internal(set) var value: String
        package let reason: String
        /// The form in which a student writes the value. Nil if exercises do not ask this question.
        package let form: String?
        /// Whether the value is a list whose order does not matter.
        package let isSet: Bool
        package internal(set) var outcomes: [Outcome] = []

        init(_ question: String, _ value: String, _ reason: String, form: String? = nil, isSet: Bool = false)
        {
            (self.question, self.value, self.reason, self.form, self.isSet) = (
                question, value, reason, form, isSet
            )
        }
    }

    package struct Section: Sendable {
        package let topic: Topic
        /// The conventions behind the answers, where courses differ.
        package internal(set) var assumptions: String
        package internal(set) var answers: [Answer]
        var sketch: Sketch

        package func diagram(showsAnswers: Bool = true) -> SpaceTimeRun {
            sketch.run(title: sketch.title ?? topic.title, showsAnswers: showsAnswers)
        }
    }

    /// The topics that apply to the run, the most specific first.
    package let topics: [Topic]
    /// Never empty.
    package private(set) var sections: [Section]

    /// Throws `RunError`. Without `wanted`, it solves the topics of the run's `show` line, or else all that apply.
    package init(_ typed: String, topics wanted: [Topic] = []) throws {
        try self.init(typed) { _, shown in wanted.isEmpty ? shown : wanted }
    }

    /// Solves one topic: `topic` if it applies, or else the run's first.
    package init(_ typed: String, preferring topic: Topic?) throws {
        try self.init(typed) { all, shown in [all.first { $0 == topic } ?? shown[0]] }
    }

    private init(_ typed: String, select: (_ all: [Topic], _ shown: [Topic]) -> [Topic]) throws {
        var text = try RunText(typed)
        let original: RunText = text
        let isBareRule: Bool = text.statements.isEmpty && text.rule != nil
        if isBareRule, let rule = text.rule { text = try RunText(typed + "\n" + rule.start(for: text)) }
        let solve: (Topic) throws -> Section
        let kind: RunKind
        if let acceptors = text[.acceptors] {
            kind = .paxos
            let questions = PaxosQuestions(solver: try PaxosSolver(text, acceptors: acceptors))
            (topics, solve) = (
                text.rule == nil ? [.paxos, .flp] : [.paxos],
                { $0 == .flp ? questions.valenceSection : questions.section }
            )
        } else if text.statements.contains(where: { $0.verb == .queue }) {
            kind = .queues
            (topics, solve) = ([.isis], { [text] _ in try ISISQueueSolver(text).section })
        } else if let first = text.statements.first, LockRunSolver.verbs.contains(first.verb) {
            kind = .lock
            (topics, solve) = ([.liveness], { [text] _ in try LockRunSolver(text).section })
        } else if text[.lamport] != nil {
            kind = .lamportTimestamps
            (topics, solve) = ([.lamport], { [text] _ in try LamportComparison(text).section })
        } else if GivenStampSolver.applies(to: text) {
            let solver = try GivenStampSolver(text)
            kind = .givenTimestamps
            (topics, solve) = (solver.topics, solver.solve)
        } else if let rounds = text[.rounds] {
            kind = .rounds
            (topics, solve) = ([.rounds], { _ in try RoundsSolver(text, rounds: rounds).section })
        } else {
            let run = try TypedRun(text)
            kind = .messages(run)
            (topics, solve) = (try run.topics(), run.solve)
        }
        let explored: [Topic] = try Self.exploredTopics(of: text, among: topics)
        let shown: [Topic] =
            try text[.show].map { setting in
                try setting.words.map { try Topic(named: $0, line: setting.line) }
            } ?? (explored.isEmpty ? topics.filter { !kind.isOnRequest($0) } : explored)
        sections = []
        for topic in select(topics, shown) where !sections.contains(where: { $0.topic == topic }) {
            guard topics.contains(topic) else {
                let line: Int? = shown.contains(topic) ? text[.show]?.line : nil
                let needsGroup: Bool =
                    topics.contains(.order) && [.fifo, .causal, .sequencer].contains(topic)
                let reason: String =
                    needsGroup
                    ? ", because its protocol needs \(topic == .sequencer ? "multicasts to all processes" : "messages"), without views"
                    : text.statements.contains { $0.alsoSends != nil } && topic != .cuts
                        ? ", in which an event both receives and sends" : ""
                throw RunError(
                    line,
                    "the topic \(topic) does not apply to this run\(reason); its topics are \(topics.map(\.rawValue).listed)"
                )
            }
            var section: Section = try solve(topic)
            // A rule without a run asks only for its counterexample, so that is the run to draw and explain.
            if isBareRule, let answer = section.answers.last, let run = answer.outcomes.first?.run {
                section = try Solution(run, topics: [topic]).sections[0]
                section.sketch.isTyped = false
                section.answers = [answer] + section.answers.filter { $0.question != answer.question }
            } else {
                section.assumptions =
                    ([section.assumptions] + text.assumptions
                    + [text.rule(of: topic)?.assumption].compactMap { $0 }).joined(separator: " ")
            }
            if isBareRule, let start = text.rule?.start(for: original), !start.isEmpty {
                section.assumptions +=
                    " The text has no events, so the run starts from \"\(start.replacing("\n", with: " / "))\"."
            }
            if let note = original.unusedNote(using: kind.used(by: topic, in: text)) {
                section.assumptions += " " + note
            }
            section.sketch.title = text[.title]?.words.joined(separator: " ")
            sections.append(section)
        }
    }

    /// The topics that answer the `explore` and `without` lines. Throws if the run has no such topic.
    private static func exploredTopics(of text: RunText, among topics: [Topic]) throws -> [Topic] {
        if let rule = text.rule {
            guard topics.contains(rule.topic) else {
                throw RunError(
                    text[.without]?.line,
                    "\(rule.rawValue) is a rule of the topic \(rule.topic), which does not apply to this run")
            }
            if let setting = text[.explore] {
                throw RunError(
                    setting.line, "\"without\" searches for a counterexample, so leave out \"explore\"")
            }
            return [rule.topic]
        }
        let known: [String: [Topic]] = [
            "values": [.paxos], "snapshots": [.snapshot], "orders": [.order, .isis],
            "linearizations": [.cuts], "arrivals": [.paxos], "crashes": [.rounds],
        ]
        return try (text[.explore]?.words ?? []).map { word in
            guard let topic = known[word.lowercased()]?.first(where: topics.contains) else {
                throw RunError(
                    text[.explore]?.line,
                    "explore the values or arrivals of a Paxos run, the orders of multicasts, the snapshots of a run that starts one, the crashes of a run with rounds, or linearizations"
                )
            }
            return topic
        }
    }

    package var text: String { text(showsAllRuns: false) }

    /// A section with many outcomes has their runs only with `showsAllRuns`.
    package func text(showsAllRuns: Bool) -> String {
        sections.map { section -> String in
            let showsRuns: Bool =
                showsAllRuns || section.answers.flatMap(\.outcomes).count { $0.run != nil } <= 6
            let answers: [String] =
                section.answers.flatMap { answer -> [String] in
                    ["\(answer.question): \(answer.value)", HelpText.wrapped(answer.reason, indent: 4)]
                        + answer.outcomes.flatMap { outcome -> [String] in
                            ["    - \(outcome.title)"]
                                + (showsRuns ? outcome.run ?? "" : "").split(separator: "\n").map {
                                    "        \($0)"
                                }
                        }
                } + (showsRuns ? [] : ["", "Add --runs to see a run for each outcome."])
            return (["== \(section.topic.title) ==", HelpText.wrapped(section.assumptions), ""] + answers)
                .joined(separator: "\n") + "\n"
        }.joined(separator: "\n")
    }

    package var json: String {
        let sections: [String] = sections.map { section in
            let answers: [String] = section.answers.map {
                JSONText.object([
                    ("question", JSONText.string($0.question)), ("answer", JSONText.string($0.value)),
                    ("reason", JSONText.string($0.reason)),
                    (
                        "outcomes",
                        JSONText.array(
                            $0.outcomes.map {
                                JSONText.object([
                                    ("outcome", JSONText.string($0.title)), ("run", JSONText.string($0.run)),
                                ])
                            })
                    ),
                ])
            }
            return JSONText.object([
                ("topic", JSONText.string(section.topic.rawValue)),
                ("assumptions", JSONText.string(section.assumptions)),
                ("answers", JSONText.array(answers)),
            ])
        }
        return JSONText.object([("sections", JSONText.array(sections))])
    }
}

extension [String] {
    var listed: String { isEmpty ? "none" : joined(separator: ", ") }

    /// The first `count` names of a numbered series that are not in this list.
    func unused(_ count: Int, _ name: (Int) -> String) -> [String] {
        Array(
            (0..<self.count + count).map { name($0 + 1) }.filter { !contains(where: $0.isSame) }.prefix(count)
        )
    }
}

extension [Int] {
    var vector: String { "[" + map(String.init).joined(separator: ",") + "]" }
}
