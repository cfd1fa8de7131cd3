import TextForms

/// `synod lab …`: protocols to watch.
struct LabCommand {
    static let usage = """
        \(ScenarioProgram.usage)
               lab steer MODEL [--PARAMETER VALUE …] [--steps N.N…]
                                                     take the scheduler's place, step by step
               lab serve [--listen HOST:PORT]        the same in a browser, and every scenario
               \(ViewProgram.usage)
               lab flp valence|adversary|ben-or …    why consensus is impossible, and what helps
               lab cos418 --topology F.top --events F.events [--delays F.txt]
                                                     snapshots of the runs of a Princeton course, in its format
        """

    private static let names = ["list", "run", "steer", "serve", "view", "flp", "cos418"]

    let say: (String) -> Void
    let complain: (String) -> Void

    func run(_ arguments: [String]) -> Int32 {
        let rest = Array(arguments.dropFirst())
        switch arguments.first {
        case "list", "run": return ScenarioProgram(say: say, complain: complain).run(arguments)
        case "view": return ViewProgram(say: say, complain: complain).run(rest)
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
            complain("lab: there is no \"\(name)\"\(hint); see lab --help")
            return 2
        case nil:
            complain("lab: name what to watch: \(Self.names.joined(separator: ", ")); see lab --help")
            return 2
        }
    }
}
