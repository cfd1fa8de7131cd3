import Automata
import ModelChecking
import Synchronization

/// The continuations of a partial run. A state carries the steps that led to it, so that it can be written as a run.
protocol Continuations: Sendable {
    associatedtype State: Sendable

    var start: State { get }
    func successors(of state: State) -> [State]
    /// States with equal keys must have the same outcomes ahead of them. Only the first of them is explored.
    func key(of state: State) -> [Int]
    /// A state with an outcome ends its run.
    func outcome(of state: State) -> String?
}

/// Collects the outcomes of all continuations with the model checker. It searches breadth first, so each has a shortest run.
struct OutcomeSearch<Space: Continuations>: Sendable {
    /// Sorted by outcome.
    let found: [(outcome: String, state: Space.State)]
    let steps: Int
    /// Whether the search ended without reaching its limit of steps.
    let isComplete: Bool

    init(_ space: Space, limit: Int, stopsAtFirst: Bool = false) {
        let model = CollectingModel(space, limit: limit, stopsAtFirst: stopsAtFirst)
        _ = Checker(model).run()
        let progress: CollectingModel<Space>.Progress = model.progress.withLock { $0 }
        found = progress.found.map { ($0.key, $0.value) }.sorted { $0.outcome < $1.outcome }
        (steps, isComplete) = (progress.steps, !progress.isCutShort)
    }

    var coverage: String { RunLimits.coverage(isComplete: isComplete) }

    /// The number of outcomes, and a run for each.
    func answer(_ question: String, _ reason: String, run: (Space.State) -> String?) -> Solution.Answer {
        let cutOff: String =
            found.count > RunLimits.listedOutcomes
            ? " Only the first \(RunLimits.listedOutcomes) are listed." : ""
        var answer = Solution.Answer(
            question, isComplete ? "\(found.count)" : "at least \(found.count) (incomplete)",
            "\(reason) \(coverage)\(cutOff)")
        answer.outcomes = found.prefix(RunLimits.listedOutcomes).map {
            .init(title: $0.outcome, run: run($0.state))
        }
        return answer
    }

    /// The answer of a search whose outcomes are violations. `scope` says which runs it covers.
    func counterexample(scope: String, run: (Space.State) -> String) -> Solution.Answer {
        guard let (violation, state) = found.first else {
            return .init(
                "Counterexample", isComplete ? "none in the searched runs" : "unknown (incomplete)",
                "\(scope) \(coverage)")
        }
        var answer = Solution.Answer(
            "Counterexample", "found", "\(scope) None of these runs fails in fewer steps.")
        answer.outcomes = [.init(title: violation, run: run(state))]
        return answer
    }
}

extension RunLimits {
    static func coverage(isComplete: Bool) -> String {
        isComplete
            ? "The search is complete within this scope and the assumptions."
            : "The search is INCOMPLETE: it reached its limit of steps, which a line like \"limit: \(searchSteps.upperBound)\" sets."
    }
}

/// The outcomes are not known in advance, so they cannot be properties. The model notes them as the checker's one worker
/// expands each distinct state.
private final class CollectingModel<Space: Continuations>: Model {
    struct State: Hashable, Sendable {
        let fingerprint: Fingerprint
        let value: Space.State

        static func == (a: State, b: State) -> Bool { a.fingerprint == b.fingerprint }
        func hash(into hasher: inout Hasher) { hasher.combine(fingerprint) }
    }

    struct Progress {
        var found: [String: Space.State] = [:]
        var steps: Int = 0
        var isCutShort: Bool = false
    }

    let progress = Mutex(Progress())
    private let space: Space
    private let limit: Int
    private let stopsAtFirst: Bool

    init(_ space: Space, limit: Int, stopsAtFirst: Bool) {
        (self.space, self.limit, self.stopsAtFirst) = (space, limit, stopsAtFirst)
    }

    var properties: [Property<State>] { [] }
    func initialStates() -> [State] { [state(space.start)] }
    func fingerprint(of state: State) -> Fingerprint { state.fingerprint }
    func successor(of _: State, by action: Space.State) -> State? { state(action) }

    func addActions(in state: State, to actions: inout [Space.State]) {
        actions += progress.withLock { progress -> [Space.State] in
            if stopsAtFirst, !progress.found.isEmpty { return [] }
            if let outcome = space.outcome(of: state.value) {
                if progress.found[outcome] == nil { progress.found[outcome] = state.value }
                return []
            }
            progress.isCutShort = progress.steps >= limit
            let next: [Space.State] = progress.isCutShort ? [] : space.successors(of: state.value)
            progress.steps += next.count
            return next
        }
    }

    private func state(_ value: Space.State) -> State {
        var hash = StableHash()
        space.key(of: value).withUnsafeBytes { hash.combine(bytes: $0) }
        return State(fingerprint: Fingerprint(hash), value: value)
    }
}
