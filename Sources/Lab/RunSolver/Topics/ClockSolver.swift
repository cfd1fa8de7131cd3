import Automata
import LogicalTime

/// Lamport and vector timestamps, from `LamportClock` and `VectorClock`.
struct ClockSolver {
    let run: TypedRun
    /// For each process, the events that clocks count.
    let histories: [[Int]]
    /// By event.
    private(set) var stamps: [VectorTimestamp]
    private(set) var vectors: [[Int]] = []
    private var times: [LamportTimestamp]
    /// The vectors under the run's initial values and conventions. `vectors` counts every event from zero.
    private var shown: [[Int]] = []
    private let ticks: ClockTicks

    init(_ run: TypedRun) throws {
        ticks = try ClockTicks(run.text)
        self.run = run
        let ids: [ProcessID] = run.ids
        histories = ids.indices.map { run.events(of: $0).filter { run.events[$0].isCounted } }
        stamps = run.events.map { _ in VectorTimestamp() }
        times = run.events.map { LamportTimestamp(counter: 0, process: ids[$0.process]) }
        var (scalar, vector): ([LamportClock], [VectorClock]) = (
            ids.map(LamportClock.init), ids.map(VectorClock.init)
        )
        for (process, start) in run.initial[.clock] ?? [:] where start > 0 {
            _ = scalar[process].receive(LamportTimestamp(counter: UInt64(start - 1), process: ids[process]))
        }
        for index in run.schedule where run.events[index].isCounted {
            let process: Int = run.events[index].process
            if let send = run.events[index].causes.first {
                (times[index], stamps[index]) = (
                    scalar[process].receive(times[send]), vector[process].receive(stamps[send])
                )
            } else {
                (times[index], stamps[index]) = (scalar[process].tick(), vector[process].tick())
            }
        }
        vectors = stamps.map { stamp in ids.map { Int(stamp[$0]) } }
        shown = vectors
        if !isStandard { applyConventions() }
    }

    var isStandard: Bool {
        run.initialVectors.isEmpty && run.initial[.increment] == nil && run.text[.ticks] == nil
    }

    private func increment(_ event: Int) -> Int {
        ticks.count(run.events[event].statement.verb)
            * (run.initial[.increment]?[run.events[event].process] ?? 1)
    }

    private var convention: String {
        ticks.assumption
            + (run.initial[.increment] ?? [:]).sorted { $0.key < $1.key }.map {
                " \(run.processes[$0]) adds \($1) instead."
            }.joined()
    }

    /// The production clocks add 1 for every event, so other conventions are computed here.
    private mutating func applyConventions() {
        var scalars: [UInt64] = histories.indices.map { UInt64(run.initial[.clock]?[$0] ?? 0) }
        var latest: [[Int]] = histories.indices.map(run.initialVector)
        for index in run.schedule where run.events[index].isCounted {
            let process: Int = run.events[index].process
            for send in run.events[index].causes {
                scalars[process] = max(scalars[process], times[send].counter)
                latest[process] = zip(latest[process], shown[send]).map(max)
            }
            scalars[process] += UInt64(increment(index))
            latest[process][process] += increment(index)
            (times[index], shown[index]) = (
                LamportTimestamp(counter: scalars[process], process: ProcessID(index: process)),
                latest[process]
            )
        }
    }

    /// Answers the `compare` lines: how their events are related, and what precedes and follows each.
    private func comparisons(reason: (Int, Int) -> String) throws -> [Solution.Answer] {
        var answers: [Solution.Answer] = []
        for setting in run.text.settings where setting.key == .compare {
            let events: [Int] = try run.events(in: setting)
            guard events.count <= 2 else {
                throw RunError(setting.line, "name one event or two, like \"compare: a, b\"")
            }
            guard let (a, b) = zip(events, events.dropFirst()).first(where: !=) else {
                answers += [
                    .init(
                        "Before \(names([events[0]]))",
                        names(histories.joined().filter { happensBefore($0, events[0]) }),
                        "A chain of events and messages leads from each to it."),
                    .init(
                        "After \(names([events[0]]))",
                        names(histories.joined().filter { happensBefore(events[0], $0) }),
                        "A chain of events and messages leads from it to each."),
                    .init(
                        "Latest events before \(names([events[0]]))",
                        names(histories.compactMap { $0.last { happensBefore($0, events[0]) } }),
                        "Each is the last event of its process that happens before it."),
                    .init(
                        "Earliest events after \(names([events[0]]))",
                        names(histories.compactMap { $0.first { happensBefore(events[0], $0) } }),
                        "Each is the first event of its process that it can affect."),
                ]
                continue
            }
            let chain: [Int] = happensBefore(a, b) ? [a, b] : happensBefore(b, a) ? [b, a] : []
            answers.append(
                .init(
                    "\(names([a])) and \(names([b]))",
                    chain.isEmpty ? "concurrent" : chain.map { names([$0]) }.joined(separator: " → "),
                    reason(a, b)))
        }
        return answers
    }

    func happensBefore(_ first: Int, _ second: Int) -> Bool {
        let process: Int = run.events[first].process
        return first != second && vectors[first][process] <= vectors[second][process]
    }

    func names(_ events: [Int]) -> String { events.map { run.events[$0].name }.listed }

    func lamportSection() throws -> Solution.Section {
        var sketch = Sketch(run, namesAll: true)
        var answers: [Solution.Answer] = []
        for (process, history) in histories.enumerated() {
            var before = UInt64(run.initial[.clock]?[process] ?? 0)
            for index in history {
                let start: String =
                    run.events[index].causes.first.map { "max(own \(before), message \(times[$0].counter))" }
                    ?? "\(before)"
                before = times[index].counter
                answers.append(
                    .init(
                        "L(\(run.events[index].name))", "\(before)",
                        "\(run.sentence(index)): \(start) + \(increment(index)).",
                        form: "number"))
                sketch.steps[index].answers = ["\(before)"]
            }
        }
        let sorted: [Int] = histories.joined().sorted { times[$0] < times[$1] }
        answers.append(
            .init(
                "Total order of events", names(sorted), "Events are sorted by timestamp, and ties by process."
            ))
        if run.multicasts.count > 1 {
            let order: [Int] = run.multicasts.sorted {
                times[run.messages[$0].event] < times[run.messages[$1].event]
            }
            answers.append(
                .init(
                    "Multicasts by timestamp", run.names(order),
                    "Total order by Lamport timestamps delivers them like this, if no acknowledgment outside the run advances a clock."
                ))
        }
        answers += try comparisons {
            "This follows from the run. Their timestamps, \(times[$0].counter) and \(times[$1].counter), cannot prove happens-before."
        }
        let start: String = run.initial[.clock] == nil ? "0" : "their given values, or else at 0"
        return Solution.Section(
            topic: .lamport,
            assumptions: "Clocks start at \(start). \(convention)",
            answers: answers, sketch: sketch)
    }

    func vectorSection() throws -> Solution.Section {
        var sketch = Sketch(run, namesAll: true)
        var answers: [Solution.Answer] = []
        for (process, history) in histories.enumerated() {
            var before: String = run.initialVector(of: process).vector
            for index in history {
                let start: String =
                    run.events[index].causes.first.map { "max(own \(before), message \(shown[$0].vector))" }
                    ?? before
                before = shown[index].vector
                let reason: String =
                    "\(run.sentence(index)): \(start), plus \(increment(index)) for \(run.processes[process])."
                answers.append(.init("V(\(run.events[index].name))", before, reason, form: "vector"))
                sketch.steps[index].answers = [before]
            }
        }
        let all = [Int](histories.joined())
        var concurrent: Int = 0
        for index in all {
            let others: [Int] = all.filter {
                $0 != index && !happensBefore($0, index) && !happensBefore(index, $0)
            }
            concurrent += others.count
            let own: String = shown[index].vector
            let reason: String =
                !isStandard
                ? "No chain of events and messages connects them with it."
                : others.first.map {
                    """
                    Their vectors are neither ≤ nor ≥ \(own). For example, \(run.events[$0].name) has \
                    \(shown[$0].vector).
                    """
                } ?? "Every other vector is ≤ or ≥ \(own)."
            let history: [Int] = histories[run.events[index].process]
            answers.append(
                .init(
                    "Concurrent with \(run.events[index].name)", names(others), reason,
                    form: index == history[history.count / 2] ? "events, or none" : nil, isSet: true))
        }
        answers.append(
            .init(
                "Concurrent pairs", "\(concurrent / 2)",
                "The run has \(all.count * (all.count - 1) / 2) pair\(all.count == 2 ? "" : "s") of events."))
        answers += try comparisons { "Their vectors are \(shown[$0].vector) and \(shown[$1].vector)." }
        answers += try ClockVariants(clocks: self).answers()
        return Solution.Section(
            topic: .vector,
            assumptions:
                """
                Vectors have the entries [\(run.processes.listed)] and start at \(run.initialVectorsText). \
                \(convention)
                """,
            answers: answers, sketch: sketch)
    }
}
