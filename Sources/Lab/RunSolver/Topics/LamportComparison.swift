/// Says what follows from the timestamps of the lines `lamport a: 4`.
struct LamportComparison {
    private typealias Event = (name: String, time: Int, process: String?)

    private let events: [Event]
    private let pairs: [(Int, Int)]
    private let processes: [String]

    init(_ text: RunText) throws {
        try text.allow([.lamport, .compare], in: "a list of Lamport timestamps")
        if let statement = text.statements.first {
            throw statement.error("give either events or lines like \"lamport a: 4\", but not both")
        }
        var seen: Set<String> = []
        events = try text.settings.filter { $0.key == .lamport }.map { setting in
            guard setting.words.count == 1, let time = setting.words[0].amount else {
                throw RunError(
                    setting.line,
                    "write one whole number from 0 to \(RunLimits.number), like \"lamport a: 4\"")
            }
            let words: [String] = setting.name.split(separator: " ").map(String.init)
            guard words.count == 3, words[1].isSame(as: "at") else { return (setting.name, time, nil) }
            if text[.processes] != nil { _ = try text.process(words[2], line: setting.line) }
            guard seen.insert("\(time) \(words[2].lowercased())").inserted else {
                throw RunError(
                    setting.line, "these timestamps are impossible: two events of \(words[2]) have \(time)")
            }
            return (words[0], time, words[2].lowercased())
        }
        pairs = try text.comparedPairs(of: events.map(\.name))
        processes =
            text[.processes]?.words.map { $0.lowercased() }
            ?? Set(events.compactMap(\.process)).sorted { $0.sortKey < $1.sortKey }
        guard events.count > 1 else {
            throw RunError(text[.lamport]?.line, "add a second timestamp to compare this one with")
        }
    }

    /// Whether a run can consist of exactly these events. Every event must have a process.
    private var completeness: Solution.Answer {
        let question: String = "These can be all events of a run"
        let rule: String = "Assume that clocks start at 0 and each event adds 1."
        var arrows: [String] = []
        // A clock skips a value only in a receive, whose message then carries the value just below.
        func mustReceive(_ event: Event) -> Bool {
            event.time != 1 && !events.contains { $0.process == event.process && $0.time == event.time - 1 }
        }
        for event in events.sorted(by: { $0.time < $1.time }) where mustReceive(event) {
            guard event.time > 0 else {
                return .init(question, "no", "\(rule) Then \(event.name) cannot have 0.")
            }
            guard let send = events.first(where: { $0.time == event.time - 1 && !mustReceive($0) }) else {
                return .init(
                    question, "no",
                    "\(rule) Then \(event.name) must receive a message with timestamp \(event.time - 1), but "
                        + (events.contains { $0.time == event.time - 1 }
                            ? "every event with that timestamp must itself be a receive."
                            : "no event has that timestamp."))
            }
            arrows.append("\(send.name) -> \(event.name)")
        }
        return .init(
            question, "yes",
            "\(rule) A send may have several receivers. Messages of one such run: \(arrows.listed).")
    }

    var section: Solution.Section {
        var answers: [Solution.Answer] = []
        for (a, b) in pairs.map({ (events[$0], events[$1]) }) {
            let (low, high): (String, String) = a.time < b.time ? (a.name, b.name) : (b.name, a.name)
            let (value, reason): (String, String) =
                a.time == b.time
                ? ("concurrent", "If one happened before the other, it would have a lower timestamp.")
                : a.process != nil && a.process == b.process
                    ? ("\(low) → \(high)", "They belong to one process, whose clock only rises.")
                    : (
                        "\(low) → \(high) or concurrent",
                        "The timestamps rule out \(high) → \(low), but a lower timestamp does not imply happens-before."
                    )
            answers.append(.init("\(a.name) and \(b.name)", value, reason))
        }
        let ranks: [Int] = events.compactMap { $0.process.flatMap(processes.firstIndex) }
        if ranks.count == events.count {
            let order: [Int] = events.indices.sorted {
                (events[$0].time, ranks[$0]) < (events[$1].time, ranks[$1])
            }
            answers.append(
                .init(
                    "Total order of events", order.map { events[$0].name }.listed,
                    "Events are sorted by timestamp, and ties by process."))
            answers.append(completeness)
        }
        return Solution.Section(
            topic: .lamport,
            assumptions:
                "The timestamps belong to different events of one run, and every event advances its clock. Each pair is compared without regard to other events.",
            answers: answers, sketch: Sketch(processes: []))
    }
}
