import CommandSummaries
import TextForms

/// The commands of `synod-lab`.
package struct StudyCommand: Sendable {
    let summary: CommandSummary
    /// Takes the arguments after the name; returns the exit code: 0 what was asked for holds, 1 it does not, 2 the
    /// command line is wrong, 3 a bound was reached, 130 somebody asked for the end.
    package let run: @Sendable ([String]) -> Int32

    package static let all = [
        StudyCommand(
            summary: .check,
            run: {
                Interrupt.watch()
                return CheckProgram(say: Console.say) { Interrupt.isAsked }.run($0)
            }),
        StudyCommand(
            summary: .simulate,
            run: { SimulateProgram(say: Console.say).run($0) }),
        StudyCommand(
            summary: .lab,
            run: { LabCommand(say: Console.say, complain: Console.complain).run($0) }),
        StudyCommand(
            summary: .linearizable,
            run: { LinearizableProgram(say: Console.say, complain: Console.complain).run($0) }),
    ]

    /// The list of the commands.
    package static func help(program: String) -> String {
        let commands: [String] = all.map { HelpText.entry($0.summary.name, $0.summary.abstract, column: 16) }
        return """
            usage: \(program) COMMAND …

            commands:
            \(commands.joined(separator: "\n"))

            Run \(program) COMMAND --help for the options of a command.
            """
    }

    /// Says in one line that there is no such command, and which one was probably meant. Returns the exit code.
    package static func refuse(_ name: String, program: String) -> Int32 {
        Console.complain(CommandSummary.refusal(of: name, by: program, known: all.map(\.summary.name)))
        return 2
    }

    package static func named(_ name: String) -> StudyCommand? { all.first { $0.summary.name == name } }
}
