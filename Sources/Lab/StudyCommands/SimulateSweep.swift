import ClusterSimulation
import TextForms

/// A sweep of simulated clusters as a command line asks for it, for `simulate` and `simulate members`.
struct SimulateSweep {
    var options = MemberSweep.Options()
    private var printsJSON = false

    /// With a number of processes the runs stress the protocol.
    init(processes: Int?) { (options.seeds, options.processes) = (100, processes) }

    static var rows: [OptionRow<SimulateSweep>] {
        let kinds = OptionValue(
            "KINDS", is: "none or a comma-separated list of fault kinds", words: MemberFault.all.map(\.name),
            read: MemberReduction.faults)
        let flaws = MemberFlaw.allCases.map(\.rawValue)
        return [
            .value("--seed", .seed, "Run only this seed.") {
                ($0.options.firstSeed, $0.options.seeds) = ($1, 1)
            },
            .value("--seeds", .number(1...1_000_000_000), "Number of seeds to run (default 100).") {
                $0.options.seeds = $1
            },
            .value("--from", .seed, "First seed to run (default 1).") { $0.options.firstSeed = $1 },
            .flag("--trace", "Print the full trace of each run.", set: { $0.options.printsTrace = true }),
            .value(
                "--lines", .number(0...999_999_999),
                "Number of trace lines to print for a failing run (default 60)."
            ) {
                $0.options.lastLines = $1
            },
            .flag(
                "--keep-going", "Continue after a failing run.", set: { $0.options.stopsAtFailure = false }),
            .flag(
                "--json", "Print only the results, as one JSON object.",
                set: { $0.printsJSON = true }),
            .value(
                "--without", kinds, "Disable these kinds of faults (comma-separated): \(list(kinds.words))."
            ) {
                sweep, faults in
                for fault in faults { sweep.options.reduction.leaveOut(fault) }
            },
            .value("--faults", kinds, "Inject only these kinds of faults (comma-separated), or none.") {
                sweep, faults in
                for fault in MemberFault.all where !faults.contains(fault) {
                    sweep.options.reduction.leaveOut(fault)
                }
            },
            .value(
                "--operations", .number(from: 0), "Maximum number of client operations in the fault phase."
            ) {
                $0.options.reduction.operations = $1
            },
            .value("--strikes", .number(from: 0), "Maximum number of faults to inject.") {
                $0.options.reduction.strikes = $1
            },
            .value(
                "--milliseconds", .number(0...1_000_000),
                "Maximum length of the fault phase, in simulated milliseconds."
            ) {
                $0.options.reduction.milliseconds = $1
            },
            .value(
                "--flaw", .choice(of: MemberFlaw.self),
                "Add a deliberate bug for the checks to find: \(list(flaws))."
            ) {
                $0.options.flaw = $1
            },
        ]
    }

    private static func list(_ names: [String]) -> String { names.joined(separator: ", ") }

    static let closingHelp = """
        A failing run is shrunk in at most \(MemberSweep.shrinkingRuns) further runs, which remove faults and
        operations and shorten it. The output lines "replay:" and "smaller:" give the
        commands that repeat the original run and the shrunk run.

        The output ends with the simulated time, the number of faults of each kind, and
        the coverage points that the runs reached. A long sweep shows its progress on
        standard error. Press Ctrl-C to stop it and print the results so far.

        Exit codes: 0 all properties hold, 1 a property is violated, 2 invalid command
        line, 130 interrupted.
        """

    /// Returns the exit code.
    func run(say: (String) -> Void) -> Int32 {
        var options = options
        options.shrinks = !options.printsTrace && !printsJSON
        CrashingSeed.watch()
        // The run under way is finished first.
        Interrupt.watch()
        options.isInterrupted = { Interrupt.isAsked }
        let progress = ProgressLine()
        options.willRun = { [options] seed, reduction in
            CrashingSeed.note(seed: seed, options.replay(seed, reduction))
            let done = Int(seed &- options.firstSeed)
            progress.show(count: done) { "\(done) of \(options.seeds) seeds, \($0) a second" }
        }
        var sweep = MemberSweep(options)
        let isWell = sweep.run { if !printsJSON { say($0) } }
        progress.clear()
        if printsJSON { say(SimulateReport.json(of: sweep, options)) }
        if sweep.wasInterrupted { return Interrupt.exitCode }
        return isWell ? 0 : 1
    }
}
