import ModelChecking
import SpaceTime
import TextForms

/// A model that somebody steers, as a value that a command line and a link say in full.
package struct SteeredModel: Sendable {
    /// What its pages say of a model.
    package struct Subject: Sendable {
        /// In addresses.
        package let name: String
        let title: String
        /// What is typed to steer it, without the steps.
        let command: String
        package var notes = RunNotes()
        /// The page is one of the lab's, and links to the others. Otherwise the model is served alone, and
        /// checked as a whole.
        package var isInLab = false

        package init(name: String, title: String, command: String) {
            self.name = name
            self.title = title
            self.command = command
        }
    }

    package let subject: Subject
    /// Where the run has come to.
    package let run: any Steering

    /// - Parameter steps: the choices so far, such as `0.3.1`.
    package init(_ subject: Subject, from start: any Steering, steps: String) throws(ExplorationError) {
        var run = start
        for (place, step) in steps.split(separator: ".").enumerated() {
            guard let number = Int(step), run.choose(number) else {
                throw ExplorationError("there is no choice \(step) after \(place) steps")
            }
        }
        self.subject = subject
        self.run = run
    }

    package var steps: String { Self.words(run.numbers) }
    package static func words(_ numbers: [Int]) -> String { numbers.map(String.init).joined(separator: ".") }

    /// What is typed to see it again.
    package var command: String { subject.command + (steps.isEmpty ? "" : " --steps \(steps)") }

    package var diagram: SpaceTimeRun { drawn.run }

    private var drawn: (run: SpaceTimeRun, steps: [Int]) {
        let diagram = SteeredDiagram(run, title: subject.title)
        var drawn = diagram.run
        drawn.command = command
        drawn.notes = subject.notes.withMarks(of: drawn.notes)
        if !diagram.broken.isEmpty {
            drawn.isKept = false
            drawn.notes.verdict = diagram.broken.map { "\($0): broken" }.joined(separator: ", ")
        }
        return (drawn, diagram.steps)
    }

    /// Lines for a terminal: what may happen next, and what the checker says can still happen.
    package func outlook(states: Int, isInterrupted: @escaping @Sendable () -> Bool) -> [String] {
        let prospects = [false, true].flatMap {
            self.prospects(ofPromises: $0, states: states, isInterrupted: isInterrupted)
        }
        return ["", "what may happen next:"] + run.choices.map { "  \($0.number)  \($0.sentence)" }
            + ["", "what can still happen:"] + prospects.map { "  \($0.text)" }
    }

    /// What the checker says can still happen, as far as it gets with so many states: to what it may come, which is found
    /// soon, or which promises may be broken, which is often refuted only by all states.
    package func prospects(
        ofPromises: Bool, states: Int, isInterrupted: @escaping @Sendable () -> Bool
    ) -> [Prospect] {
        var options = CheckOptions()
        options.statesLimit = states
        // Some runs never end, and get slower and slower.
        options.depthLimit = 200
        options.isInterrupted = isInterrupted
        return run.prospects(ofPromises: ofPromises, options)
    }
}

// MARK: For the page

extension SteeredModel {
    /// An object: `run`, as `SpaceTimeRun.json` has it; `steps`; `taken`, how many of them by each event; `choices` with
    /// `number`, `sentence`, `nature`, `changes`; the model's `name`.
    package var json: String {
        let (diagram, taken) = drawn
        let changes = (run as? any Previewing)?.changes ?? [:]
        let choices = run.choices.map { choice in
            JSONText.object([
                ("number", "\(choice.number)"), ("sentence", JSONText.string(choice.sentence)),
                ("nature", JSONText.string(choice.nature.rawValue)),
                ("changes", JSONText.array((changes[choice.number] ?? []).map { JSONText.string($0) })),
            ])
        }
        return JSONText.object([
            ("run", diagram.json), ("steps", JSONText.array(run.numbers.map(String.init))),
            ("taken", JSONText.array(taken.map(String.init))), ("choices", JSONText.array(choices)),
            ("name", JSONText.string(subject.name)),
        ])
    }
}

extension Prospect {
    /// An object: `name`; `kind`; `outlook`, which is `comes`, `cannot` or `unknown`; `steps` that lead there, or null.
    package var json: String {
        let (word, steps): (String, [Int]?) =
            switch outlook {
            case .comesAbout(let steps): ("comes", steps)
            case .cannotComeAbout: ("cannot", nil)
            case .unknown: ("unknown", nil)
            }
        return JSONText.object([
            ("name", JSONText.string(name)), ("kind", JSONText.string(kind.rawValue)),
            ("outlook", JSONText.string(word)),
            ("steps", steps.map { JSONText.array($0.map(String.init)) } ?? "null"),
        ])
    }

    /// A line for people.
    package var text: String {
        let what = kind == .promise ? "\(name) can be broken" : name
        switch outlook {
        case .comesAbout(let steps) where steps.isEmpty:
            return kind == .promise ? "\(name) is broken" : "\(name): so it is"
        case .comesAbout(let steps): return "\(what): by \(SteeredModel.words(steps))"
        case .cannotComeAbout:
            return kind == .promise ? "\(name) cannot be broken any more" : "\(name): it cannot come to that"
        case .unknown: return "\(what): not known, there are too many states"
        }
    }
}
