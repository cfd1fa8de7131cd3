/// Safety and liveness, on a run of processes that share a lock. The lines after `forever:` repeat without end.
struct LockRunSolver {
    private typealias Step = (process: Int, verb: Statement.Verb)

    static let verbs: [Statement.Verb] = [.request, .enter, .exit]
    private static let deadline: Int = 4

    private let names: [String]
    private let cycle: [Step]
    /// The run with enough turns of its cycle to show every violation of safety.
    private let steps: [Step]
    private var sketch: Sketch

    init(_ text: RunText) throws {
        try text.allow([.forever], in: "a run with a lock")
        (names, sketch) = (text.processes, Sketch(processes: text.processes))
        var (typed, counts): ([Step], [Int]) = ([], text.processes.map { _ in 0 })
        let stem: Int = text.statements.count { $0.line < text[.forever]?.line ?? .max }
        var now: Double = 0
        for statement in text.statements {
            if let time = statement.time {
                guard time >= now, text[.forever] == nil else {
                    throw statement.error(
                        "times must rise from top to bottom, and a run with \"forever:\" can have none")
                }
                now = time
            }
            let process: Int = try text.process(statement.process, line: statement.line)
            guard statement.verb == Self.verbs[counts[process] % 3] else {
                throw statement.error(
                    "the next step of \(statement.process) must be \(Self.verbs[counts[process] % 3]); a process repeats request, enter and exit"
                )
            }
            try statement.require(words: 0...0, like: statement.verb.rawValue)
            counts[process] += 1
            typed.append((process, statement.verb))
            sketch.add(
                .init(
                    process: process, sentence: "\(names[process]) \(statement.verb)s",
                    given: ["\(typed.count)\(typed.count > stem ? " ↻" : "")", statement.verb.rawValue]))
        }
        sketch.isSequential = true
        cycle = Array(typed[stem...])
        steps = typed + cycle + cycle
        if let setting = text[.forever],
            cycle.isEmpty
                || names.indices.contains(where: { process in cycle.count { $0.process == process } % 3 != 0 }
                )
        {
            throw RunError(
                setting.line,
                "the lines after \"forever:\" must have steps that return each process to its state before them"
            )
        }
    }

    /// The latest step of each process that is in the given phase just before a step.
    private func pending(_ verb: Statement.Verb, before end: Int) -> [Int] {
        names.indices.compactMap { process in steps[..<end].lastIndex { $0.process == process } }.filter {
            steps[$0].verb == verb
        }
    }

    private func name(_ step: Int) -> String { names[steps[step].process] }

    private func safety(_ property: String, violation: (Int) -> String?) -> [Solution.Answer] {
        let found: String? = steps.indices.compactMap { step in
            violation(step).map { "In step \(step + 1), \($0)." }
        }.first
        return [
            .init(
                "“\(property)” is", "safety", "A finite run can violate it, and no later step repairs that.",
                form: "safety or liveness"),
            .init(
                "The run violates “\(property)”", found == nil ? "no" : "yes",
                found ?? "No step violates it.", form: "yes or no"),
        ]
    }

    private func liveness(_ property: String, violation: String?) -> [Solution.Answer] {
        [
            .init(
                "“\(property)” is", "liveness", "Every finite run can be extended so that it holds.",
                form: "safety or liveness"),
            .init(
                "The run violates “\(property)”", cycle.isEmpty || violation == nil ? "no" : "yes",
                cycle.isEmpty
                    ? "The run is finite, so it can still happen."
                    : violation ?? "It holds in the infinite run.", form: "yes or no"),
        ]
    }

    var section: Solution.Section {
        func stuck(after verb: Statement.Verb) -> String? {
            pending(verb, before: steps.count).first { step in
                !cycle.contains { $0.process == steps[step].process }
            }.map {
                "\(name($0)) \(verb)s in step \($0 + 1), and takes no step in the cycle."
            }
        }
        let properties: [[Solution.Answer]] = [
            safety("At most one process holds the lock") { step in
                steps[step].verb != .enter
                    ? nil
                    : pending(.enter, before: step).first.map {
                        "\(name(step)) enters while \(name($0)) holds the lock"
                    }
            },
            liveness("Every request is granted", violation: stuck(after: .request)),
            safety("Every request is granted within \(Self.deadline) steps") { step in
                pending(.request, before: step + 1).first { step - $0 >= Self.deadline }.map {
                    "\(name($0)) still waits for its request of step \($0 + 1)"
                }
            },
            safety("No request overtakes an earlier one") { step in
                guard steps[step].verb == .enter, let oldest = pending(.request, before: step).min(),
                    name(oldest) != name(step)
                else { return nil }
                return "\(name(step)) enters, although \(name(oldest)) asked first"
            },
            liveness("No process holds the lock forever", violation: stuck(after: .enter)),
        ]
        return Solution.Section(
            topic: .liveness,
            assumptions:
                "A process requests a lock, and holds it from enter to exit. Steps happen in the order of their numbers. "
                + (cycle.isEmpty
                    ? "The run is a finite prefix, and may continue." : "The steps marked ↻ repeat forever."),
            answers: properties.flatMap { $0 }, sketch: sketch)
    }
}
