import Consensus

/// Consensus in synchronous rounds, from `FloodSet`.
struct RoundsSolver {
    private let names: [String]
    private let rounds: Int
    private var cores: [FloodSet] = []
    private var crashes: [Int: (round: Int, reached: [Int])] = [:]
    private var sketch: Sketch
    private var chain: CrashChain?
    private var answers: [Solution.Answer] = []

    init(_ text: RunText, rounds setting: Setting) throws {
        try text.allow([.rounds, .explore], in: "a run with rounds")
        guard setting.words.count == 1, let rounds = Int(setting.words[0]),
            (1...RunLimits.processes).contains(rounds)
        else {
            throw RunError(setting.line, "rounds must be a number from 1 to \(RunLimits.processes)")
        }
        (names, self.rounds, sketch) = (text.processes, rounds, Sketch(processes: text.processes))
        var inputs: [Int: Int] = [:]
        for var statement in text.statements {
            let process: Int = try text.process(statement.process, line: statement.line)
            if statement.verb == .input, inputs[process] == nil {
                inputs[process] = try statement.number()
                continue
            }
            guard statement.verb == .crash, crashes[process] == nil else {
                throw statement.error(
                    "in a run with rounds, a process has one \"input\" and at most one \"crash\"")
            }
            let hasSent: Bool = statement.to != nil || statement.words.contains(where: "after".isSame)
            statement.words.removeAll {
                ["in", "round", "after", "sending", "only"].contains($0.lowercased())
            }
            try statement.require(words: 1...1, to: true, like: "crash in round 1 after sending to P2")
            guard let round = Int(statement.words[0]), (1...rounds).contains(round) else {
                throw statement.error("the round must be a number from 1 to \(rounds)")
            }
            crashes[process] = (
                round, !hasSent ? [] : try text.receivers(of: statement) ?? Array(names.indices)
            )
        }
        for (process, name) in names.enumerated() {
            guard let input = inputs[process] else {
                throw RunError(setting.line, "\(name) has no input; add a line like \"\(name): input 1\"")
            }
            cores.append(FloodSet(input: input, rounds: rounds))
            sketch.add(.init(process: process, sentence: "\(name) starts", given: ["input \(input)"]))
        }
        if text.explores("crashes") {
            chain = CrashChain(names: names, inputs: names.indices.compactMap { inputs[$0] }, rounds: rounds)
        }
        var latest = [Int](names.indices)
        for round in 1...rounds { play(round, latest: &latest) }
    }

    private static func text(_ values: [Int]) -> String {
        "{" + values.map(String.init).joined(separator: ",") + "}"
    }
    private func survives(_ process: Int, _ round: Int) -> Bool { crashes[process]?.round ?? .max > round }

    /// - Parameter latest: for each process, the step from which it sends.
    private mutating func play(_ round: Int, latest: inout [Int]) {
        let (sent, starts): ([[Int]], [Int]) = (cores.map(\.known), latest)
        for process in names.indices where crashes[process]?.round == round {
            sketch.add(
                .init(process: process, sentence: "\(names[process]) crashes", given: ["crash"], kind: .crash)
            )
        }
        for process in names.indices where survives(process, round) {
            let senders: [Int] = names.indices.filter {
                $0 != process
                    && (survives($0, round)
                        || crashes[$0]?.round == round && crashes[$0]?.reached.contains(process) == true)
            }
            cores[process].endRound(received: senders.flatMap { sent[$0] })
            let (known, decision): (String, Int?) = (Self.text(cores[process].known), cores[process].decision)
            latest[process] = sketch.add(
                .init(
                    process: process, sentence: "\(names[process]) ends round \(round)",
                    given: ["round \(round)"],
                    answers: [known + (decision.map { " → \($0)" } ?? "")],
                    kind: decision == nil ? .step : .milestone))
            sketch.arrows += senders.map {
                .init(start: starts[$0], receiver: process, end: latest[process], given: "")
            }
            let heard: String = senders.map { "\(Self.text(sent[$0])) from \(names[$0])" }.listed
            answers.append(
                .init(
                    "\(names[process]) knows after round \(round)", known,
                    "It had \(Self.text(sent[process])) and receives \(heard).", form: "values", isSet: true))
        }
    }

    var section: Solution.Section {
        var answers: [Solution.Answer] = answers
        for (name, core) in zip(names, cores) {
            guard let decision = core.decision else { continue }
            answers.append(
                .init(
                    "\(name) decides", "\(decision)", "It is the smallest of \(Self.text(core.known)).",
                    form: "number"))
        }
        let calm: Int? = (1...rounds).first { round in !crashes.values.contains { $0.round == round } }
        let reason: String =
            calm.map { "No process crashes in round \($0), so all know the same values after it." }
            ?? "Every round has a crash, so agreement is not guaranteed. That takes f + 1 = \(crashes.count + 1) rounds."
        answers.append(
            .init(
                "Agreement", Set(cores.compactMap(\.decision)).count <= 1 ? "yes" : "no", reason,
                form: "yes or no"))
        if let chain { answers.append(chain.answer) }
        let lastMessages: [String] = crashes.sorted { $0.key < $1.key }.map { process, crash in
            " In round \(crash.round), \(names[process]) reaches \(crash.reached.filter { $0 != process }.map { names[$0] }.listed) and crashes."
        }
        return Solution.Section(
            topic: .rounds,
            assumptions:
                """
                In each round, every process sends all values that it knows to all others. After round \
                \(rounds), it decides the smallest. The diagram marks the end of each round.\(lastMessages.joined())
                """,
            answers: answers, sketch: sketch)
    }
}
