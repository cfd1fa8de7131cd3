/// Searches for a delivery that breaks causal order when a rule of causal multicast is switched off.
struct CausalViolations: Continuations {
    let start: MulticastGroup
    private let run: TypedRun
    private let alive: [Int]
    private let newNames: [String]

    init(_ run: TypedRun) {
        self.run = run
        start = MulticastGroup(after: run, isCausal: true)
        alive = run.processes.indices.filter { !run.crashes($0) }
        newNames = run.messages.map(\.name).unused(2) { "m\($0)" }
    }

    func successors(of state: MulticastGroup) -> [MulticastGroup] {
        alive.flatMap { process -> [MulticastGroup] in
            let arrivals: [MulticastGroup] = state.missing(at: process).map {
                state.receiving($0, at: process)
            }
            guard let name = newNames.dropFirst(state.messages.count - start.messages.count).first else {
                return arrivals
            }
            var next: MulticastGroup = state
            next.send(name, from: process)
            return arrivals + [next]
        }
    }

    func key(of state: MulticastGroup) -> [Int] {
        state.messages.map(\.sender) + (state.delivered + state.held).flatMap { [-1] + $0 }
    }

    func outcome(of state: MulticastGroup) -> String? {
        state.violation.map {
            "\(run.processes[$0.process]) delivers \(state.messages[$0.message].name) before \(state.messages[$0.cause].name), which causally precedes it"
        }
    }

    var answer: Solution.Answer {
        OutcomeSearch(self, limit: run.text.searchLimit, stopsAtFirst: true).counterexample(
            scope:
                "The search continues the run with any arrivals, also of dropped copies, and up to 2 new multicasts."
        ) {
            run.written(rows: $0.rows(after: run), showing: .causal)
        }
    }
}
