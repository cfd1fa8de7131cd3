import AdminAPI
import CommandSupport
import Glibc
import TextForms

/// `synod admin` or `synod migrate`.
package struct AdminCommand: Sendable {
    package static let admin = AdminCommand(
        program: "admin", abstract: "Inspect and maintain a cluster, whichever APIs it serves.",
        all: AdminSubcommand.all)
    package static let migrate = AdminCommand(
        program: "migrate",
        abstract: "Follow a running etcd, ZooKeeper, Consul or Synod cluster, and take over from it.",
        all: AdminSubcommand.migration)
    package static let standbyFlagNames: [String] = AdminSubcommand.standbyFlags.map(\.name)

    private let program: String
    package let abstract: String
    private let all: [AdminSubcommand]

    package var subcommands: [String] { all.map(\.name) }

    /// Returns the exit code: 1 if the operation failed, 2 if the command line is wrong.
    ///
    /// - Parameter prepare: may change the flags of the named command, or run it and return its exit code.
    package func run(
        _ arguments: [String], prepare: (String, inout AdminFlags) throws -> Int32? = { _, _ in nil }
    ) -> Int32 {
        signal(SIGPIPE, SIG_IGN)
        let asksForHelp: Bool =
            arguments.isEmpty || arguments == ["help"]
            || arguments.contains { ["-h", "-help", "--help"].contains($0) }
        do {
            let known: [String] =
                asksForHelp
                ? arguments.filter { !["-h", "-help", "--help", "help"].contains($0) } : arguments
            let parsed: (flags: AdminFlags, words: [String]) = try parse(known)
            let words: [String] = parsed.words
            var flags: AdminFlags = parsed.flags
            guard
                let command: AdminSubcommand = all.first(where: {
                    words.starts(with: $0.words)
                })
            else {
                guard asksForHelp else { throw unknown(words) }
                print(overview)
                return 0
            }
            guard !asksForHelp else {
                print(command.help)
                return 0
            }
            let operands: [String] = Array(words.dropFirst(command.words.count))
            try command.check(flags: flags.names, operands: operands)
            if let code: Int32 = try prepare(command.name, &flags) { return code }
            return try command.run(
                AdminInvocation(flags: flags, operands: operands, client: try AdminClient(flags)))
        } catch let error as UsageError {
            writeAll("synod \(program): \(error.message)\n", to: 2)
            return error.exitCode
        } catch {
            writeAll("synod \(program): \((error as? AdminFailure)?.message ?? "\(error)")\n", to: 2)
            return 1
        }
    }

    /// Flags may stand before, between and after the words. Everything after `--` is a word.
    private func parse(_ arguments: [String]) throws(UsageError) -> (flags: AdminFlags, words: [String]) {
        let known: [ServerFlag] = AdminSubcommand.sharedFlags + all.flatMap(\.flags)
        let end: Int = arguments.firstIndex(of: "--") ?? arguments.count
        var (flags, words): ([String: String], [String]) = ([:], [])
        var rest: [String] = Array(arguments[..<end])
        while !rest.isEmpty {
            let parsed: (values: [String: String], rest: [String]) = try GoSyntax.parse(rest, flags: known)
            flags.merge(parsed.values) { $1 }
            words += parsed.rest.prefix(1)
            rest = Array(parsed.rest.dropFirst())
        }
        return (AdminFlags(flags), words + arguments[end...].dropFirst())
    }

    private func unknown(_ words: [String]) -> UsageError {
        let family: [String] = subcommands.filter { $0.hasPrefix("\(words.first ?? "") ") }
        let hint: String =
            family.isEmpty
            ? NearestName.hint(words.first ?? "", in: subcommands)
            : "; expected \(family.joined(separator: ", "))"
        let problem: String =
            words.isEmpty ? "name a command" : "unknown command \"\(words.prefix(2).joined(separator: " "))\""
        return UsageError(message: "\(problem)\(hint); see synod \(program) --help", exitCode: 2)
    }

    private var overview: String {
        let commands: [String] = all.map { HelpText.entry($0.name, $0.abstract, column: 19) }
        return """
            usage: synod \(program) COMMAND [flags]

            \(HelpText.wrapped(abstract + " Without --data-dir or --endpoint, the command uses the only member that runs on this machine."))

            commands:
            \(commands.joined(separator: "\n"))

            flags:
            \(AdminSubcommand.help(for: AdminSubcommand.sharedFlags))

            Run synod \(program) COMMAND --help for the arguments of a command.
            """
    }
}
