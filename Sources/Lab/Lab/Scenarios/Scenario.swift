import Simulation
import SpaceTime
import TextForms

/// A parameter of a scenario, with what it is when nobody says otherwise.
package struct ScenarioParameter: Hashable, Sendable {
    package enum Value: Hashable, Sendable {
        case number(Int, ClosedRange<Int>)
        case choice(String, [String])
        /// Numbers of processes, from 1.
        case processes([Int])
        case flag
    }

    package let name: String
    package let value: Value
    package let meaning: String

    init(_ name: String, _ value: Value, _ meaning: String) {
        self.name = name
        self.value = value
        self.meaning = meaning
    }
}

/// A run to look at, made by the production cores under a scheduler that draws from a seed.
package struct Scenario: Sendable {
    /// What the parameters are in one run.
    package struct Setting: Sendable {
        fileprivate var numbers: [String: Int] = [:]
        fileprivate var texts: [String: String] = [:]
        fileprivate var lists: [String: [Int]] = [:]
        fileprivate var flags: Set<String> = []

        func number(_ name: String) -> Int { numbers[name] ?? 0 }
        func text(_ name: String) -> String { texts[name] ?? "" }
        func list(_ name: String) -> [Int] { lists[name] ?? [] }
        func has(_ name: String) -> Bool { flags.contains(name) }
        var random: SeededRandom { SeededRandom(seed: UInt64(number("seed"))) }
    }

    package struct Outcome: Sendable {
        package let run: SpaceTimeRun
        /// What the scenario promises was seen.
        package let isKept: Bool
    }

    package let name: String
    package let abstract: String
    package let parameters: [ScenarioParameter]
    let body: @Sendable (Setting) -> Outcome
    private var verdicts: (kept: String, broken: String)?
    private var concepts: [RunNotes.Concept] = []
    private var phases: [RunNotes.Phase] = []

    init(
        _ name: String, _ abstract: String, _ parameters: [ScenarioParameter],
        _ body: @escaping @Sendable (Setting) -> Outcome
    ) {
        self.name = name
        self.abstract = abstract
        self.parameters =
            parameters + [
                ScenarioParameter(
                    "seed", .number(1, 0...Int(Int32.max)), "from which everything else is drawn")
            ]
        self.body = body
    }

    /// The same with what its pages say of a run: the verdict either way, where it is explained, and its
    /// phases.
    func saying(
        _ kept: String, or broken: String, see concepts: [RunNotes.Concept], phases: [RunNotes.Phase] = []
    ) -> Scenario {
        var scenario = self
        (scenario.verdicts, scenario.concepts, scenario.phases) = ((kept, broken), concepts, phases)
        return scenario
    }

    /// Throws `ScenarioError` for a parameter that the scenario does not have, or a value that it cannot take.
    package func run(_ given: [String: String] = [:]) throws -> Outcome {
        var setting = Setting()
        for parameter in parameters {
            try Self.set(parameter, given[parameter.name], in: &setting)
        }
        if let unknown = given.keys.filter({ name in !parameters.contains { $0.name == name } }).min() {
            let known = parameters.map { "--" + $0.name } + ["--format", "--out", "--help"]
            if let meant = NearestName.of("--\(unknown)", in: known) {
                throw ScenarioError("\(name) has no parameter --\(unknown); did you mean \(meant)?")
            }
            throw ScenarioError(
                "\(name) has no parameter --\(unknown); it has \(known.joined(separator: " "))")
        }
        if let processes = setting.numbers["processes"] {
            for (name, list) in setting.lists where list.contains(where: { !(1...processes).contains($0) }) {
                throw ScenarioError("--\(name) names processes from 1 to \(processes)")
            }
        }
        let outcome = body(setting)
        var run = outcome.run
        run.command = command(given)
        run.isKept = outcome.isKept
        run.notes.verdict = outcome.isKept ? verdicts?.kept : verdicts?.broken
        (run.notes.concepts, run.notes.phases) = (concepts, phases)
        return Outcome(run: run, isKept: outcome.isKept)
    }

    /// What to type to see the run again: what was given, in the order of the parameters, and the seed always.
    private func command(_ given: [String: String]) -> String {
        var words = ["synod lab run \(name)"]
        for parameter in parameters {
            let said = given[parameter.name]
            switch parameter.value {
            case .flag: if said.flatMap(Self.isSet) == true { words.append("--\(parameter.name)") }
            case .number(let standard, _) where parameter.name == "seed":
                words.append("--seed \(said ?? "\(standard)")")
            default: if let said { words.append("--\(parameter.name) \(said)") }
            }
        }
        return words.joined(separator: " ")
    }

    /// Nil for what is neither.
    private static func isSet(_ text: String) -> Bool? {
        switch text {
        case "yes", "true": true
        case "no", "false": false
        default: nil
        }
    }

    private static func set(_ parameter: ScenarioParameter, _ text: String?, in setting: inout Setting) throws
    {
        let name = parameter.name
        switch parameter.value {
        case .number(let standard, let range):
            guard let text else {
                setting.numbers[name] = standard
                return
            }
            guard let number = Int(text), range.contains(number) else {
                throw ScenarioError(
                    "--\(name) is a number from \(range.lowerBound) to \(range.upperBound), not \"\(text)\"")
            }
            setting.numbers[name] = number
        case .choice(let standard, let known):
            guard known.contains(text ?? standard) else {
                throw ScenarioError(
                    "--\(name) is one of \(known.joined(separator: ", ")), not \"\(text ?? "")\"")
            }
            setting.texts[name] = text ?? standard
        case .processes(let standard):
            guard let text else {
                setting.lists[name] = standard
                return
            }
            let numbers = text.split(separator: ",", omittingEmptySubsequences: false).map { Int($0) }
            guard !numbers.contains(nil), !numbers.isEmpty else {
                throw ScenarioError("--\(name) is processes such as 1,3, not \"\(text)\"")
            }
            setting.lists[name] = Set(numbers.compactMap { $0 }).sorted()
        case .flag:
            guard let text else { return }
            guard let isSet = isSet(text) else {
                throw ScenarioError("--\(name) is true or false, not \"\(text)\"")
            }
            if isSet { setting.flags.insert(name) }
        }
    }
}

package struct ScenarioError: Error, Hashable, Sendable, CustomStringConvertible {
    package let description: String
    package init(_ description: String) { self.description = description }
}
