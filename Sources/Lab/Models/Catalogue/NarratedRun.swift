import ModelChecking

/// What a steered run says about a system beyond the checker's traces.
struct Narrator<P: CheckedProcess>: Sendable {
    struct Step {
        let before: P
        let after: P
        /// The whole system after the step.
        let view: SystemView<P>
        let received: P.Message?
    }

    /// Clauses that continue the sentence of a step, and a short text for the diagram.
    var explain: @Sendable (Step) -> (clauses: [String], mark: String?) = { _ in ([], nil) }
    /// Replaces the label of a message. The label must not change while the message is in transit.
    var label: @Sendable (P.Message, SystemView<P>) -> String? = { _, _ in nil }
    /// Continues the description of a process's state.
    var state: @Sendable (P) -> String = { _ in "" }
    /// Why the receiver refuses a message, and its reply. A refusal changes no state, so the checker skips it.
    var refusal: @Sendable (CheckedMessage<P.Message>, SystemView<P>) -> (reason: String, reply: String)? = {
        _, _ in nil
    }
    /// Whether a process has recorded its state for a snapshot.
    var hasRecorded: @Sendable (P) -> Bool = { _ in false }
    /// Whether a step that records does so before it processes its message, as in Lai and Yang's algorithm.
    var recordsFirst: @Sendable (Step) -> Bool = { _ in false }
}

/// A steered run with a narrator. The checker searches the plain system, whose steps have the same numbers.
package struct NarratedRun<P: CheckedProcess>: Steering {
    private var narrated: SteeredRun<NarratedSystem<P>>
    private var searched: SteeredRun<ProcessSystem<P>>

    init(_ system: ProcessSystem<P>, _ narrator: Narrator<P>) {
        narrated = SteeredRun(NarratedSystem(system: system, narrator: narrator))
        searched = SteeredRun(system)
    }

    package var shown: any Steering { narrated }
    package var actors: [String] { narrated.actors }
    package var numbers: [Int] { narrated.numbers }
    package var steps: [SteeredStep] { narrated.steps }
    package var choices: [SteeringChoice] { narrated.choices }

    package mutating func choose(_ number: Int) -> Bool {
        // The plain system stays where it is if the step is a refusal.
        _ = searched.choose(number)
        return narrated.choose(number)
    }

    package func prospects(ofPromises: Bool, _ options: CheckOptions) -> [Prospect] {
        searched.prospects(ofPromises: ofPromises, options)
    }

    /// For each step taken, its text in the diagram, the offset of its cut, and the reply of a refusal.
    package var annotations: [(mark: String?, cut: Int?, reply: String?)] {
        let narrator: Narrator<P> = narrated.model.narrator
        return zip(narrated.trace.steps, narrated.trace.steps.dropFirst()).map { before, after in
            guard let action = after.action, let step = narrated.model.step(action, in: before.state) else {
                return (
                    "refuses", nil,
                    after.action.flatMap { narrated.model.refusal($0, in: before.state)?.reply }
                )
            }
            let records: Bool = narrator.hasRecorded(step.after) && !narrator.hasRecorded(step.before)
            return (narrator.explain(step).mark, records ? (narrator.recordsFirst(step) ? -1 : 0) : nil, nil)
        }
    }
}

private struct NarratedSystem<P: CheckedProcess>: Model {
    typealias State = SystemState

    let system: ProcessSystem<P>
    let narrator: Narrator<P>

    var actors: [String] { system.actors }
    var properties: [Property<State>] { system.properties }
    var outcomes: [Property<State>] { system.outcomes }
    func initialStates() -> [State] { system.initialStates() }
    func fingerprint(of state: State) -> Fingerprint { system.fingerprint(of: state) }
    func actor(of action: SystemAction) -> String? { system.actor(of: action) }
    func nature(of action: SystemAction) -> StepNature { system.nature(of: action) }

    func addActions(in state: State, to actions: inout [SystemAction]) {
        system.addActions(in: state, to: &actions)
    }

    private func received(by action: SystemAction, in state: State) -> CheckedMessage<P.Message>? {
        guard action.kind == .delivery else { return nil }
        var actions: [SystemAction] = []
        addActions(in: state, to: &actions)
        let deliveries: [SystemAction] = actions.filter { $0.kind == .delivery }
        let all: [CheckedMessage<P.Message>] = system.view(state).messages
        // If every message can arrive next, the deliveries have the order of the messages.
        if deliveries.count == all.count { return deliveries.firstIndex(of: action).map { all[$0] } }
        let taken: TracedMessage? = system.messages(takenBy: action, in: state).first
        return system.messages(in: state).firstIndex { $0 == taken }.map { all[$0] }
    }

    func successor(of state: State, by action: SystemAction) -> State? {
        system.successor(of: state, by: action) ?? refusal(action, in: state).map { _ in state }
    }

    func refusal(_ action: SystemAction, in state: State) -> (reason: String, reply: String)? {
        received(by: action, in: state).flatMap { narrator.refusal($0, system.view(state)) }
    }

    /// Nil for a refusal.
    func step(_ action: SystemAction, in state: State) -> Narrator<P>.Step? {
        guard let view = system.successor(of: state, by: action).map(system.view) else { return nil }
        return Narrator<P>.Step(
            before: system.view(state).process(at: action.process), after: view.process(at: action.process),
            view: view, received: received(by: action, in: state)?.message)
    }

    func describe(_ action: SystemAction, in state: State) -> String {
        var sentence: String = system.describe(action, in: state)
        for (plain, shown) in zip(
            system.messages(takenBy: action, in: state), messages(takenBy: action, in: state))
        {
            sentence = sentence.replacing(plain.text, with: shown.text)
        }
        if let step = step(action, in: state) {
            return ([sentence] + narrator.explain(step).clauses).joined(separator: "; ")
        }
        return sentence + (refusal(action, in: state).map { " and refuses it, because \($0.reason)" } ?? "")
    }

    func parts(of state: State) -> [StatePart] {
        let view: SystemView<P> = system.view(state)
        return system.parts(of: state).enumerated().map { index, part in
            guard index < view.processes.count else { return part }
            return StatePart(name: part.name, text: part.text + narrator.state(view.process(at: index)))
        }
    }

    private func labeled(_ traced: TracedMessage, _ message: P.Message?, in state: State) -> TracedMessage {
        let label: String? = message.flatMap { narrator.label($0, system.view(state)) }
        return TracedMessage(from: traced.from, to: traced.to, text: label ?? traced.text)
    }

    func messages(in state: State) -> [TracedMessage] {
        zip(system.messages(in: state), system.view(state).messages).map {
            labeled($0, $1.message, in: state)
        }
    }

    func messages(takenBy action: SystemAction, in state: State) -> [TracedMessage] {
        let message: P.Message? = received(by: action, in: state)?.message
        return system.messages(takenBy: action, in: state).map { labeled($0, message, in: state) }
    }
}
