/// A steered run in words, whatever its model is.
public protocol Steering: Sendable {
    /// Who takes steps; empty where a model tells nobody apart.
    var actors: [String] { get }
    /// The choices so far.
    var numbers: [Int] { get }
    /// What has happened, from the initial state on.
    var steps: [SteeredStep] { get }
    var choices: [SteeringChoice] { get }
    /// False when there is no such choice.
    mutating func choose(_ number: Int) -> Bool
    /// What the checker says can still happen, of what the model may come to, or of its promises that may be broken.
    func prospects(ofPromises: Bool, _ options: CheckOptions) -> [Prospect]
}

/// A message between two actors.
public struct TracedMessage: Hashable, Sendable {
    public let from: String
    public let to: String
    public let text: String

    public init(from: String, to: String, text: String) {
        self.from = from
        self.to = to
        self.text = text
    }
}

/// Something that may happen now.
public struct SteeringChoice: Hashable, Sendable {
    public let number: Int
    public let sentence: String
    public let actor: String?
    public let nature: StepNature
}

/// What kind of thing a step is to who chooses.
public enum StepNature: String, Hashable, Sendable {
    case step
    /// Something goes wrong: a crash, a loss, a repetition.
    case fault
    /// It follows from the step before unless something goes wrong.
    case consequence
}

/// A step that was taken, and what came of it.
public struct SteeredStep: Hashable, Sendable {
    public let sentence: String
    public let actor: String?
    public let nature: StepNature
    public let taken: [TracedMessage]
    public let lost: [TracedMessage]
    public let sent: [TracedMessage]
    public let parts: [StatePart]
    /// The names of the promises that are broken now and were not before.
    public let broken: [String]
    /// What has come about now: that something can be done, or how it ends.
    public let reached: [String]
}

/// One of the things that a model promises, or may come to.
public struct Prospect: Hashable, Sendable {
    public enum Kind: String, Hashable, Sendable {
        /// A promise; what may come about is that it is broken.
        case promise
        /// Something that the model is able to do.
        case ability
        /// One way in which it may end. Where two can come about a configuration is bivalent.
        case outcome
    }

    public let name: String
    public let kind: Kind
    public let outlook: Outlook
}

extension SteeredRun: Steering {
    public var actors: [String] { model.actors }

    public var choices: [SteeringChoice] {
        let state = state
        return next.map { number, action, _ in
            SteeringChoice(
                number: number, sentence: model.describe(action, in: state), actor: model.actor(of: action),
                nature: model.nature(of: action))
        }
    }

    /// Everything that may be said of a state, with a test that is true where it is to be noted. What a model is able to do
    /// its outcomes say, where it has them.
    private var questions: [(name: String, kind: Prospect.Kind, isSo: Property<M.State>.Predicate)] {
        let outcomes = model.outcomes
        let said = model.properties.filter { $0.kind == .always || $0.kind == .sometimes && outcomes.isEmpty }
        let properties = said.map { property in
            let holds = property.holds
            return property.kind == .always
                ? (property.name, Prospect.Kind.promise, { !holds($0) })
                : (property.name, Prospect.Kind.ability, holds)
        }
        return properties + outcomes.map { ($0.name, .outcome, $0.holds) }
    }

    public var steps: [SteeredStep] {
        let questions = questions
        var before = Set<String>()
        var messages: [TracedMessage] = []
        return trace.steps.enumerated().map { index, step in
            let current = questions.filter { $0.isSo(step.state) }
            let new = current.filter { !before.contains($0.name) }
            before = Set(current.map(\.name))
            let underWay = model.messages(in: step.state)
            let (gone, sent) = (messages.without(underWay), underWay.without(messages))
            messages = underWay
            let last = step.action.map { ($0, in: trace.steps[index - 1].state) }
            let taken = last.map { model.messages(takenBy: $0, in: $1) } ?? []
            return SteeredStep(
                sentence: last.map { model.describe($0, in: $1) } ?? "initially",
                actor: last.flatMap { model.actor(of: $0.0) },
                nature: last.map { model.nature(of: $0.0) } ?? .step,
                taken: taken, lost: gone.without(taken), sent: sent, parts: model.parts(of: step.state),
                broken: new.filter { $0.kind == .promise }.map(\.name),
                reached: new.filter { $0.kind != .promise }.map(\.name))
        }
    }

    public func prospects(ofPromises: Bool, _ options: CheckOptions) -> [Prospect] {
        let questions = questions.filter { ($0.kind == .promise) == ofPromises }
        return zip(questions, outlooks(on: questions.map(\.isSo), options)).map {
            Prospect(name: $0.name, kind: $0.kind, outlook: $1)
        }
    }
}

extension [TracedMessage] {
    /// What is left when one is taken away for each of the others.
    fileprivate func without(_ others: [TracedMessage]) -> [TracedMessage] {
        var others = others
        return filter { message in
            guard let place = others.firstIndex(of: message) else { return true }
            others.remove(at: place)
            return false
        }
    }
}
