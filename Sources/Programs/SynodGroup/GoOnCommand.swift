import ArgumentParser
import CommandBasics
import GRPC
import GroupService
import Hosting

/// `synod group go-on`: an operator's word that the members that a group waits for are gone.
struct GoOnCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "synod group go-on",
        abstract: "Make a blocked group continue without its unreachable members.",
        discussion: """
            Of the members that respond, the one with the latest state re-creates the group. Use this only \
            if the others are down. If they are running behind a network partition, there are then two \
            groups, and one loses its state when the partition heals.

            With state directories, more than half of the seeds must be running, with empty directories where \
            theirs are lost. The group loses the multicasts that only the absent members have.
            """)

    @Argument(help: "Name of the group or program.") var group: String
    @Option(help: "gRPC address (HOST:PORT) of the synod group sidecar of a surviving member.")
    var at: HostAddress = "127.0.0.1:7100"

    func run() throws {
        let status: GRPCStatus
        do { status = try GroupServer.tellToGoOn(group, at: at) } catch {
            writeAll("synod group go-on: no response from a synod group sidecar at \(at)\n", to: 2)
            throw ExitCode(1)
        }
        guard status.code == .ok else {
            writeAll("synod group go-on: \(at): \(status.message)\n", to: 2)
            throw ExitCode(1)
        }
        print("\(group) continues with the members that respond")
    }
}
