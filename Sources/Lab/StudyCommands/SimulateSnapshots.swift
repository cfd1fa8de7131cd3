import Simulation
import SnapshotSimulation
import TextForms

/// `simulate snapshots --runs 10000`, or one run with its trace: `simulate snapshots --seed 7 --trace`. The same for
/// `simulate programs`, which also crashes a process at every step of a return: `--interruption every`.
enum SimulateSnapshots: String, CaseIterable {
    /// Of simulated applications, by both algorithms.
    case snapshots
    /// Of programs whose processes come and go, and that go back to them.
    case programs

    private struct Settings {
        var runs = 1
        var first: UInt64 = 1
        var printsTrace = false
        var interruptions = ProgramSweep.Interruptions.none
    }

    private var table: OptionTable<Settings> {
        var rows: [OptionRow<Settings>] = [
            .value("--runs", .number(1...999_999_999), "Number of runs (default 1).") { $0.runs = $1 },
            .value("--from", .seed, "Seed of the first run (default 1). Alias: --seed.") { $0.first = $1 }.or(
                "--seed"),
            .flag("--trace", "Print the full trace of the first run.") { $0.printsTrace = true },
        ]
        guard self == .programs else { return OptionTable(rows) }
        let step = OptionValue<ProgramSweep.Interruptions>("N", is: "a number or \"every\"", words: ["every"])
        {
            $0 == "every" ? .every : OptionValue<Int>.number(0...999_999_999).read($0).map { .one($0) }
        }
        rows.append(
            .value(
                "--interruption", step,
                "Crash a process at step N of a rollback. With \"every\", try each step in turn."
            ) {
                $0.interruptions = $1
            })
        return OptionTable(rows)
    }

    private var usage: String {
        let subject: String =
            self == .programs
            ? "snapshots and rollbacks while processes join and leave"
            : "the Chandy-Lamport and Lai-Yang snapshot algorithms"
        return """
            usage: simulate \(rawValue) [--runs COUNT --from N | --seed N] [options]

            Simulate \(subject).

            options:
            \(table.help)
            """
    }

    /// Returns the exit code.
    func run(_ arguments: [String], say: (String) -> Void, complain: (String) -> Void) -> Int32 {
        table.run("simulate \(rawValue)", usage: usage, arguments, Settings(), say, complain) { settings, _ in
            if settings.printsTrace { trace(of: settings.first, settings.interruptions).forEach(say) }
            return sweep(settings.runs, from: settings.first, settings.interruptions, say) ? 0 : 1
        }
    }

    private func trace(of seed: UInt64, _ interruptions: ProgramSweep.Interruptions) -> [String] {
        switch self {
        case .snapshots:
            var options = SnapshotSweep.options(seed: seed)
            options.keeping = .everything
            return SnapshotRun.run(options).trace
        case .programs:
            var options = ProgramRun.Options(seed: seed)
            if case .one(let number) = interruptions { options.interruption = number }
            options.keeping = .everything
            return ProgramRun.run(options).trace
        }
    }

    private func sweep(
        _ runs: Int, from first: UInt64, _ interruptions: ProgramSweep.Interruptions, _ say: (String) -> Void
    ) -> Bool {
        switch self {
        case .snapshots:
            var sweep = SnapshotSweep()
            return sweep.run(count: runs, from: first, say: say)
        case .programs:
            var sweep = ProgramSweep()
            sweep.interruptions = interruptions
            return sweep.run(count: runs, from: first, say: say)
        }
    }
}
