import AdminCLI
import ArgumentParser
import CJemalloc
import ChubbyCLI
import ChubbyProxy
import CommandSummaries
import CommandSupport
import ConsulAgent
import ConsulCLI
import FileAccess
import Glibc
import ServerCommands
import ServerConfiguration
import ServerHost
import TextForms

/// The command. `serve` reads its flags as etcd does; a link named `etcd` is `serve` with etcd's names, one named `etcdutl`
/// deals with snapshots as etcd's tool does, one named `zkServer.sh` starts and asks a server as Apache's script does, and
/// one named `consul` starts and asks a server as HashiCorp's program does.
@main
enum Synod {
    static func main() {
        StandardStreams.checkAtExit()
        guard !CommandLine.arguments.isEmpty else {
            writeAll(
                "synod: cannot read its command line, as /proc is not mounted: mount -t proc proc /proc\n",
                to: 2)
            exit(1)
        }
        if let problem: String = ProcessInput.invalidText {
            writeAll("synod: \(problem)\n", to: 2)
            exit(2)
        }
        let invokedAs = CommandLine.arguments[0].split(separator: "/").last.map(String.init) ?? "synod"
        let arguments = Array(CommandLine.arguments.dropFirst())
        if CommandLine.arguments.starts(with: JobWatchdog.command) {
            exit(JobWatchdog.run(Array(arguments.dropFirst())))
        }
        if invokedAs == "etcd" { ServeCommand(personality: .etcd).run(arguments) }
        if invokedAs == "etcdutl" { exit(SnapshotCommand.runAsTool(arguments)) }
        if invokedAs == "consul" { exit(ConsulCommand.run(arguments)) }
        if ["zkServer.sh", "zkServer"].contains(invokedAs) { exit(ServerScript.run(arguments)) }
        exit(run(arguments))
    }

    private static func run(_ arguments: [String]) -> Int32 {
        guard let name = arguments.first else {
            print(help)
            return 0
        }
        let rest = Array(arguments.dropFirst())
        switch name {
        case "help", "--help", "-h":
            guard let about = rest.first, Subcommand.named(about) != nil || about != "help" else {
                print(help)
                return 0
            }
            return run([about, "--help"])
        case "--version", "-version": return run(["version"] + rest)
        default:
            guard let command = Subcommand.named(name) else {
                let refusal = CommandSummary.refusal(of: name, by: "synod", known: Subcommand.all.map(\.name))
                writeAll(refusal + "\n", to: 2)
                return 2
            }
            return command.run(rest)
        }
    }

    private static var help: String {
        let width = (Subcommand.all.map(\.name.count).max() ?? 0) + 2
        let lines = Subcommand.all.map { HelpText.entry($0.name, $0.abstract, column: width + 2) }
        return """
            \(Versions.line)

            usage: synod COMMAND …

            \(lines.joined(separator: "\n"))

            Run synod COMMAND --help for the arguments and flags of a command.
            """
    }
}

/// What `synod` can do: this is the one list of it.
struct Subcommand: Sendable {
    let name: String
    /// A sentence for the list.
    let abstract: String
    /// The command's own subcommands, such as `kv put`, for shell completion. Listing them takes reflection, for which
    /// other commands should not pay at every start.
    private let subcommands: @Sendable () -> [String]
    /// Takes the arguments after the name; returns the exit code.
    let run: @Sendable ([String]) -> Int32
    /// The binary that implements the command, unless `synod` does so itself.
    private(set) var sibling: SiblingProgram?

    init(
        name: String, abstract: String, subcommands: @autoclosure @escaping @Sendable () -> [String] = [],
        run: @escaping @Sendable ([String]) -> Int32
    ) {
        (self.name, self.abstract, self.subcommands, self.run) = (name, abstract, subcommands, run)
    }

    /// A command that executes `sibling` with `leadingArguments`, followed by the command's own arguments.
    private init(_ summary: CommandSummary, in sibling: SiblingProgram, leadingArguments: [String]) {
        self.init(
            name: summary.name, abstract: summary.abstract, subcommands: summary.subcommands,
            run: { sibling.execute(leadingArguments + $0, for: summary.name) })
        self.sibling = sibling
    }

    static let all: [Subcommand] =
        [
            Subcommand(
                name: "serve", abstract: "Start a server. Takes etcd's flags and Synod's own.",
                run: { ServeCommand(personality: .synod).run($0) }),
            Subcommand(
                name: "admin", abstract: AdminCommand.admin.abstract,
                subcommands: AdminCommand.admin.subcommands,
                run: { AdminCommand.admin.run($0) }),
            Subcommand(
                name: "migrate", abstract: AdminCommand.migrate.abstract,
                subcommands: AdminCommand.migrate.subcommands, run: { MigrateCommand.run($0) }),
            Subcommand(
                name: "leave", abstract: LeaveCommand.configuration.abstract,
                run: { LeaveCommand.run(arguments: $0) }),
            Subcommand(
                name: "zookeeper", abstract: ZooKeeperCommand.abstract, run: { ZooKeeperCommand.run($0) }),
            Subcommand(name: "agent", abstract: AgentCommand.abstract, run: { AgentCommand.run($0) }),
            Subcommand(
                name: "consul", abstract: ConsulCommand.abstract,
                subcommands: ["agent", "validate", "version"] + ConsulVerb.all.map(\.name),
                run: { ConsulCommand.run($0) }
            ),
            Subcommand(
                name: "chubby", abstract: ChubbyCommand.configuration.abstract,
                subcommands: ChubbyCommand.configuration.subcommands.map { $0._commandName },
                run: { ChubbyCommand.run(arguments: $0) }),
            Subcommand(
                name: "proxy", abstract: ProxyCommand.configuration.abstract,
                run: { ProxyCommand.run(arguments: $0) }),
            Subcommand(
                name: "cluster", abstract: Cluster.configuration.abstract, run: { Cluster.run(arguments: $0) }
            ),
            Subcommand(.group, in: .group, leadingArguments: []),
            Subcommand(
                name: "backup", abstract: FileCommand.backup.abstract, subcommands: ["verify"],
                run: { FileCommand.runBackup($0) }),
            Subcommand(
                name: "restore", abstract: FileCommand.restore(as: .synod).abstract,
                run: { FileCommand.restore(as: .synod).run($0) }),
            Subcommand(
                name: "snapshot", abstract: SnapshotCommand.abstract, subcommands: ["restore", "status"],
                run: { SnapshotCommand.run($0) }),
        ]
        + CommandSummary.labCommands.map { Subcommand($0, in: .lab, leadingArguments: [$0.name]) }
        + [
            Subcommand(
                name: "completions", abstract: CompletionsCommand.abstract,
                subcommands: ["bash", "fish", "zsh"], run: { CompletionsCommand.run($0) }),
            printing("man", ManPage.abstract) { try ManPage.text() },
            printing("flags", "Print the flag reference in Markdown.") { FlagHelp.markdown },
            printing("version", "Print the version.") { Versions.line + "\n" },
        ]

    /// The words that select this command and each of its subcommands.
    var paths: [[String]] {
        [[name]] + subcommands().map { [name] + $0.split(separator: " ").map(String.init) }
    }

    static func named(_ name: String) -> Subcommand? { all.first { $0.name == name } }

    /// A command without parameters.
    private static func printing(
        _ name: String, _ abstract: String, _ text: @escaping @Sendable () throws -> String
    ) -> Subcommand {
        Subcommand(name: name, abstract: abstract) { arguments in
            switch arguments.first {
            case nil:
                do { print(try text(), terminator: "") } catch {
                    writeAll("synod \(name): \((error as? UsageError)?.message ?? "\(error)")\n", to: 2)
                    return 1
                }
            case "--help", "-h", "help": print("usage: synod \(name)\n\n\(abstract)")
            case let other?:
                writeAll("synod \(name): unexpected argument \"\(other)\"; this command takes none\n", to: 2)
                return 2
            }
            return 0
        }
    }
}
