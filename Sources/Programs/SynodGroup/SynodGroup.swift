import CommandBasics
import FileAccess
import Glibc

/// The binary `synod-group`. `synod group ARGUMENTS` executes it with the same arguments.
@main enum SynodGroup {
    static func main() {
        StandardStreams.checkAtExit()
        exit(run(Array(CommandLine.arguments.dropFirst())))
    }

    private static func run(_ arguments: [String]) -> Int32 {
        let rest = Array(arguments.dropFirst())
        switch arguments.first {
        case "status": return GroupStatusCommand.run(arguments: rest)
        case "go-on": return GoOnCommand.run(arguments: rest)
        case "snapshot": return GroupSnapshotCommand.run(arguments: rest)
        default: return GroupCommand.run(arguments: arguments)
        }
    }
}
