import Lab
import TextForms

/// `synod lab list` and `synod lab run`.
///
/// Exit codes: 0 the scenario's promise was kept, 1 it was not, 2 wrong command line.
struct ScenarioProgram {
    static let usage = """
        usage: lab list [--json]
               lab run SCENARIO [--PARAMETER VALUE …] \(RunOutput.usage)

        List the scenarios, or run one. Run lab run SCENARIO --help for the parameters
        of a scenario.

        options of list:
          --json              Print one line of JSON for each scenario.

        options of run:
        \(RunOutput.help)

        Exit codes: 0 the scenario's property holds, 1 it does not, 2 invalid command
        line.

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
                let names: String = ScenarioCatalogue.scenarios.map(\.name).joined(separator: ", ")
                say(HelpText.wrapped("Scenarios: \(names)."))
                return 0
            }
            switch arguments.first {
            case "list"?:
                var printsJSON = false
                try OptionTable<Bool>([.flag("--json") { $0 = true }]).parse(rest, into: &printsJSON)
                list(json: printsJSON)
                return 0
            case "run"?: return try runScenario(Array(rest))
            default: throw OptionError("expected list or run")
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

    private static func help(of scenario: Scenario) -> String {
        // A parameter's text is its form, a colon and its meaning.
        let parameters: [String] = scenario.parameters.map { parameter -> String in
            let form: String = String(parameter.text.dropLast(parameter.meaning.count + 2))
            let lines: String = HelpText.wrapped(form.replacing("|", with: " | "), indent: 2)
            return lines + "\n" + HelpText.wrapped(parameter.meaning, indent: 6)
        }
        return """
            usage: lab run \(scenario.name) [--PARAMETER VALUE …] [options]

            \(HelpText.wrapped(scenario.abstract))

            parameters (with their defaults and ranges):
            \(parameters.joined(separator: "\n"))

            options:
            \(RunOutput.help)
            """
    }

    private func runScenario(_ arguments: [String]) throws -> Int32 {
        guard let name = arguments.first else { throw OptionError("expected the name of a scenario") }
        let scenario = try ScenarioCatalogue.scenario(name)
        let table = RunArguments.table(scenario.parameters.map { ($0.name, $0.value == .flag) })
        let usage: String = Self.help(of: scenario)
        return table.run(
            "lab run \(name)", usage: usage, arguments.dropFirst(), RunArguments(), say, complain
        ) { options, _ in
            let outcome = try scenario.run(options.values)
            try options.output.put(outcome.run, say: say)
            return outcome.isKept ? 0 : 1
        }
    }
}
