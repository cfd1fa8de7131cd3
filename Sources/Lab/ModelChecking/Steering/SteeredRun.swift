/// A run of a model in which somebody has taken the scheduler's place: of all that may happen next, one thing is chosen,
/// again and again.
///
/// A choice is named by its place among the actions of its state, which are the same in the same order every time. So
/// a list of numbers is the whole run.
public struct SteeredRun<M: Model>: Sendable {
    public let model: M
    /// From the first initial state on.
    public private(set) var trace: Trace<M>
    /// The places of the actions taken.
    public private(set) var numbers: [Int] = []

    public init(_ model: M) {
        self.model = model
        trace = Trace(model.initialStates().prefix(1).map { Trace<M>.Step(action: nil, state: $0) })
        precondition(!trace.steps.isEmpty, "the model has no initial state")
    }

    public var state: M.State { trace.steps[trace.steps.count - 1].state }

    /// What may happen now, without what would change nothing.
    public var next: [(number: Int, action: M.Action, state: M.State)] { next(after: state) }

    private func next(after state: M.State) -> [(number: Int, action: M.Action, state: M.State)] {
        var actions: [M.Action] = []
        model.addActions(in: state, to: &actions)
        return actions.enumerated().compactMap { number, action in
            model.successor(of: state, by: action).map { (number, action, $0) }
        }
    }

    /// Takes the action at that place. False when there is none, or it would change nothing.
    public mutating func choose(_ number: Int) -> Bool {
        guard let chosen = next.first(where: { $0.number == number }) else { return false }
        trace.steps.append(Trace<M>.Step(action: chosen.action, state: chosen.state))
        numbers.append(number)
        return true
    }

    // MARK: What can still happen

    /// Whether there is a way from here to a state in which `isSo`, for each of these: every state that can be reached is
    /// looked at, nearest first, as far as the options let it.
    public func outlooks(on questions: [Property<M.State>.Predicate], _ options: CheckOptions) -> [Outlook] {
        var options = options
        options.strategy = .breadthFirst
        options.endsWhenSeen = true
        let asked = questions.enumerated().map { Property.sometimes("\($0)", $1) }
        let result = Checker(Continuation(model: model, from: state, properties: asked), options).run()
        return asked.map { question in
            if let witness = result.witnesses.first(where: { $0.property == question.name }) {
                return .comesAbout(numbers(of: witness.trace.states))
            }
            if case .boundReached = result.verdict { return .unknown }
            return .cannotComeAbout
        }
    }

    /// The places of the actions that lead from each state to the next.
    private func numbers(of states: [M.State]) -> [Int] {
        zip(states, states.dropFirst()).map { before, after in
            guard let step = next(after: before).first(where: { $0.state == after }) else {
                preconditionFailure("no action leads from one state of a trace to the next")
            }
            return step.number
        }
    }
}

/// Whether something can still come about.
public enum Outlook: Hashable, Sendable {
    /// By these choices, as few as there can be; none where it is so already.
    case comesAbout([Int])
    case cannotComeAbout
    /// There were more states than could be looked at.
    case unknown
}

/// A model as it goes on from one of its states.
private struct Continuation<M: Model>: Model {
    let model: M
    let from: M.State
    let properties: [Property<M.State>]

    func initialStates() -> [M.State] { [from] }
    func addActions(in state: M.State, to actions: inout [M.Action]) {
        model.addActions(in: state, to: &actions)
    }
    func successor(of state: M.State, by action: M.Action) -> M.State? {
        model.successor(of: state, by: action)
    }
    func fingerprint(of state: M.State) -> Fingerprint { model.fingerprint(of: state) }
    func canonical(_ state: M.State) -> M.State { model.canonical(state) }
    func isWithinBoundary(_ state: M.State) -> Bool { model.isWithinBoundary(state) }
}
