import FileAccess
import Glibc
import StudyCommands

/// The binary `synod-lab`. `synod check`, `synod simulate`, `synod lab` and `synod linearizable` execute it.
@main enum SynodLab {
    static func main() {
        StandardStreams.checkAtExit()
        let arguments = CommandLine.arguments.dropFirst()
        guard let name = arguments.first, !["--help", "-h", "help"].contains(name) else {
            puts(StudyCommand.help(program: "synod-lab"))
            exit(arguments.isEmpty ? 2 : 0)
        }
        guard let command = StudyCommand.named(name) else {
            exit(StudyCommand.refuse(name, program: "synod-lab"))
        }
        exit(command.run(Array(arguments.dropFirst())))
    }
}
