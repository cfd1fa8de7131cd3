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
            "KINDS", is: "none, or kinds of faults with commas", words: MemberFault.all.map(\.name),
            read: MemberReduction.faults)
        let flaws = MemberFlaw.allCases.map(\.rawValue)
        return [
            .value("--seed", .seed, "this seed alone") { ($0.options.firstSeed, $0.options.seeds) = ($1, 1) },
            .value("--seeds", .number(1...1_000_000_000), "so many seeds (default 100)") {
                $0.options.seeds = $1
            },
            .value("--from", .seed, "the first of the seeds (default 1)") { $0.options.firstSeed = $1 },
            .flag("--trace", "print the whole trace of each run", set: { $0.options.printsTrace = true }),
            .value(
                "--lines", .number(0...999_999_999),
                "print so many lines of a failing run's trace (default 60)"
            ) {
                $0.options.lastLines = $1
            },
            .flag("--keep-going", "go on after a failure", set: { $0.options.stopsAtFailure = false }),
            .flag(
                "--json", "print the findings as one JSON object, and nothing else",
                set: { $0.printsJSON = true }),
            .value("--without", kinds, "without these kinds of faults:\(list(kinds.words))") {
                sweep, faults in
                for fault in faults { sweep.options.reduction.leaveOut(fault) }
            },
            .value("--faults", kinds, "with these kinds of faults alone, or none") { sweep, faults in
                for fault in MemberFault.all where !faults.contains(fault) {
                    sweep.options.reduction.leaveOut(fault)
                }
            },
            .value("--operations", .number(from: 0), "clients ask for at most N things while faults strike") {
                $0.options.reduction.operations = $1
            },
            .value("--strikes", .number(from: 0), "at most N faults strike") {
                $0.options.reduction.strikes = $1
            },
            .value("--milliseconds", .number(0...1_000_000), "faults strike for at most N ms") {
                $0.options.reduction.milliseconds = $1
            },
            .value("--flaw", .choice(of: MemberFlaw.self), "with a deliberate error to catch:\(list(flaws))")
            {
                $0.options.flaw = $1
            },
        ]
    }

    /// The names with commas, five to a line, beginning on a new line.
    private static func list(_ names: [String]) -> String {
        names.enumerated().map { ($0.offset % 5 == 0 ? "\n" : " ") + $0.element }.joined(separator: ",")
    }

    static let closingHelp = """
        A failing run is made smaller in at most \(MemberSweep.shrinkingRuns) further runs: without kinds of faults, with fewer
        faults and operations, and shorter. The line "smaller:" is a command, as the line "replay:" is.

        The output ends with the simulated time, the faults by kind, and the points that runs came by. A long sweep
        says on standard error how far it is. Ctrl-C ends it with its findings so far.

        Exit code 0: every promise was kept, 1: one was broken, 2: wrong command line, 130: interrupted.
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
