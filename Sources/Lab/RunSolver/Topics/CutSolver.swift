import Automata
import LogicalTime

/// Checks cuts and linearizations, and lists consistent cuts. A cut is the number of events that it includes of each process.
struct CutSolver {
    private let run: TypedRun
    private let clocks: ClockSolver
    private var computation = Computation()

    init(_ run: TypedRun) throws {
        self.run = run
        clocks = try ClockSolver(run)
        for index in clocks.histories.joined() {
            computation.append(clocks.stamps[index], at: ProcessID(index: run.events[index].process))
        }
    }

    func section() throws -> Solution.Section {
        var sketch = Sketch(run, namesAll: true)
        var answers: [Solution.Answer] = []
        let lattice: CutLattice? = run.text[.predicate] == nil ? nil : CutLattice(clocks)
        for setting in run.text.settings {
            switch setting.key {
            case .cut:
                let counts: [Int] = try cut(in: setting)
                let name: String = setting.name.isEmpty ? "\(sketch.cuts.count + 1)" : setting.name
                sketch.cuts.append((name, counts, false))
                answers += check(counts, named: name)
                if hasStates {
                    answers.append(
                        .init(
                            "States in cut \(name)", frontier(counts),
                            "They are those of \(run.processes.listed)."))
                }
            case .cuts: answers.append(try listCuts(setting))
            case .linearization: answers.append(checkLinearization(try run.events(in: setting)))
            case .checkpoints: answers.append(recoveryLine(try run.events(in: setting)))
            case .predicate:
                let predicate = try GlobalPredicate(setting, in: run)
                answers +=
                    lattice?.answers(for: predicate, frontier: frontier) ?? [
                        .init(
                            "Possibly \(predicate.text)", "unknown (incomplete)",
                            RunLimits.coverage(isComplete: false))
                    ]
            default: break
            }
        }
        if run.text.explores("linearizations") { answers.append(linearizations) }
        return Solution.Section(
            topic: .cuts,
            assumptions:
                "A cut includes the named events and all earlier events of their processes, and nothing of other processes. Numbers in its place count events.",
            answers: answers, sketch: sketch)
    }

    /// A cut is written as its last events, or as a number of events for each process.
    private func cut(in setting: Setting) throws -> [Int] {
        let numbers: [Int] = setting.words.compactMap { Int($0) }
        if numbers.count == setting.words.count, numbers.count == run.processes.count,
            !run.events.contains(where: { Int($0.name) != nil })
        {
            for (process, count) in numbers.enumerated()
            where !(0...clocks.histories[process].count).contains(count) {
                throw RunError(
                    setting.line,
                    "a cut cannot include \(count) events of \(run.processes[process]), which has \(clocks.histories[process].count)"
                )
            }
            return numbers
        }
        var counts: [Int] = run.processes.map { _ in 0 }
        for index in try run.events(in: setting) {
            let process: Int = run.events[index].process
            counts[process] = max(counts[process], clocks.vectors[index][process])
        }
        return counts
    }

    private var hasStates: Bool {
        !run.initialStates.isEmpty || run.initial[.balance] != nil || run.events.contains { $0.state != nil }
    }

    /// A cut also includes the uncounted events that directly follow it, and the states that they set.
    private func state(of process: Int, after count: Int) -> String {
        let end: Int = clocks.histories[process].dropFirst(count).first ?? .max
        return run.state(of: process, after: run.events(of: process).filter { $0 < end })
    }

    /// Rolls processes back to earlier checkpoints until none depends on an event that is undone.
    private func recoveryLine(_ checkpoints: [Int]) -> Solution.Answer {
        var (counts, previous): ([Int], [Int]) = (clocks.histories.map(\.count), [])
        while counts != previous {
            previous = counts
            counts = clocks.histories.map { history in
                let place: Int? = history.lastIndex {
                    checkpoints.contains($0) && zip(clocks.vectors[$0], previous).allSatisfy(<=)
                }
                return (place ?? -1) + 1
            }
        }
        return .init(
            "Recovery line", frontier(counts),
            "It is the latest consistent cut of checkpoints. A process that it omits returns to its initial state. To let a process keep running, list its last event too."
        )
    }

    private func frontier(_ counts: [Int]) -> String {
        let last: [Int] = counts.indices.filter { counts[$0] > 0 }.map {
            clocks.histories[$0][counts[$0] - 1]
        }
        let states: [String] =
            hasStates
            ? counts.indices.map { state(of: $0, after: counts[$0]) }
            : []
        return (last.isEmpty ? "{}" : "{\(clocks.names(last))}")
            + (hasStates ? " (\(states.joined(separator: "; ")))" : "")
    }

    /// The consistent cuts next to an inconsistent one.
    private func repairs(of counts: [Int], named name: String) -> [Solution.Answer] {
        let included: [[[Int]]] = zip(clocks.histories, counts).map {
            $0.prefix($1).map { clocks.vectors[$0] }
        }
        let above: [Int] = included.joined().reduce(counts) { zip($0, $1).map(max) }
        let below: [Int] = included.map { $0.count { zip($0, counts).allSatisfy(<=) } }
        return [
            .init(
                "Largest consistent cut within \(name)", frontier(below),
                "It leaves out every event that depends on one outside the cut. Only the last event of each process is listed."
            ),
            .init(
                "Smallest consistent cut containing \(name)", frontier(above),
                "The cut has \(counts.vector) events, and the maximum of their vectors is \(above.vector). Only the last event of each process is listed."
            ),
        ]
    }

    private var linearizations: Solution.Answer {
        let all = [Int](clocks.histories.joined())
        let orders = LinearExtensions(
            names: all.map { run.events[$0].name },
            predecessors: all.map { event in all.indices.filter { clocks.happensBefore(all[$0], event) } })
        let search = OutcomeSearch(orders, limit: run.text.searchLimit)
        if !search.isComplete, let count = CutLattice(clocks)?.pathCount {
            return .init(
                "Linearizations", "\(count)",
                "This counts the paths through the lattice of consistent cuts. Listing them exceeds the limit of steps."
            )
        }
        return search.answer(
            "Linearizations", "Every event follows all events that happen before it."
        ) { _ in nil }
    }

    private func check(_ counts: [Int], named name: String) -> [Solution.Answer] {
        func includes(_ index: Int) -> Bool {
            clocks.vectors[index][run.events[index].process] <= counts[run.events[index].process]
        }
        let question: String = "Cut \(name) is consistent"
        guard Cut(Array(zip(run.ids, counts.map { UInt64($0) }))).isConsistent(in: computation) else {
            let reasons: [String] = clocks.histories.joined().filter(includes).flatMap { index in
                run.events[index].causes.filter { !includes($0) }.map {
                    """
                    The cut includes \(run.events[index].name) (\(run.sentence(index))), but not \
                    \(run.events[$0].name) (\(run.sentence($0))).
                    """
                }
            }
            return [.init(question, "no", reasons.prefix(1).joined(), form: "yes or no")]
                + repairs(of: counts, named: name)
        }
        var inTransit: [String] = []
        for (number, message) in run.messages.enumerated() where includes(message.event) {
            for receiver in message.receivers
            where run.arrival(of: number, at: receiver).map(includes) != true {
                inTransit.append(
                    message.name + (message.receivers.count > 1 ? " to \(run.processes[receiver])" : ""))
            }
        }
        return [
            .init(
                question, "yes", "Every message that is received inside the cut is also sent inside it.",
                form: "yes or no"),
            .init(
                "In transit across cut \(name)", inTransit.listed,
                "A message is in transit if it is sent inside the cut and not received inside it. Without any, the cut is strongly consistent."
            ),
        ]
    }

    private func listCuts(_ setting: Setting) throws -> Solution.Answer {
        let isAll: Bool = setting.name.isEmpty && setting.words.map { $0.lowercased() } == ["all"]
        guard isAll || setting.name.isSame(as: "containing") else {
            throw RunError(setting.line, "write \"cuts: all\" or \"cuts containing: a, b\"")
        }
        let required: [Int] = isAll ? [] : try run.events(in: setting)
        var found: [String] = []
        // Every consistent choice for the first processes can be completed, so the search has no dead ends.
        func extend(_ least: [Int], from process: Int) {
            guard process < least.count else {
                return found.append(frontier(least))
            }
            for count in least[process]...clocks.histories[process].count
            where found.count <= RunLimits.listedCuts {
                let next: [Int] =
                    count == 0
                    ? least : zip(least, clocks.vectors[clocks.histories[process][count - 1]]).map(max)
                guard next[..<process] == least[..<process] else { break }
                extend(next, from: process + 1)
            }
        }
        extend(
            required.reduce(run.processes.map { _ in 0 }) { zip($0, clocks.vectors[$1]).map(max) }, from: 0)
        let isComplete: Bool = found.count <= RunLimits.listedCuts
        return Solution.Answer(
            "Consistent cuts" + (isAll ? "" : " containing \(clocks.names(required))"),
            isComplete ? "\(found.count)" : "more than \(RunLimits.listedCuts)",
            """
            \(isComplete ? "Their" : "The first") frontiers are \
            \(Array(found.prefix(RunLimits.listedCuts)).listed).
            """,
            form: "number")
    }

    private func checkLinearization(_ order: [Int]) -> Solution.Answer {
        let question: String = "⟨\(clocks.names(order))⟩ is a linearization"
        let all = [Int](clocks.histories.joined())
        if let odd = all.first(where: { event in order.count { $0 == event } != 1 }) {
            return .init(question, "no", "It must list \(run.events[odd].name) exactly once.")
        }
        for (place, event) in order.enumerated() {
            guard let cause = order[place...].last(where: { clocks.happensBefore($0, event) }) else {
                continue
            }
            return .init(
                question, "no",
                "\(run.events[cause].name) happens before \(run.events[event].name), but is listed after it.")
        }
        return .init(question, "yes", "Every event follows all events that happen before it.")
    }
}
