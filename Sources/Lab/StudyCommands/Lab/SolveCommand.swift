import Lab
import RunSolver
import SpaceTime
import TextForms

/// `synod lab solve`: the answers to a typed run.
struct SolveCommand {
    private enum Format: String, CaseIterable { case text, json, svg, html }

    private struct Settings {
        var topics: [Topic] = []
        var example: String?
        var format: Format = .text
        var isBlank: Bool = false
        var showsAllRuns: Bool = false
        var output = RunOutput()
    }

    private static var table: OptionTable<Settings> {
        let topics: String = Topic.allCases.map(\.rawValue).joined(separator: ", ")
        let examples: String = ExampleRuns.all.map(\.name).joined(separator: ", ")
        return OptionTable(
            [
                .value(
                    "--show", .choice(of: Topic.self),
                    "Topic to solve: \(topics). Can be repeated (default: all that apply)."
                ) { $0.topics.append($1) },
                .value("--example", .text("NAME"), "Solve a built-in run instead of FILE: \(examples).") {
                    $0.example = $1
                },
                .value(
                    "--format", .choice(of: Format.self),
                    "Output format: text, json, html, or svg for the diagram of one topic (default text)."
                ) { $0.format = $1 },
                .flag("--blank", "Leave the answers out of the SVG diagram.") { $0.isBlank = true },
                .flag("--runs", "Print a run for each outcome, even in a long list.") {
                    $0.showsAllRuns = true
                },
                .value("--out", .text("FILE"), "Write the output to FILE.") { $0.output.path = $1 },
            ], takesOperands: true)
    }

    private static var usage: String {
        """
        usage: lab solve FILE [options]

        Solve a run from an exercise sheet, with a reason for each answer. Use - as FILE
        for standard input. docs/guides/solving.md describes the format:

          P1: local a; b = send m1 to P2
          P2: c = receive m1
          cut X: a, c

        options:
        \(table.help)

        Exit codes: 0 solved, 2 invalid command line, or invalid or impossible run.
        """
    }

    let say: (String) -> Void
    let complain: (String) -> Void

    func run(_ arguments: [String]) -> Int32 {
        Self.table.run("lab solve", usage: Self.usage, arguments, Settings(), say, complain) {
            settings, paths in
            guard paths.count == (settings.example == nil ? 1 : 0) else {
                throw OptionError("expected either one FILE or --example")
            }
            guard settings.format == .svg || !settings.isBlank else {
                throw OptionError("--blank needs --format svg")
            }
            guard settings.format != .svg || settings.topics.count <= 1 else {
                throw OptionError("--format svg draws one topic, so give --show only once")
            }
            // The solver reports a run that is a little too long, with advice.
            let run: String =
                try settings.example.map(ExampleRuns.text)
                ?? FileText(paths[0] == "-" ? "/dev/stdin" : paths[0], bytesLimit: 2 * RunLimits.bytes)
                .text
            do {
                let solution = try Solution(run, topics: settings.topics)
                let text: String =
                    switch settings.format {
                    case .text:
                        (settings.example == nil ? "" : run + "\n\n")
                            + solution.text(showsAllRuns: settings.showsAllRuns)
                    case .json: solution.json + "\n"
                    case .svg: solution.sections[0].diagram(showsAnswers: !settings.isBlank).figure
                    case .html: SolutionHTML.page(run: run, solution.sections)
                    }
                try settings.output.put(text, summary: ["wrote \(settings.output.path ?? "")"], say: say)
                return 0
            } catch let error as RunError {
                complain("lab solve: \(settings.example ?? paths[0]): \(error)")
                return OptionError.exitCode
            }
        }
    }
}
