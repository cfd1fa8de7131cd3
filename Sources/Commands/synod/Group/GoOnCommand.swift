import ArgumentParser
import CommandSupport
import GRPC
import GroupService
import Hosting
import Runtime

/// `synod group go-on`: an operator's word that the members that a group waits for are gone.
struct GoOnCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "synod group go-on",
        abstract: "Have a group that waits go on with the members that are left.",
        discussion: """
            Of those who answer, the one with the latest state founds the group again. If the others are only cut off there are two \
            groups then, and one of them yields when they meet.
            """)

    @Argument(help: "The name of the group, or of the program.") var group: String
    @Option(help: "Where the synod group of a survivor serves: HOST:PORT.")
    var at: HostAddress = "127.0.0.1:7100"

    func run() throws {
        let status: GRPCStatus
        do { status = try GroupServer.tellToGoOn(group, at: at) } catch {
            writeAll("synod group go-on: no synod group answers at \(at)\n", to: 2)
            throw ExitCode(1)
        }
        guard status.code == .ok else {
            writeAll("synod group go-on: \(at): \(status.message)\n", to: 2)
            throw ExitCode(1)
        }
        print("\(group) goes on")
    }
}
