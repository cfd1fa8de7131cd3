import ArgumentParser
import ChubbyProtocol
import CommandSupport
import Glibc
import SynodClient

/// `synod chubby`: a cell's files and locks from a shell.
package struct ChubbyCommand: ParsableCommand {
    package static let configuration = CommandConfiguration(
        commandName: "synod chubby", abstract: "Read, write, lock and watch the files of a cell.",
        discussion:
            "A path is /ls/CELL/…, and /ls/local is the cell at --endpoints. See docs/guides/chubby.md.",
        subcommands: [
            Ls.self, Cat.self, Put.self, Mkdir.self, Rm.self, StatVerb.self, Acl.self, Lock.self, Check.self,
            WatchNode.self,
            Sessions.self, MirrorVerb.self,
        ])

    package init() {}

    struct Ls: ParsableCommand {
        static let configuration = CommandConfiguration(abstract: "List a directory.")
        @OptionGroup var options: CellOptions
        @Flag(name: .short, help: "With each node's length and content generation.") var long = false
        @Argument var path = "/ls/local"

        func run() throws {
            try options.run("chubby ls", for: path) { [path, long] cell in
                for child in try await cell.open(path).children() {
                    let details = long ? "\(child.stat.length)\t\(child.stat.contentGeneration)\t" : ""
                    writeAll(details + child.name + (child.stat.isDirectory ? "/\n" : "\n"), to: 1)
                }
            }
        }
    }

    struct Cat: ParsableCommand {
        static let configuration = CommandConfiguration(abstract: "Print a file as it is.")
        @OptionGroup var options: CellOptions
        @Argument var path: String

        func run() throws {
            try options.run("chubby cat", for: path) { [path] in
                writeAll(try await $0.open(path).read().contents, to: 1)
            }
        }
    }

    struct Put: ParsableCommand {
        static let configuration = CommandConfiguration(abstract: "Create a file or replace its contents.")
        @OptionGroup var options: CellOptions
        @Option(help: "Only if the file has this content generation; 0 if it must not be there.")
        var ifGeneration: Int64?
        @Option(help: "Only while the lock of this sequencer is held.") var sequencer: Sequencer?
        @Argument var path: String
        @Argument(help: "Without it, the standard input.") var contents: String?

        func validate() throws {
            if ifGeneration == 0, sequencer != nil {
                throw ValidationError("--sequencer does not go with --if-generation 0.")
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
            abstract: "Create a directory, and those above it that are missing.")
        @OptionGroup var options: CellOptions
        @Argument var path: String

        func run() throws {
            try options.run("chubby mkdir", for: path) { [path] in try await $0.makeDirectories(path) }
        }
    }

    struct Rm: ParsableCommand {
        static let configuration = CommandConfiguration(abstract: "Delete a file or an empty directory.")
        @OptionGroup var options: CellOptions
        @Flag(name: .short, help: "With all that is below it.") var recursive = false
        @Argument var path: String

        func run() throws {
            try options.run("chubby rm", for: path) { [path, recursive] cell in
                try await recursive ? cell.deleteTree(path) : cell.open(path, for: .write).delete()
            }
        }
    }

    struct StatVerb: ParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "stat", abstract: "Print what is known of a node.")
        @OptionGroup var options: CellOptions
        @Argument var path: String

        func run() throws {
            try options.run("chubby stat", for: path) { [path] cell in
                let stat = try await cell.open(path, for: []).stat()
                let lines = [
                    "kind: \(stat.isEphemeral ? "ephemeral " : "")\(stat.isDirectory ? "directory" : "file")",
                    "length: \(stat.length)",
                    "checksum: \(String(stat.checksum, radix: 16))", "instance: \(stat.instance)",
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
            abstract: "Name a node's access lists: files in /ls/CELL/acl, or \"\" for everybody.")
        @OptionGroup var options: CellOptions
        @Option var read: String?
        @Option var write: String?
        @Option var change: String?
        @Argument var path: String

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
            abstract: "Hold a file's lock while a command runs, or until a signal comes.",
            discussion:
                "The command finds the sequencer in SYNOD_SEQUENCER and its generation in SYNOD_FENCE. "
                + "The command and all its descendants get SIGTERM and then SIGKILL before the lock can pass "
                + "to another client."
        )
        @OptionGroup var options: CellOptions
        @Flag(help: "Together with other readers.") var shared = false
        @Option(help: "Seconds for which nobody gets the lock if this client fails with it.") var delay:
            UInt16 = 0
        @Option(help: "Seconds between SIGTERM and SIGKILL when the command has to stop.") var grace: UInt16 =
            LockedJob.defaultGraceSeconds
        @Argument var path: String
        @Argument(parsing: .postTerminator) var command: [String] = []

        func run() throws {
            guard command.isEmpty else { return try ChubbyJobLock().run(self) }
            try options.run("chubby lock", for: path) { [self] cell in
                try await cell.withLock(path, shared: shared, lockDelay: .seconds(delay)) {
                    sequencer -> Void in
                    writeAll("\(sequencer)\n", to: 1)
                    while true { try await Task.sleep(for: .seconds(3600)) }
                }
            }
        }
    }

    struct Check: ParsableCommand {
        static let configuration = CommandConfiguration(
            abstract: "End with 0 if a sequencer's lock is still held, and with 1 if not.")
        @OptionGroup var options: CellOptions
        @Argument var sequencer: Sequencer

        func run() throws {
            try options.run("chubby check", for: sequencer.path) { [sequencer] cell in
                guard try await cell.isValid(sequencer) else {
                    throw ClientError(.superseded, "\(sequencer) is not valid any more")
                }
            }
        }
    }

    struct WatchNode: ParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "watch", abstract: "Print a node's events, one on each line.")
        @OptionGroup var options: CellOptions
        @Argument var path: String

        private static let names: [NodeEvent.Kinds: String] = [
            .contentsModified: "modified", .childAdded: "added", .childRemoved: "removed",
            .childModified: "modified",
            .lockAcquired: "locked", .failedOver: "fail-over", .handleInvalid: "gone",
        ]

        func run() throws {
            try options.run("chubby watch", for: path) { [path] cell in
                let node = try await cell.open(path, events: [.contentsModified, .children, .lockAcquired])
                writeAll("watching \(node.path)\n", to: 1)
                for await event in node.events {
                    writeAll("\(Self.names[event.kind] ?? "event") \(event.path)\n", to: 1)
                }
                // Says why the events have ended.
                _ = try await node.stat()
            }
        }
    }

    struct Sessions: ParsableCommand {
        static let configuration = CommandConfiguration(abstract: "List the cell's sessions.")
        @OptionGroup var options: CellOptions
        @Argument var path = "/ls/local"

        func run() throws {
            try options.run("chubby sessions", for: path) { cell in
                let rows = try await cell.perform(.listSessions).sessions.map {
                    "\($0.session)\t\($0.principal.debugDescription)\t\($0.leaseMillis / 1000)s\t\($0.handles)\t\($0.locks)\t\($0.cached)\n"
                }
                writeAll("session\tprincipal\tlease\thandles\tlocks\tcached\n" + rows.joined(), to: 1)
            }
        }
    }
}

extension Sequencer: ExpressibleByArgument {}
