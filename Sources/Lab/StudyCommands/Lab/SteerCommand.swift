import Exploration
import Lab
import Models
import TextForms

/// `synod lab steer`: a model in which the user takes the scheduler's place.
struct SteerCommand {
    static let usage = """
        usage: lab steer MODEL [--PARAMETER VALUE …] [--steps N.N…] [options]

        Step through a model, choosing each step yourself. The command prints the run so
        far, the steps that are possible next, and the outcomes that can still occur.
        For the parameters of the models, see check --help.

        options:
          --steps N.N…        Numbers of the steps to take, separated by dots.
          --states N          Maximum states to search for possible outcomes (default
                              \(states)). Use a small number for a quick response.
        \(RunOutput.help)

        """

    /// States that are looked at for what can still happen.
    static let states = 100_000

    let say: (String) -> Void
    let complain: (String) -> Void
    let isInterrupted: @Sendable () -> Bool

    /// Exit codes: 0, 1 where a property is broken, 2 for a wrong command line.
    func run(_ arguments: [String]) -> Int32 {
        guard let name = arguments.first, !arguments.asksForHelp else {
            say(Self.usage)
            let names: String = ModelCatalogue.entries.map(\.name).joined(separator: ", ")
            say(HelpText.wrapped("Models: \(names)."))
            return 0
        }
        do {
            let parameters = try ModelCatalogue.check(name: name).parameters.map {
                ($0.name, $0.kind == .flag)
            }
            var options = RunArguments()
            try RunArguments.table(parameters + [("steps", false), ("states", false)]).parse(
                arguments.dropFirst(), into: &options)
            let steps = options.values.removeValue(forKey: "steps") ?? ""
            let limit: String? = options.values.removeValue(forKey: "states")
            let states: Int =
                try limit.map { try OptionValue<Int>.number(from: 1).value($0, of: "--states") }
                ?? Self.states
            if limit != nil, options.output.form != nil {
                throw OptionError("--states has no effect with --format, which searches no states")
            }
            let model = try SteeredModel(name, options.values, steps: steps)
            let diagram = model.diagram
            try options.output.put(diagram, say: say)
            if options.output.form == nil {
                model.outlook(states: states, isInterrupted: isInterrupted).forEach(say)
            }
            return diagram.isKept == false ? 1 : 0
        } catch {
            return OptionError.refuse(error, command: "lab steer", complain: complain)
        }
    }
}
