import ArgumentParser
import CommandBasics
import GroupService
import Hosting

/// `synod group snapshot`: the contents of a program's snapshot.
struct GroupSnapshotCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "synod group snapshot",
        abstract: "Print the process and channel states of a program's snapshot.",
        discussion: "Text is printed in quotes, and other data in hexadecimal.")

    @Argument(help: "A snapshot's directory, or a state directory, whose latest snapshot is printed.")
    var path: String
    @Flag(help: "Print whole states and messages, instead of their first 80 bytes.") var full: Bool = false

    func run() throws {
        do { print(try SnapshotListing.text(at: path, maxBytes: full ? .max : 80)) } catch {
            writeAll("synod group snapshot: \(GroupStatus.printable("\(error)"))\n", to: 2)
            throw ExitCode(1)
        }
    }
}
