import Lab
import RunSolver
import TextForms

/// `synod lab exercise`: an exercise sheet from a seed.
struct ExerciseCommand {
    private enum Format: String, CaseIterable { case text, svg, html }

    private struct Settings {
        var seed: Int = 1
        var format: Format = .text
        var showsAnswers: Bool = false
        var output = RunOutput()
    }

    private static var table: OptionTable<Settings> {
        OptionTable(
            [
                .value("--seed", .number(Exercise.seeds), "Seed that determines the sheet (default 1).") {
                    $0.seed = $1
                },
                .value(
                    "--format", .choice(of: Format.self),
                    """
                    Output format: text, svg for the diagram and the questions, or html for a page that \
                    checks answers (default text).
                    """
                ) { $0.format = $1 },
                .flag("--answers", "Write the answer key instead of the blank sheet.") {
                    $0.showsAnswers = true
                },
                .value("--out", .text("FILE"), "Write the sheet to FILE.") { $0.output.path = $1 },
            ], takesOperands: true)
    }

    private static var topics: String { Topic.allCases.map(\.rawValue).joined(separator: ", ") }

    private static var usage: String {
        """
        usage: lab exercise TOPIC [options]

        \(HelpText.wrapped("Generate an exercise sheet. Topics: \(topics)."))

        options:
        \(table.help)
        """
    }

    let say: (String) -> Void
    let complain: (String) -> Void

    func run(_ arguments: [String]) -> Int32 {
        Self.table.run("lab exercise", usage: Self.usage, arguments, Settings(), say, complain) {
            settings, words in
            guard words.count == 1 else { throw OptionError("expected one topic: \(Self.topics)") }
            let exercise = try Exercise(Topic(named: words[0]), seed: settings.seed)
            let text: String =
                switch settings.format {
                case .text: exercise.text(showsAnswers: settings.showsAnswers)
                case .svg: exercise.svg(showsAnswers: settings.showsAnswers)
                case .html:
                    settings.showsAnswers
                        ? SolutionHTML.page(run: exercise.run, [exercise.section])
                        : ExercisePage.html(exercise)
                }
            try settings.output.put(text, summary: ["wrote \(settings.output.path ?? "")"], say: say)
            return 0
        }
    }
}
