/// Answers the `timestamps` line, which asks for variants of vector clocks.
struct ClockVariants {
    let clocks: ClockSolver
    private var run: TypedRun { clocks.run }

    func answers() throws -> [Solution.Answer] {
        guard let setting = run.text[.timestamps] else { return [] }
        guard clocks.isStandard else {
            throw RunError(
                setting.line,
                "these timestamps count every event from 0, so leave out initial vectors, \"increment\" and \"ticks\""
            )
        }
        return try Set(setting.words.map { $0.lowercased() }).sorted().flatMap { word -> [Solution.Answer] in
            switch word {
            case "matrix": clocks.histories.joined().map(matrix)
            case "differential": clocks.histories.flatMap(differences)
            case "direct": clocks.histories.flatMap(directDependencies)
            default:
                throw RunError(
                    setting.line, "list some of matrix, differential and direct, like \"timestamps: matrix\"")
            }
        }
    }

    private var zero: [Int] { run.processes.map { _ in 0 } }

    private func matrix(of event: Int) -> Solution.Answer {
        let rows: [[Int]] = zip(clocks.histories, clocks.vectors[event]).map { history, count in
            count == 0 ? zero : clocks.vectors[history[count - 1]]
        }
        let common: [Int] = rows.reduce(rows[0]) { zip($0, $1).map(min) }
        return .init(
            "M(\(run.events[event].name))", rows.map(\.vector).listed,
            "Row i is the latest vector of process i that is known here. All processes are known to have reached \(common.vector)."
        )
    }

    private func differences(in history: [Int]) -> [Solution.Answer] {
        var lastSent: [[Int]] = run.processes.map { _ in zero }
        var answers: [Solution.Answer] = []
        for event in history {
            guard case .send(let message) = run.events[event].action else { continue }
            let vector: [Int] = clocks.vectors[event]
            for receiver in run.messages[message].receivers where receiver != run.events[event].process {
                let changed: [Int] = vector.indices.filter { vector[$0] != lastSent[receiver][$0] }
                answers.append(
                    .init(
                        "Entries in \(run.messages[message].name) to \(run.processes[receiver])",
                        changed.map { "(\(run.processes[$0]), \(vector[$0]))" }.listed,
                        "Singhal–Kshemkalyani sends what has changed since \(lastSent[receiver].vector). That needs reliable FIFO channels."
                    ))
                lastSent[receiver] = vector
            }
        }
        return answers
    }

    private func directDependencies(in history: [Int]) -> [Solution.Answer] {
        var vector: [Int] = zero
        return history.map { event in
            for source in [event] + run.events[event].causes {
                let process: Int = run.events[source].process
                vector[process] = max(vector[process], clocks.vectors[source][process])
            }
            return .init(
                "D(\(run.events[event].name))", vector.vector,
                "With Fowler–Zwaenepoel, a message carries only its sender's own entry.")
        }
    }
}
