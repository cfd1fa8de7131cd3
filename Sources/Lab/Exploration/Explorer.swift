import Automata
import ModelChecking
import SpaceTime

/// A model of your own, in the browser and as a picture.
///
/// ```swift
/// try Explorer(model).draw(to: "run.svg")
/// try Explorer(model).serve()
/// ```
///
/// A plain `Model` needs nothing more. With `actors` and `actor(of:)` its steps have a line for each actor,
/// and with `messages(in:)` and `messages(takenBy:in:)` there are messages between the lines. A
/// `ProcessSystem` has all of these.
///
/// The lab explores models and not simulated runs: the checker then looks at the very states that the reader
/// sees, and a run is a list of numbers. Its server uses the C library alone, so a package that explores its
/// own model resolves no network stack.
public struct Explorer: Sendable {
    /// The states at which each search ends, so that a page answers also for a model without an end.
    public var statesLimit = 100_000
    /// Messages that share a colour. Without any, each first word of a message has a colour, up to four.
    public var phases: [RunNotes.Phase] = []

    let title: String
    /// The initial states, in words.
    let starts: [String]
    private let begin: @Sendable (_ start: Int) -> any Steering
    private let checkWhole: @Sendable (CheckOptions) -> WholeCheck

    /// Explores a model from each of its initial states.
    ///
    /// - Parameters:
    ///   - model: the states, steps and properties to explore.
    ///   - title: stands above its pages and pictures; by default the name of the model's type.
    public init<M: Model>(_ model: M, title: String? = nil) {
        let initial = model.initialStates()
        self.title = title ?? "\(M.self)"
        starts = initial.map { model.describe($0) }
        begin = {
            SteeredRun(NarrowedModel(model: model, initial: [initial[$0]], properties: model.properties))
        }
        checkWhole = { WholeCheck(model, $0) }
    }

    /// Processes `p1` to `pN` of a protocol, each of which has the others as its contacts.
    ///
    /// - Parameters:
    ///   - count: from 1 to 64.
    ///   - make: makes the process for one place.
    ///   - options: the network and the faults; by default channels keep their order and nothing fails.
    ///   - wishes: the requests that a process may get in a state. The user chooses among them.
    ///   - properties: the properties that the checker holds the system against.
    ///   - outcomes: the results that the checker looks for while the user steers.
    ///   - fairness: the steps that an infinite run must not put off for ever.
    ///   - title: stands above its pages and pictures; by default the name of the processes' type.
    public init<Process: Participant & Hashable>(
        processes count: Int, _ make: (Place) -> Process, options: SystemOptions = SystemOptions(),
        wishes: @escaping CheckedParticipant<Process>.Wishes = { _ in [] },
        properties: [SystemProperty<CheckedParticipant<Process>>] = [],
        outcomes: [SystemProperty<CheckedParticipant<Process>>] = [], fairness: [Fairness<SystemAction>] = [],
        title: String? = nil
    ) {
        precondition((1...64).contains(count), "a system has 1 to 64 processes, not \(count)")
        let all = (1...count).map { ProcessID(UInt64($0)) }
        let processes = all.map { name in
            (name, CheckedParticipant(make(Place(name, contacts: all.filter { $0 != name })), wishes: wishes))
        }
        self.init(
            ProcessSystem(processes, options, properties: properties, outcomes: outcomes, fairness: fairness),
            title: title ?? "\(Process.self)")
    }

    /// The run that these choices make, as the page's address has them.
    ///
    /// - Parameters:
    ///   - steps: the number of the choice at each step.
    ///   - start: the place of its initial state, from 0.
    public func diagram(steps: [Int], start: Int = 0) throws(ExplorationError) -> SpaceTimeRun {
        try steered(start: "\(start)", steps: SteeredModel.words(steps)).diagram
    }

    /// The run that says most about the model: the counterexample of its first property that has one, or else
    /// the longest example of a `sometimes`, or else one that takes its choices in turn. Its summary says
    /// what holds.
    public func diagram() throws(ExplorationError) -> SpaceTimeRun { try diagram(of: check { false }) }

    /// Writes ``diagram()`` to a file, in the form that its name ends with: `.svg`, `.html`, `.json`, `.txt`,
    /// or `.log` for ShiViz.
    public func draw(to path: String) throws(ExplorationError) {
        let file = try DiagramFile(path)
        try file.write(diagram())
    }

    /// Opens the model at `http://ADDRESS/`, says so on standard output, and answers until the process ends.
    ///
    /// - Parameter address: `HOST:PORT`; with the port 0 the system chooses one. Whoever reaches it can look.
    public func serve(at address: String = "127.0.0.1:8470") throws(ExplorationError) -> Never {
        let site = ExplorerSite(self)
        try PageServer(listening: address).serve(as: title) { site.answer($0) }
    }
}

// MARK: For its site and its command line

extension Explorer {
    /// Of a run that is drawn although the checker has none to show.
    private static let longestWalk = 40

    func steered(start: String?, steps: String?) throws(ExplorationError) -> SteeredModel {
        guard !starts.isEmpty else { throw ExplorationError("the model has no initial state") }
        guard let place = Int(start ?? "0"), starts.indices.contains(place) else {
            throw ExplorationError("start is a number from 0 to \(starts.count - 1), not \"\(start ?? "")\"")
        }
        var subject = SteeredModel.Subject(
            name: "model", title: title,
            command: "\(Self.program) steer" + (place == 0 ? "" : " --start \(place)"))
        subject.notes.phases = phases
        return try SteeredModel(subject, from: begin(place), steps: steps ?? "")
    }

    static var program: String { String(CommandLine.arguments.first?.split(separator: "/").last ?? "") }

    func check(isInterrupted: @escaping @Sendable () -> Bool) -> WholeCheck {
        var options = CheckOptions()
        options.statesLimit = statesLimit
        options.isInterrupted = isInterrupted
        return checkWhole(options)
    }

    func diagram(of check: WholeCheck) throws(ExplorationError) -> SpaceTimeRun {
        let shown = check.findings.filter { $0.way != nil }
        let refuted = shown.first { $0.holds == false }
        let example = shown.compactMap(\.way).filter { !$0.steps.isEmpty }.max {
            $0.steps.count < $1.steps.count
        }
        let way = refuted?.way ?? example
        var run = try diagram(steps: way?.steps ?? walk(), start: way?.start ?? 0)
        if let refuted, run.isKept == nil {
            run.isKept = false
            run.notes.verdict = "\(refuted.property): broken"
        }
        for line in check.lines { run.conclude(line) }
        return run
    }

    private func walk() -> [Int] {
        guard !starts.isEmpty else { return [] }
        var run = begin(0)
        for turn in 0..<Self.longestWalk {
            let choices = run.choices.filter { $0.nature != .fault }
            guard !choices.isEmpty, run.choose(choices[turn % choices.count].number) else { break }
        }
        return run.numbers
    }
}
