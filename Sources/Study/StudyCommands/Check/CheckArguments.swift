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
            .value("--workers", .number(1...256), "threads; all cores unless given") {
                $0.search.workers = $1
            },
            .value(
                "--memory", .bytes, "where the search gives up, such as 512M; 3/4 of the machine unless given"
            ) {
                $0.search.memoryBytes = $1
            },
            .value("--max-states", count, "distinct states after which it gives up") {
                $0.search.statesLimit = $1
            },
            .value("--max-depth", count, "states on a path after which it is not followed further") {
                $0.search.depthLimit = $1
            },
            .flag("--exact-states", "keep whole states beside their fingerprints") {
                $0.search.keepsStates = true
            },
            .flag("--depth-first", "one path at a time, with one worker") {
                $0.search.strategy = .depthFirst
            },
            .flag("--random-walks", "walks drawn from --seed N: --walks N of at most --walk-length N steps") {
                $0.walks.isAskedFor = true
            },
            .value("--walks", count) { $0.walks.count = $1 },
            .value("--walk-length", count) { $0.walks.length = $1 },
            .value("--seed", .seed) { $0.walks.seed = $1 },
            .flag("--json", "print the result as JSON") { $0.printsJSON = true },
            .flag("--trace-json", "the same, with what each step of a counterexample changes") {
                ($0.printsJSON, $0.printsSteps) = (true, true)
            },
            .flag("--quiet", "show no progress") { $0.showsProgress = false },
        ]
    }

    static var usage: String {
        var lines = [
            "usage: check MODEL [--PARAMETER N …] [OPTION …]", "       check counts [OPTION …]", "",
            "Looks at every reachable state of a model and at what must hold there.", "", "models:",
        ]
        for entry in ModelCatalogue.entries {
            lines.append("  \(entry.name): \(entry.summary)")
            for parameter in entry.parameters {
                let standard = parameter.standard.map { ", \($0.text) unless given" } ?? ""
                lines.append("      \(parameter.form)  \(parameter.meaning)\(standard)")
            }
        }
        lines += [
            "  counts: every model whose number of states is published, compared with it", "", "options:",
            OptionTable(rows).help, "",
            "Exit code 0: everything holds; 1: something is violated; 2: wrong command line; "
                + "3: a bound was reached.",
        ]
        return lines.joined(separator: "\n")
    }
}
