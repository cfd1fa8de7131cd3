import ArgumentParser
import ChubbyProtocol
import CommandSupport
import FileAccess
import Glibc
import SynodClient

/// `synod chubby`: a cell's files and locks from a shell.
package struct ChubbyCommand: ParsableCommand {
    package static let configuration = CommandConfiguration(
        commandName: "synod chubby", abstract: "Read, write, lock and watch the files of a Chubby cell.",
        discussion:
            """
            A path has the form /ls/CELL/NAME, where /ls/local is the cell at --endpoints. A node \
            is a file or a directory. See docs/guides/chubby.md.
            """,
        subcommands: [
            Ls.self, Cat.self, Put.self, Mkdir.self, Rm.self, StatVerb.self, Acl.self, Lock.self, Check.self,
            WatchNode.self,
            Sessions.self, MirrorVerb.self,
        ])

    package init() {}

    struct Ls: ParsableCommand {
        static let configuration = CommandConfiguration(
            abstract: "List a directory.",
            usage: "synod chubby ls [<options>] [<path>]")
        @OptionGroup var options: CellOptions
        @Flag(name: .short, help: "Also print each node's length in bytes and its content generation.")
        var long = false
        @Argument(help: "Directory to list.") var path = "/ls/local"

        func run() throws {
            try options.run("chubby ls", for: path) { [path, long] cell in
                for child in try await cell.open(path).children() {
                    let length: String = child.stat.isConcealed ? "-" : "\(child.stat.length)"
                    let details = long ? "\(length)\t\(child.stat.contentGeneration)\t" : ""
                    writeAll(details + child.name + (child.stat.isDirectory ? "/\n" : "\n"), to: 1)
                }
            }
        }
    }

    struct Cat: ParsableCommand {
        static let configuration = CommandConfiguration(
            abstract: "Print the contents of a file.",
            usage: "synod chubby cat [<options>] <path>")
        @OptionGroup var options: CellOptions
        @Argument(help: "File to print.") var path: String

        func run() throws {
            try options.run("chubby cat", for: path) { [path] in
                writeAll(try await $0.open(path).read().contents, to: 1)
            }
        }
    }

    struct Put: ParsableCommand {
        static let configuration = CommandConfiguration(
            abstract: "Create a file or replace its contents.",
            usage: "synod chubby put [<options>] <path> [<contents>]")
        @OptionGroup var options: CellOptions
        @Option(
            help: """
                Write only if the file has this content generation. With 0, write only if the file \
                does not exist.
                """)
        var ifGeneration: Int64?
        @Option(help: "Write only if this sequencer is still valid.") var sequencer: Sequencer?
        @Argument(help: "File to write. Its directory must exist.") var path: String
        @Argument(help: "New contents of the file. Default: standard input.") var contents: String?

        func validate() throws {
            if ifGeneration == 0, sequencer != nil {
                throw ValidationError("--sequencer cannot be combined with --if-generation 0.")
            }
        }

        func run() throws {
            let bytes = try contents.map { Array($0.utf8) } ?? ProcessInput.bytes(of: "/dev/stdin")
            try options.run("chubby put", for: path) { [self] cell in
                guard let ifGeneration else { return try await cell.write(path, bytes, fencedBy: sequencer) }
                let file = try await cell.open(
                    path, for: .write, creating: ifGeneration == 0 ? .file(bytes, mustBeNew: true) : nil)
                try await file.setSequencer(sequencer)
                if !file.isCreated { try await file.write(bytes, ifGeneration: ifGeneration) }
            }
        }
    }

    struct Mkdir: ParsableCommand {
        static let configuration = CommandConfiguration(
            abstract: "Create a directory and any missing parents.",
            usage: "synod chubby mkdir [<options>] <path>")
        @OptionGroup var options: CellOptions
        @Argument(help: "Directory to create.") var path: String

        func run() throws {
            try options.run("chubby mkdir", for: path) { [path] in try await $0.makeDirectories(path) }
        }
    }

    struct Rm: ParsableCommand {
        static let configuration = CommandConfiguration(
            abstract: "Delete a file or a directory.",
            usage: "synod chubby rm [<options>] <path>")
        @OptionGroup var options: CellOptions
        @Flag(
            name: .short,
            help: """
                Delete a directory with all its contents. By default, a directory must be empty.
                """) var recursive = false
        @Argument(help: "File or directory to delete.") var path: String

        func run() throws {
            try options.run("chubby rm", for: path) { [path, recursive] cell in
                try await recursive ? cell.deleteTree(path) : cell.open(path, for: .write).delete()
            }
        }
    }

    struct StatVerb: ParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "stat", abstract: "Print the metadata of a node.",
            usage: "synod chubby stat [<options>] <path>")
        @OptionGroup var options: CellOptions
        @Argument(help: "File or directory to describe.") var path: String

        func run() throws {
            try options.run("chubby stat", for: path) { [path] cell in
                let stat = try await cell.open(path, for: []).stat()
                let lines = [
                    "kind: \(stat.isEphemeral ? "ephemeral " : "")\(stat.isDirectory ? "directory" : "file")",
                    "length: \(stat.isConcealed ? "-" : "\(stat.length)")",
                    "checksum: \(stat.isConcealed ? "-" : String(stat.checksum, radix: 16))",
                    "instance: \(stat.instance)",
                    "content generation: \(stat.contentGeneration)",
                    "lock generation: \(stat.lockGeneration)",
                    "acl generation: \(stat.accessGeneration)",
                    "acl: read=\(stat.access.read) write=\(stat.access.write) change=\(stat.access.change)",
                ]
                writeAll(lines.joined(separator: "\n") + "\n", to: 1)
            }
        }
    }

    struct Acl: ParsableCommand {
        static let configuration = CommandConfiguration(
            abstract: "Set the ACL names of a node.",
            usage: "synod chubby acl [<options>] <path>",
            discussion: """
                An ACL is a file in /ls/CELL/acl with one principal per line. The empty name allows \
                everyone. An ACL name that you omit keeps its value. ACLs need a cell with --chubby-ca-file.
                """)
        @OptionGroup var options: CellOptions
        @Option(help: "Name of the ACL for reading.") var read: String?
        @Option(help: "Name of the ACL for writing, locking and deleting.") var write: String?
        @Option(help: "Name of the ACL for changing the node's ACL names.") var change: String?
        @Argument(help: "File or directory to change.") var path: String

        func run() throws {
            try options.run("chubby acl", for: path) { [self] cell in
                let node = try await cell.open(path, for: .changeAccess)
                let stat = try await node.stat()
                let access = AccessLists(
                    read: read ?? stat.access.read, write: write ?? stat.access.write,
                    change: change ?? stat.access.change)
                try await node.setAccess(access, ifGeneration: stat.accessGeneration)
            }
        }
    }

    struct Lock: ParsableCommand {
        static let configuration = CommandConfiguration(
            abstract: "Hold a file's lock, optionally while a command runs.",
            usage: "synod chubby lock [<options>] <path> [-- <command> ...]",
            discussion:
                """
                Without a command, prints the sequencer and holds the lock until the process is \
                interrupted.

                A command gets the sequencer in SYNOD_SEQUENCER and the lock generation in \
                SYNOD_FENCE. The command and all its descendants get SIGTERM and then SIGKILL before \
                the lock can pass to another client.

                Exits with 75 if --try or --timeout ends the wait for the lock. The command has not \
                run then.
                """
        )
        @OptionGroup var options: CellOptions
        @Flag(help: "Acquire the lock in shared (reader) mode instead of exclusive mode.") var shared = false
        @Option(
            help: """
                Lock-delay: seconds for which the lock stays unavailable if this client's session \
                expires while it holds the lock. At most 60.
                """) var delay: UInt16 = 0
        @Option(help: "Seconds between SIGTERM and SIGKILL when the command must stop.") var grace: UInt16 =
            LockedJob.defaultGraceSeconds
        @Flag(name: .customLong("try"), help: "Exit with 75 instead of waiting if the lock is not available.")
        var triesOnce: Bool = false
        @Option(
            help: """
                Seconds to wait for the lock before exiting with 75, such as 0.5 or 30. 0 is the same as \
                --try. Default: no limit.
                """) var timeout: Double?
        @Argument(help: "File to lock. It is created if it does not exist.") var path: String
        @Argument(parsing: .postTerminator, help: "Command to run while the lock is held.") var command:
            [String] = []

        func validate() throws {
            guard let timeout else { return }
            guard !triesOnce else { throw ValidationError("--try cannot be combined with --timeout.") }
            guard (0...1e9).contains(timeout) else {
                throw ValidationError("--timeout must be from 0 to 1000000000 seconds, found \(timeout).")
            }
        }

        func run() throws {
            guard command.isEmpty else { return try ChubbyJobLock().run(self) }
            try options.run("chubby lock", for: path) { [self] cell in
                try await withLock(in: cell) { sequencer in
                    try ChubbyCommand.printLine("\(sequencer)")
                    while true { try await Task.sleep(for: .seconds(3600)) }
                }
            }
        }
    }

    struct Check: ParsableCommand {
        static let configuration = CommandConfiguration(
            abstract: "Check whether a sequencer is still valid.",
            usage: "synod chubby check [<options>] <sequencer>",
            discussion: """
                Exits with 0 if the lock is still held, and with 1 if it is not or the check fails.
                """)
        @OptionGroup var options: CellOptions
        @Argument(help: "Sequencer to check, as MODE:GENERATION:PATH.") var sequencer: Sequencer

        func run() throws {
            try options.run("chubby check", for: sequencer.path) { [sequencer] cell in
                guard try await cell.isValid(sequencer) else {
                    throw ClientError(.superseded, "\(sequencer) is no longer valid")
                }
            }
        }
    }

    struct WatchNode: ParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "watch", abstract: "Print the events of a node, one per line.",
            usage: "synod chubby watch [<options>] <path>")
        @OptionGroup var options: CellOptions
        @Argument(help: "File or directory to watch.") var path: String

        private static let names: [NodeEvent.Kinds: String] = [
            .contentsModified: "modified", .childAdded: "added", .childRemoved: "removed",
            .childModified: "modified",
            .lockAcquired: "locked", .failedOver: "fail-over", .handleInvalid: "gone",
        ]

        func run() throws {
            try options.run("chubby watch", for: path) { [path] cell in
                let node = try await cell.open(path, events: [.contentsModified, .children, .lockAcquired])
                try ChubbyCommand.printLine("watching \(node.path)")
                StandardStreams.whenOutputCloses { kill(getpid(), SIGPIPE) }
                for await event in node.events {
                    try ChubbyCommand.printLine("\(Self.names[event.kind] ?? "event") \(event.path)")
                }
                // Says why the events have ended.
                _ = try await node.stat()
            }
        }
    }

    struct Sessions: ParsableCommand {
        static let configuration = CommandConfiguration(
            abstract: "List the sessions of a cell.",
            usage: "synod chubby sessions [<options>] [<path>]")
        @OptionGroup var options: CellOptions
        @Argument(help: "Any path in the cell.") var path = "/ls/local"

        func run() throws {
            try options.run("chubby sessions", for: path) { cell in
                let rows = try await cell.perform(.listSessions).sessions.map {
                    "\($0.session)\t\($0.principal.debugDescription)\t\($0.leaseMillis / 1000)s\t\($0.handles)\t\($0.locks)\t\($0.cached)\n"
                }
                writeAll("session\tprincipal\tlease\thandles\tlocks\tcached\n" + rows.joined(), to: 1)
            }
        }
    }

    /// For a command that runs until it is stopped: it ends when its output fails.
    private static func printLine(_ line: String) throws {
        writeAll(line + "\n", to: 1)
        if let code: Int32 = StandardStreams.failureExitCode { throw ExitCode(code) }
    }
}

extension Sequencer: ExpressibleByArgument {}
