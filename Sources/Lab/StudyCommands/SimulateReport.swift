import ClusterSimulation
import TextForms

/// What a sweep took and found, for programs.
enum SimulateReport {
    static func json(of sweep: MemberSweep, _ options: MemberSweep.Options) -> String {
        let statistics = sweep.statistics
        let failures = sweep.failures.map { seed, violation in
            JSONText.object([
                ("seed", "\(seed)"), ("rule", JSONText.string(violation.rule.rawValue)),
                ("detail", JSONText.string(violation.detail)),
                ("replay", JSONText.string(options.replay(seed, options.reduction))),
            ])
        }
        let counts = statistics.counters.map { ($0.title, "\($0.total)") }
        let points = statistics.pointTotals(ofProtocolRuns: options.processes != nil).map {
            ($0.title, "\($0.total)")
        }
        return JSONText.object([
            ("processes", options.processes.map { "\($0)" } ?? "null"), ("firstSeed", "\(options.firstSeed)"),
            ("seeds", "\(statistics.runs)"), ("interrupted", "\(sweep.wasInterrupted)"),
            ("failures", JSONText.array(failures)),
            ("simulatedMilliseconds", "\(statistics.virtualMilliseconds)"),
            ("counts", JSONText.object(counts)), ("points", JSONText.object(points)),
        ])
    }
}
