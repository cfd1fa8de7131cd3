import ModelChecking

/// A model of the catalogue, whatever its states are.
package struct CheckableModel: Sendable {
    package let name: String
    let values: ParameterValues
    /// What somebody might expect of it and it does not promise.
    package let notPromised: [String]
    private let check: @Sendable (CheckOptions) -> CheckReport
    private var begin: @Sendable () -> any Steering

    init<M: Model>(_ model: M, _ name: String, _ values: ParameterValues, notPromised: [String] = []) {
        self.name = name
        self.notPromised = notPromised
        self.values = values
        check = { options in CheckReport(Checker(model, options).run(), of: model) }
        begin = { SteeredRun(model) }
    }

    init<P>(
        _ system: ProcessSystem<P>, _ name: String, _ values: ParameterValues, notPromised: [String] = [],
        narrator: Narrator<P>
    ) {
        self.init(system, name, values, notPromised: notPromised)
        begin = { NarratedRun(system, narrator) }
    }

    /// The values of its parameters, in the order of the catalogue.
    package var parameters: [(name: String, value: ParameterValue)] { values.all }

    /// As it would be asked for on the command line.
    package var title: String { values.text.isEmpty ? name : "\(name) \(values.text)" }

    /// A run in which somebody chooses every step.
    package func steer() -> any Steering { begin() }

    /// Checks it and says what came of it.
    package func run(_ options: CheckOptions = CheckOptions()) -> CheckReport { check(options) }
}

/// What a check found, in words.
package struct CheckReport: Sendable {
    package enum Verdict: Sendable, Hashable {
        case holds
        /// The name of the property.
        case violated(String)
        case boundReached(String)
    }

    package let verdict: Verdict
    package let distinctStates: Int
    /// Of random walks: how often a state was visited, known or not.
    package let visits: Int?
    package let transitions: Int
    package let depth: Int
    /// Whether a bound only ended the look at infinite runs, after every state had been looked at.
    package let allStatesHold: Bool
    package let bytes: Int
    package let bytesPerState: Double
    /// The counterexample, an element of two lines a step; empty when there is none.
    package let trace: [String]
    /// The same step by step, with what each changes.
    package let steps: [TraceStep]
    /// Of a lasso: the number of the step, counted from 1, to whose state the last step comes back.
    package let cycleStart: Int?
    /// The names of the properties.
    package let properties: [String]

    init<M: Model>(_ result: CheckResult<M>, of model: M) {
        verdict =
            switch result.verdict {
            case .holds: .holds
            case .violated: .violated(result.counterexample?.property ?? "")
            case .boundReached(let bound): .boundReached(bound.rawValue)
            }
        distinctStates = result.distinctStates
        visits = result.visits
        transitions = result.transitions
        depth = result.depth
        allStatesHold = result.allStatesHold
        bytes = result.bytes
        bytesPerState = result.bytesPerState
        trace = result.counterexample?.trace.lines(model) ?? []
        steps = result.counterexample?.trace.changes(model) ?? []
        cycleStart = result.counterexample?.trace.cycleStart.map { $0 + 1 }
        properties = model.properties.map(\.name)
    }
}
