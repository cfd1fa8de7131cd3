import FileAccess
import Glibc
import StudyCommands

/// `synod-lab check …`, `synod-lab simulate …`: what `synod` does apart from serving, in a program that builds in
/// seconds.
@main enum SynodLab {
    static func main() {
        StandardStreams.checkAtExit()
        let arguments = CommandLine.arguments.dropFirst()
        guard let name = arguments.first, !["--help", "-h", "help"].contains(name) else {
            puts(StudyCommand.help(program: "synod-lab"))
            exit(arguments.isEmpty ? 2 : 0)
        }
        guard let command = StudyCommand.named(name) else {
            exit(StudyCommand.refuse(name, program: "synod-lab", others: ["help"]))
        }
        exit(command.run(Array(arguments.dropFirst())))
    }
}
