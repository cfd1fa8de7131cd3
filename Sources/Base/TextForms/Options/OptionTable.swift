/// The options of one command, and the parser that reads a command line with them.
///
///     let table = OptionTable<Sweep>([
///         .value("--seeds", .number(1...1000), "so many seeds (default 100)") { $0.seeds = $1 },
///         .flag("--trace", "print the whole trace of each run") { $0.printsTrace = true },
///     ])
///     return table.run("simulate", usage: "usage: …\n\(table.help)", arguments, Sweep(), say, complain) {
///         sweep, _ in sweep.run()
///     }
///
/// The parser applies options from left to right, so a later option overrides an earlier one.
package struct OptionTable<Settings> {
    package let rows: [OptionRow<Settings>]
    private let takesOperands: Bool
    private let commands: [String]

    /// - Parameters:
    ///   - takesOperands: whether words such as file names may stand among the options.
    ///   - commands: further words that a refusal may suggest, such as the names of subcommands.
    package init(_ rows: [OptionRow<Settings>], takesOperands: Bool = false, commands: [String] = []) {
        self.rows = rows
        self.takesOperands = takesOperands
        self.commands = commands
    }

    /// One entry for each option that has help, in two columns and wrapped.
    package var help: String {
        let lines = rows.filter { !$0.help.isEmpty }.map { row in
            (form: row.names[0] + (row.placeholder.map { " \($0)" } ?? ""), help: row.help)
        }
        let column: Int = min((lines.map(\.form.count).max() ?? 0) + 4, 26)
        return lines.map { HelpText.entry($0.form, $0.help, column: column) }.joined(separator: "\n")
    }

    /// Applies the options to `settings`, and returns the operands in their order.
    @discardableResult
    package func parse(
        _ arguments: some Sequence<String>, into settings: inout Settings
    ) throws(OptionError) -> [String] {
        var rest = Array(arguments)[...]
        var operands: [String] = []
        while let argument = rest.popFirst() {
            let name = String(argument.prefix { $0 != "=" })
            if let row = rows.first(where: { $0.names.contains(name) }) {
                let attached = name == argument ? nil : String(argument.dropFirst(name.count + 1))
                try row.apply(&settings, attached ?? (row.placeholder == nil ? nil : rest.popFirst()))
            } else if takesOperands, !argument.hasPrefix("--") {
                operands.append(argument)
            } else {
                let hint = NearestName.hint(name, in: rows.flatMap(\.names) + ["--help"] + commands)
                let problem: String =
                    name.hasPrefix("-") ? "unknown option \"\(name)\"" : "unexpected argument \"\(argument)\""
                throw OptionError(problem + hint)
            }
        }
        return operands
    }

    /// Runs a command: prints `usage` on request, or parses the arguments and calls `body` with the settings
    /// and the operands. An error of the parser or of `body` becomes one line and exit code 2.
    package func run(
        _ command: String, usage: @autoclosure () -> String, _ arguments: some Sequence<String>,
        _ defaults: Settings, _ say: (String) -> Void, _ complain: (String) -> Void,
        body: (Settings, [String]) throws -> Int32
    ) -> Int32 {
        let arguments = Array(arguments)
        if arguments.asksForHelp {
            say(usage())
            return 0
        }
        do {
            var settings = defaults
            let operands = try parse(arguments, into: &settings)
            return try body(settings, operands)
        } catch {
            return OptionError.refuse(error, command: command, complain: complain)
        }
    }
}

extension Collection<String> {
    /// Whether these arguments begin with `help`, or have `--help` or `-h` anywhere.
    package var asksForHelp: Bool { first == "help" || contains("--help") || contains("-h") }
}
