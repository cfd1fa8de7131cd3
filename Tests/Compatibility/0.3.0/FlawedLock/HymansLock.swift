import ModelChecking

/// A lock for two threads that was published, and is wrong (Hyman, CACM 9(1), 1966). Each thread runs
///
///     wants[me] = true
///     while turn != me {
///         while wants[other] {}
///         turn = me
///     }
///     // inside
///     wants[me] = false
///
/// and each read or write of a shared variable is one step.
struct HymansLock: Model {
    enum Line: Hashable { case outside, testsTurn, waits, takesTurn, inside }

    struct State: Hashable {
        var lines = [Line.outside, .outside]
        var wants = [false, false]
        var turn: Int
    }

    /// The thread that takes its next step.
    typealias Action = Int

    func initialStates() -> [State] { [State(turn: 0), State(turn: 1)] }

    func addActions(in state: State, to actions: inout [Int]) { actions += [0, 1] }

    func successor(of state: State, by me: Int) -> State? {
        var next = state
        switch state.lines[me] {
        case .outside: (next.wants[me], next.lines[me]) = (true, .testsTurn)
        case .testsTurn: next.lines[me] = state.turn == me ? .inside : .waits
        case .waits:
            if state.wants[1 - me] { return nil }
            next.lines[me] = .takesTurn
        case .takesTurn: (next.turn, next.lines[me]) = (me, .testsTurn)
        case .inside: (next.wants[me], next.lines[me]) = (false, .outside)
        }
        return next
    }

    func fingerprint(of state: State) -> Fingerprint { StructuralHash.fingerprint(of: state) }

    var properties: [Property<State>] {
        [
            .always("never both inside") { $0.lines != [.inside, .inside] },
            .sometimes("b gets in") { $0.lines[1] == .inside },
            .leadsTo("a gets in when it wants to", from: { $0.wants[0] }, to: { $0.lines[0] == .inside }),
        ]
    }

    var fairness: [Fairness<Int>] { [0, 1].map { thread in .weak(actors[thread]) { $0 == thread } } }
}

// What follows is for the reader alone. Without it the diagram has one line, and Swift's own words for
// actions and states.
extension HymansLock {
    var actors: [String] { ["a", "b"] }

    func actor(of me: Int) -> String? { actors[me] }

    func describe(_ me: Int, in state: State) -> String {
        let what =
            switch state.lines[me] {
            case .outside: "says that it wants to enter"
            case .testsTurn: state.turn == me ? "has the turn, and enters" : "sees that it is not its turn"
            case .waits: "sees that \(actors[1 - me]) does not want to enter"
            case .takesTurn: "takes the turn"
            case .inside: "leaves"
            }
        return "\(actors[me]) \(what)"
    }

    func describe(_ state: State) -> String {
        parts(of: state).map { "\($0.name): \($0.text)" }.joined(separator: ", ")
    }

    func parts(of state: State) -> [StatePart] {
        zip(actors, state.lines).map { StatePart(name: $0, text: "\($1)") } + [
            StatePart(name: "wants", text: "\(state.wants)"),
            StatePart(name: "turn", text: actors[state.turn]),
        ]
    }
}
