import LongWork
import SpaceTime
import TextForms

/// `synod lab view`: a run that was written down, by real processes or by the laboratory.
///
/// Exit codes: 0, or 1 where the run says that its promise was not kept; 2 wrong command line or files.
public struct ViewProgram {
    public static let usage = "lab view FILE … \(RunOutput.usage)"

    private static let help = """
        Each file is the journal of a process, a log for ShiViz, or a run as lab run --format json writes it.
        For logs:
          --expression REGEX   what an event is, with the groups host, clock and event, as ShiViz takes it;
                               otherwise the first line of a file says it, or its layout shows it
          --delimiter REGEX    the line between two executions, whose group trace names the next; otherwise
                               the second line of a file says it, or it is === NAME ===
          --execution N|NAME   which of several is shown (the first)
        """

    private let say: (String) -> Void
    private let complain: (String) -> Void

    public init(say: @escaping (String) -> Void, complain: @escaping (String) -> Void) {
        self.say = say
        self.complain = complain
    }

    public func run(_ arguments: [String]) -> Int32 {
        if arguments.first == "help" || arguments.contains("--help") || arguments.contains("-h") {
            say("usage: \(Self.usage)")
            say(Self.help)
            return 0
        }
        do {
            var options = try TypedOptions(arguments, takesFiles: true)
            let output = try options.takeOutput()
            let known = ["expression", "delimiter", "execution"]
            if let other = options.values.keys.filter({ !known.contains($0) }).min() {
                let names = (known + ["format", "out"]).map { "--\($0)" }
                throw ScenarioError(
                    "--\(other) is no option of view\(NearestName.hint("--\(other)", in: names))")
            }
            let paths = options.files
            guard !paths.isEmpty else { throw ScenarioError("name the files of a run") }
            let reader = RunReader(
                expression: options.values["expression"], delimiter: options.values["delimiter"],
                execution: options.values["execution"])
            var (run, remarks) = try reader.read(paths.map { ($0, try FileText($0).text) })
            let words =
                paths + known.flatMap { name in options.values[name].map { ["--\(name)", $0] } ?? [] }
            run.command = run.command ?? "synod lab view \(words.map(Self.forShell).joined(separator: " "))"
            try output.put(run, say: say)
            // What goes down a pipe is read by nobody.
            if output.path == nil, output.form != .text {
                for remark in remarks { complain("lab view: \(remark)") }
            }
            return run.isKept == false ? 1 : 0
        } catch {
            complain("lab view: \(error); see lab view --help")
            return 2
        }
    }

    private static func forShell(_ word: String) -> String {
        let isPlain =
            !word.isEmpty && word.allSatisfy { $0.isLetter || $0.isNumber || "-_./:,+@=".contains($0) }
        return isPlain ? word : "'\(word.replacing("'", with: "'\\''"))'"
    }
}
