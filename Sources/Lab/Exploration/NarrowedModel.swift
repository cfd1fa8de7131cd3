import ModelChecking

/// A model with some of its initial states and some of its properties, and otherwise the same.
struct NarrowedModel<M: Model>: Model {
    let model: M
    let initial: [M.State]
    let properties: [Property<M.State>]

    func initialStates() -> [M.State] { initial }
    func addActions(in state: M.State, to actions: inout [M.Action]) {
        model.addActions(in: state, to: &actions)
    }
    func successor(of state: M.State, by action: M.Action) -> M.State? {
        model.successor(of: state, by: action)
    }
    func fingerprint(of state: M.State) -> Fingerprint { model.fingerprint(of: state) }
    var fairness: [Fairness<M.Action>] { model.fairness }
    func canonical(_ state: M.State) -> M.State { model.canonical(state) }
    func isWithinBoundary(_ state: M.State) -> Bool { model.isWithinBoundary(state) }
    func describe(_ action: M.Action, in state: M.State) -> String { model.describe(action, in: state) }
    func describe(_ state: M.State) -> String { model.describe(state) }
    func parts(of state: M.State) -> [StatePart] { model.parts(of: state) }
    func actor(of action: M.Action) -> String? { model.actor(of: action) }
    var actors: [String] { model.actors }
    var outcomes: [Property<M.State>] { model.outcomes }
    func nature(of action: M.Action) -> StepNature { model.nature(of: action) }
    func messages(in state: M.State) -> [TracedMessage] { model.messages(in: state) }
    func messages(takenBy action: M.Action, in state: M.State) -> [TracedMessage] {
        model.messages(takenBy: action, in: state)
    }
}
