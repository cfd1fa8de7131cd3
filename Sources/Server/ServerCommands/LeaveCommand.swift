import ArgumentParser
import CommandSupport
import Runtime

/// `synod leave`.
package struct LeaveCommand: ParsableCommand {
    package static let configuration = CommandConfiguration(
        commandName: "synod leave",
        abstract: "Remove a running member from its cluster and stop it.",
        discussion: """
            Run this command on the member's machine, as root or as the owner of its data \
            directory. It works whichever APIs the member serves.

            A leader first transfers the leadership. The member refuses to leave if it is the \
            last voter, or if the others would have no quorum. After leaving it exits with code \
            0, and does not start again until you delete its data directory.
            """)

    package init() {}

    @Option(help: ArgumentHelp("Data directory of the running member.", valueName: "path"))
    var dataDir: String

    package func run() throws {
        do {
            try LeaveSocket.leave(directory: dataDir)
        } catch {
            writeAll("synod leave: \(error)\n", to: 2)
            throw ExitCode.failure
        }
        print("the member in \(dataDir) has left the cluster")
    }
}
