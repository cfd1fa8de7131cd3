import Lab
import TextForms

/// `synod lab list` and `synod lab run`.
///
/// Exit codes: 0 the scenario's promise was kept, 1 it was not, 2 wrong command line.
struct ScenarioProgram {
    static let usage = """
        usage: lab list
               lab run SCENARIO [--PARAMETER VALUE …] \(RunOutput.usage)
               lab run SCENARIO --help
        """

    private let say: (String) -> Void
    private let complain: (String) -> Void

    init(say: @escaping (String) -> Void, complain: @escaping (String) -> Void) {
        self.say = say
        self.complain = complain
    }

    func run(_ arguments: [String]) -> Int32 {
        do {
            let rest = arguments.dropFirst()
            if ["--help", "-h", "help"].contains(rest.first) {
                say(Self.usage)
                say("scenarios: \(ScenarioCatalogue.scenarios.map(\.name).joined(separator: ", "))")
                return 0
            }
            switch arguments.first {
            case "list"?:
                var printsJSON = false
                try OptionTable<Bool>([.flag("--json") { $0 = true }]).parse(rest, into: &printsJSON)
                list(json: printsJSON)
                return 0
            case "run"?: return try runScenario(Array(rest))
            default: throw OptionError("lab runs a scenario or lists them")
            }
        } catch {
            return OptionError.refuse(error, command: "lab", complain: complain)
        }
    }

    private func list(json: Bool) {
        for scenario in ScenarioCatalogue.scenarios {
            (json ? [scenario.json] : Self.lines(of: scenario)).forEach(say)
        }
    }

    private static func lines(of scenario: Scenario) -> [String] {
        ["\(scenario.name)  \(scenario.abstract)"] + scenario.parameters.map { "    \($0.text)" }
    }

    private func runScenario(_ arguments: [String]) throws -> Int32 {
        guard let name = arguments.first else { throw OptionError("name a scenario") }
        let scenario = try ScenarioCatalogue.scenario(name)
        let table = RunArguments.table(scenario.parameters.map { ($0.name, $0.value == .flag) })
        let usage = (Self.lines(of: scenario) + RunOutput.help.map { "    \($0)" }).joined(separator: "\n")
        return table.run(
            "lab run \(name)", usage: usage, arguments.dropFirst(), RunArguments(), say, complain
        ) { options, _ in
            let outcome = try scenario.run(options.values)
            try options.output.put(outcome.run, say: say)
            return outcome.isKept ? 0 : 1
        }
    }
}
