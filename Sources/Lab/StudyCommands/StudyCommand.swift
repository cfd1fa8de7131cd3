import TextForms

/// The commands that study the protocols. `synod` and the smaller program `synod-lab`, which needs no network stack,
/// take them from this one table.
package struct StudyCommand: Sendable {
    package let name: String
    /// A sentence for the list of commands.
    package let abstract: String
    /// Takes the arguments after the name; returns the exit code: 0 what was asked for holds, 1 it does not, 2 the
    /// command line is wrong, 3 a bound was reached, 130 somebody asked for the end.
    package let run: @Sendable ([String]) -> Int32

    package static let all = [
        StudyCommand(
            name: "check",
            abstract: "Model-check a protocol by exploring all reachable states.",
            run: {
                Interrupt.watch()
                return CheckProgram(say: Console.say) { Interrupt.isAsked }.run($0)
            }),
        StudyCommand(
            name: "simulate",
            abstract: "Run deterministic simulations with fault injection.",
            run: { SimulateProgram(say: Console.say).run($0) }),
        StudyCommand(
            name: "lab",
            abstract: "Run, steer and visualize protocol scenarios.",
            run: { LabCommand(say: Console.say, complain: Console.complain).run($0) }),
        StudyCommand(
            name: "linearizable",
            abstract: "Check whether a recorded history is linearizable.",
            run: { LinearizableProgram(say: Console.say, complain: Console.complain).run($0) }),
    ]

    /// The help of a program that has only these commands.
    package static func help(program: String) -> String {
        let commands: [String] = all.map { HelpText.entry($0.name, $0.abstract, column: 16) }
        return """
            usage: \(program) COMMAND …

            commands:
            \(commands.joined(separator: "\n"))

            Run \(program) COMMAND --help for the options of a command.
            """
    }

    /// Says in one line that there is no such command, and which one was probably meant. Returns the exit code.
    package static func refuse(_ name: String, program: String, others: [String]) -> Int32 {
        let hint = NearestName.hint(name, in: all.map(\.name) + others)
        Console.complain("\(program): unknown command \"\(name)\"\(hint); see \(program) help")
        return 2
    }

    package static func named(_ name: String) -> StudyCommand? { all.first { $0.name == name } }
}
