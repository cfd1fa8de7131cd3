import Lab
import SpaceTime
import TextForms

/// `synod lab view`: a run that was written down, by real processes or by the laboratory.
///
/// Exit codes: 0, or 1 where the run says that its promise was not kept; 2 wrong command line or files.
struct ViewProgram {
    static let usage = "lab view FILE … \(RunOutput.usage)"

    private static let help = """

        Print or draw a recorded run. Each FILE is the journal of a process, a ShiViz
        log, or the output of lab run --format json.

        options:
        \(RunOutput.help)

        options for ShiViz logs:
          --expression REGEX  Pattern of an event, with the named groups host, clock and
                              event. By default, it is read from the first line of the
                              file or inferred from the layout.
          --delimiter REGEX   Pattern of the line between two executions. Its named
                              group trace names the next execution. By default, it is
                              read from the second line of the file, or is === NAME ===.
          --execution N|NAME  Execution to show (default: the first).
        """

    private let say: (String) -> Void
    private let complain: (String) -> Void

    init(say: @escaping (String) -> Void, complain: @escaping (String) -> Void) {
        self.say = say
        self.complain = complain
    }

    func run(_ arguments: [String]) -> Int32 {
        let known = ["expression", "delimiter", "execution"]
        let table = RunArguments.table(known.map { ($0, false) }, takesFiles: true)
        let usage = "usage: \(Self.usage)\n\(Self.help)"
        return table.run("lab view", usage: usage, arguments, RunArguments(), say, complain) {
            options, paths in
            guard !paths.isEmpty else { throw OptionError("expected at least one FILE") }
            let output = options.output
            let reader = RunReader(
                expression: options.values["expression"], delimiter: options.values["delimiter"],
                execution: options.values["execution"])
            var (run, remarks) = try reader.read(paths.map { ($0, try FileText($0).text) })
            let words =
                paths + known.flatMap { name in options.values[name].map { ["--\(name)", $0] } ?? [] }
            run.command = run.command ?? "synod lab view \(words.map(Self.forShell).joined(separator: " "))"
            if run.notes.concepts.isEmpty {
                run.notes.concepts = run.cuts.isEmpty ? [.timestamps] : .snapshots
            }
            try output.put(run, say: say)
            // A picture or JSON goes down a pipe, where the user would miss the remarks.
            if output.path == nil, (output.form ?? .text) != .text {
                for remark in remarks { complain("lab view: \(remark)") }
            }
            return run.isKept == false ? 1 : 0
        }
    }

    private static func forShell(_ word: String) -> String {
        let isPlain =
            !word.isEmpty && word.allSatisfy { $0.isLetter || $0.isNumber || "-_./:,+@=".contains($0) }
        return isPlain ? word : "'\(word.replacing("'", with: "'\\''"))'"
    }
}
