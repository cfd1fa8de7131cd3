import ArgumentParser
import CommandBasics
import GRPC
import GroupService
import Hosting

/// `synod group status`: the groups of one sidecar, as its members see them.
struct GroupStatusCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "synod group status",
        abstract: "Show the members of a group, and which of them holds it up.",
        discussion: """
            LAG is the number of the local member's multicasts that a member is not known to have delivered. \
            To see why a member is stalled, run this command against that member's own sidecar.
            """)

    @Argument(help: "Name of the group. By default, all groups of the sidecar are shown.") var group: String?
    @Option(help: "gRPC address (HOST:PORT) of the synod group sidecar.")
    var at: HostAddress = "127.0.0.1:7100"

    func run() throws {
        do { print(try GroupStatus.fetch(group ?? "", at: at)) } catch {
            let reason = (error as? GRPCStatus).map { "\(at): \(GroupStatus.printable($0.message))" }
            writeAll(
                "synod group status: \(reason ?? "no response from a synod group sidecar at \(at)")\n", to: 2)
            throw ExitCode(1)
        }
    }
}
