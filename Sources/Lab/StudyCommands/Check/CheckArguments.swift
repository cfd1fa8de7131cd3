import ModelChecking
import Models
import TextForms

/// The options of `check`: the parameters of a model, and how the checker searches it.
struct CheckArguments {
    /// The model's parameters as the user typed them, by name.
    private(set) var parameters: [String: String] = [:]
    private(set) var printsJSON = false
    /// Whether the JSON has the counterexample step by step, with the changes of each step.
    private(set) var printsSteps = false
    /// Whether a line on the terminal says how far the search is.
    private(set) var showsProgress = true
    private var search = CheckOptions()
    private var walks = (count: 1000, length: 1000, seed: UInt64(1), isAskedFor: false)

    /// `workers` and `memoryBytes` are the defaults for this machine.
    init(workers: Int, memoryBytes: Int) {
        search.workers = workers
        search.memoryBytes = memoryBytes
    }

    var options: CheckOptions {
        var options = search
        if walks.isAskedFor {
            options.strategy = .randomWalks(count: walks.count, length: walks.length, seed: walks.seed)
        }
        return options
    }

    /// The parameters of one model, and the options that every search has.
    static func table(for parameters: [ModelCatalogue.Parameter]) -> OptionTable<Self> {
        let ofModel = parameters.map { parameter -> OptionRow<Self> in
            let name = parameter.name
            return parameter.kind == .flag
                ? .flag("--\(name)") { $0.parameters[name] = "yes" }
                : .value("--\(name)", .text("VALUE")) { $0.parameters[name] = $1 }
        }
        return OptionTable(ofModel + rows)
    }

    private static var rows: [OptionRow<Self>] {
        let count = OptionValue<Int>.number(from: 0)
        return [
            .value("--workers", .number(1...256), "Number of threads (default: one for each core).") {
                $0.search.workers = $1
            },
            .value(
                "--memory", .bytes, "Memory limit, such as 512M (default: 3/4 of physical memory)."
            ) {
                $0.search.memoryBytes = $1
            },
            .value("--max-states", count, "Stop after N distinct states.") {
                $0.search.statesLimit = $1
            },
            .value("--max-depth", count, "Do not follow a path beyond N states.") {
                $0.search.depthLimit = $1
            },
            .flag("--exact-states", "Store full states, to rule out fingerprint collisions.") {
                $0.search.keepsStates = true
            },
            .flag("--depth-first", "Search depth-first, with one thread.") {
                $0.search.strategy = .depthFirst
            },
            .flag("--random-walks", "Sample random paths instead of exploring all states.") {
                $0.walks.isAskedFor = true
            },
            .value("--walks", count, "Number of random walks (default 1000).") { $0.walks.count = $1 },
            .value("--walk-length", count, "Maximum steps in a random walk (default 1000).") {
                $0.walks.length = $1
            },
            .value("--seed", .seed, "Seed for the random walks (default 1).") { $0.walks.seed = $1 },
            .flag("--json", "Print the result as JSON.") { $0.printsJSON = true },
            .flag("--trace-json", "Print JSON that includes the changes in each counterexample step.") {
                ($0.printsJSON, $0.printsSteps) = (true, true)
            },
            .flag("--quiet", "Do not show progress.") { $0.showsProgress = false },
        ]
    }

    static var usage: String {
        let models: [String] = ModelCatalogue.entries.flatMap { (entry: ModelCatalogue.Entry) -> [String] in
            [HelpText.entry(entry.name, entry.summary, column: 26)] + entry.parameters.map(help(of:))
        }
        return """
            usage: check MODEL [--PARAMETER VALUE …] [options]
                   check counts [options]

            Explore every reachable state of a model and check its properties.

            models and their parameters:
            \(models.joined(separator: "\n"))
              counts                  check every model that has a published state count,
                                      and compare the counts

            options:
            \(OptionTable(rows).help)

            Exit codes: 0 all properties hold, 1 a property is violated, 2 invalid command
            line, 3 a bound was reached, 130 interrupted.
            """
    }

    private static func help(of parameter: ModelCatalogue.Parameter) -> String {
        var form: String = parameter.form
        var text: String = parameter.meaning
        if case .choice(let words) = parameter.kind {
            form = "--\(parameter.name) NAME"
            text += ": " + words.joined(separator: ", ")
        }
        if let standard: ParameterValue = parameter.standard { text += " (default \(standard.text))" }
        return HelpText.entry("  " + form, text, column: 28)
    }
}
