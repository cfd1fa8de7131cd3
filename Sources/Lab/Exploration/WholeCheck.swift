import ModelChecking
import TextForms

/// What the checker says of each property of a model, from all of its initial states and with infinite runs.
struct WholeCheck: Sendable {
    /// A run, as it is steered.
    struct Way: Sendable {
        /// The place of its initial state.
        let start: Int
        let steps: [Int]
        /// After so many steps the rest repeats for ever; where there is no rest, nothing happens any more.
        let cycleStart: Int?
    }

    struct Finding: Sendable {
        let property: String
        /// Nil where the search ended too early to say.
        let holds: Bool?
        let sentence: String
        /// A counterexample, or an example of a `sometimes`.
        let way: Way?
    }

    /// In the model's order.
    let findings: [Finding]
    /// How much was looked at.
    let extent: String

    /// A search ends at its first counterexample, so the model is searched again without each property that
    /// is refuted.
    init<M: Model>(_ model: M, _ options: CheckOptions) {
        let initial = model.initialStates()
        var (left, found) = (model.properties, [Finding]())
        var result = Checker(NarrowedModel(model: model, initial: initial, properties: left), options).run()
        while let refuted = result.counterexample, left.contains(where: { $0.name == refuted.property }) {
            let way = Self.way(refuted.trace, of: model, initial)
            let sentence = way.map(Self.refutation) ?? "never comes about"
            found.append(Finding(property: refuted.property, holds: false, sentence: sentence, way: way))
            left.removeAll { $0.name == refuted.property }
            result = Checker(NarrowedModel(model: model, initial: initial, properties: left), options).run()
        }
        let hasSeenAll = result.verdict == .holds || result.allStatesHold
        for property in left {
            let example = result.witnesses.first { $0.property == property.name }
            let way = example.flatMap { Self.way($0.trace, of: model, initial) }
            let holds = way != nil || (property.isLiveness ? result.verdict == .holds : hasSeenAll)
            let sentence =
                switch (property.kind, holds) {
                case (.sometimes, true): "comes about"
                case (.always, true): "holds in every state"
                case (_, true): "holds in every fair run"
                case (.sometimes, false): "not known: not seen in the states that were looked at"
                case (.always, false): "not known: not broken in the states that were looked at"
                case (_, false): "not known: there are too many states"
                }
            found.append(
                Finding(property: property.name, holds: holds ? true : nil, sentence: sentence, way: way))
        }
        findings = model.properties.compactMap { property in found.first { $0.property == property.name } }
        extent =
            hasSeenAll
            ? "all \(result.distinctStates) states were looked at, depth \(result.depth)"
            : "\(result.distinctStates) states were looked at, and there are more"
    }

    private static func refutation(_ way: Way) -> String {
        guard let start = way.cycleStart else { return "broken after \(steps(way.steps.count))" }
        return start == way.steps.count
            ? "broken: after \(steps(start)) the run may stop for ever"
            : "broken: after \(steps(start)) the run repeats its last \(steps(way.steps.count - start)) for ever"
    }

    private static func steps(_ count: Int) -> String { count == 1 ? "1 step" : "\(count) steps" }

    /// Nil for the empty trace of a `sometimes` that never comes about.
    private static func way<M: Model>(_ trace: Trace<NarrowedModel<M>>, of model: M, _ initial: [M.State])
        -> Way?
    {
        guard let first = trace.steps.first, let start = initial.firstIndex(of: first.state) else {
            return nil
        }
        var run = SteeredRun(NarrowedModel(model: model, initial: [first.state], properties: []))
        for step in trace.steps.dropFirst() {
            // Two actions may lead to one state, and the picture is to show the one that the checker took.
            let sentence = step.action.map { model.describe($0, in: run.state) }
            let leading = run.next.filter { $0.state == step.state }
            let same = leading.first { model.describe($0.action, in: run.state) == sentence } ?? leading.first
            guard let same, run.choose(same.number) else {
                preconditionFailure(
                    "no action leads from \(model.describe(run.state)) to the next state of a trace")
            }
        }
        return Way(start: start, steps: run.numbers, cycleStart: trace.cycleStart)
    }

    var lines: [String] { findings.map { "\($0.property): \($0.sentence)" } + [extent] }

    /// An object: `extent`, and `findings` with `property`, `holds`, `sentence`, and `start` and `steps` or
    /// null.
    var json: String {
        let findings = findings.map { finding in
            JSONText.object([
                ("property", JSONText.string(finding.property)),
                ("holds", finding.holds.map { "\($0)" } ?? "null"),
                ("sentence", JSONText.string(finding.sentence)),
                ("start", JSONText.number(finding.way?.start)),
                ("steps", finding.way.map { JSONText.array($0.steps.map(String.init)) } ?? "null"),
            ])
        }
        return JSONText.object([("extent", JSONText.string(extent)), ("findings", JSONText.array(findings))])
    }
}
