import CommandSummaries
import TextForms

/// `synod lab …`: protocols to watch.
struct LabCommand {
    static let usage = """
        usage: lab list [--json]
               lab solve FILE [options]
               lab exercise TOPIC [options]
               lab export DIR [--sheets N]
               lab run SCENARIO [--PARAMETER VALUE …] \(RunOutput.usage)
               lab steer MODEL [--PARAMETER VALUE …] [--steps N.N…]
               lab serve [--listen HOST:PORT] [--states N]
               \(ViewProgram.usage)
               lab flp valence|adversary|ben-or [options]
               lab cos418 --topology F.top --events F.events [--delays F.txt]

        Run, steer and visualize protocol scenarios.

        commands:
          list      List the scenarios and their parameters.
          solve     Solve a run that you type in from an exercise sheet.
          exercise  Generate an exercise sheet from a seed.
          export    Write the concept pages and exercises as a static site.
          run       Run a scenario and print or draw its events.
          steer     Step through a model, choosing each step yourself.
          serve     Serve the scenarios and models as web pages.
          view      Print or draw a recorded run from journals or ShiViz logs.
          flp       Explore the FLP impossibility result and two ways around it.
          cos418    Run a test case from Princeton's COS 418 snapshot assignment.

        Run lab COMMAND --help for the options of a command.
        """

    static let names: [String] = CommandSummary.lab.subcommands

    let say: (String) -> Void
    let complain: (String) -> Void

    func run(_ arguments: [String]) -> Int32 {
        let rest = Array(arguments.dropFirst())
        switch arguments.first {
        case "list", "run": return ScenarioProgram(say: say, complain: complain).run(arguments)
        case "view": return ViewProgram(say: say, complain: complain).run(rest)
        case "solve": return SolveCommand(say: say, complain: complain).run(rest)
        case "exercise": return ExerciseCommand(say: say, complain: complain).run(rest)
        case "export": return ExportCommand(say: say, complain: complain).run(rest)
        case "flp":
            Interrupt.watch()
            return ImpossibilityProgram(say: say, complain: complain) { Interrupt.isAsked }.run(rest)
        case "steer":
            Interrupt.watch()
            return SteerCommand(say: say, complain: complain) { Interrupt.isAsked }.run(rest)
        case "serve": return LabServeCommand(say: say, complain: complain).run(rest)
        case "cos418": return Cos418Program(say: say, complain: complain).run(rest)
        case "help", "--help", "-h":
            say(Self.usage)
            return 0
        case let name?:
            let hint = NearestName.hint(name, in: Self.names + ["help"])
            complain("lab: unknown command \"\(name)\"\(hint); see lab --help")
            return 2
        case nil:
            complain("lab: expected a command: \(Self.names.joined(separator: ", ")); see lab --help")
            return 2
        }
    }
}
