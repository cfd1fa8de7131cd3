import Simulation

/// Runs of members for consecutive seeds: what failed, and how much was seen.
package struct MemberSweep {
    package struct Options: Sendable {
        package var seeds = 1
        package var firstSeed: UInt64 = 1
        /// As in `MemberRun.Options`.
        package var processes: Int?
        package var isRestless = false
        package var flaw: MemberFlaw?
        package var reduction = MemberReduction()
        package var stopsAtFailure = true
        /// Whether a run that fails is made smaller.
        package var shrinks = true
        /// Lines of the trace of a failing run.
        package var lastLines = 60
        /// The whole trace of every run is printed.
        package var printsTrace = false
        package var willRun: (@Sendable (_ seed: UInt64, _ reduction: MemberReduction) -> Void)?
        package var isInterrupted: @Sendable () -> Bool = { false }

        package init() {}

        /// What to type to see one run with its trace.
        package func replay(_ seed: UInt64, _ reduction: MemberReduction) -> String {
            let words = [
                processes == nil ? "synod simulate members" : "synod simulate", "--seed \(seed)",
                processes.map { "--processes \($0)" }, flaw.map { "--flaw \($0.rawValue)" },
                isRestless ? "--restless" : nil, reduction.arguments, "--trace",
            ]
            return words.compactMap { $0 }.filter { !$0.isEmpty }.joined(separator: " ")
        }
    }

    /// How many further runs a failure costs at most.
    package static var shrinkingRuns: Int { MemberShrinker.runLimit }

    /// A sweep of so many seeds that comes by less than everything has failed.
    package static let seedsThatSeeAll = 1_000

    private let options: Options
    package private(set) var statistics = MemberStatistics()
    package private(set) var failures: [(seed: UInt64, violation: Violation)] = []
    package private(set) var wasInterrupted = false

    package init(_ options: Options) { self.options = options }

    /// True when every promise was kept.
    package mutating func run(say: (String) -> Void) -> Bool {
        for offset in 0..<UInt64(options.seeds) {
            if options.isInterrupted() {
                wasInterrupted = true
                say("interrupted after \(offset) of \(options.seeds) seeds")
                break
            }
            if offset > 0, offset % 250 == 0 {
                say("\(offset) of \(options.seeds) seeds, \(failures.count) failures")
            }
            let seed = options.firstSeed &+ offset
            let outcome = run(seed, options.reduction, keeping: options.printsTrace ? .everything : .hashOnly)
            statistics += outcome.statistics
            outcome.trace.forEach(say)
            if options.seeds == 1 { say("seed \(seed): trace \(outcome.hash)") }
            guard let violation = outcome.violation else { continue }
            failures.append((seed, violation))
            if !options.printsTrace, options.lastLines > 0 {
                run(seed, options.reduction, keeping: .last(options.lastLines)).trace
                    .suffix(options.lastLines).forEach(say)
            }
            say("seed \(seed) fails: \(violation)")
            say("replay: \(options.replay(seed, options.reduction))")
            if options.shrinks { shrink(seed, outcome, violation, say) }
            if options.stopsAtFailure { break }
        }
        let kind = options.processes.map { "\($0) processes" } ?? "members"
        say("\(kind), seeds from \(options.firstSeed): \(failures.count) failures")
        say(statistics.table(ofProtocolRuns: options.processes != nil))
        let missed = mustSeeAll ? statistics.missed : []
        if !missed.isEmpty { say("no run came by: \(missed.joined(separator: ", "))") }
        return failures.isEmpty && missed.isEmpty
    }

    /// Enough runs come by every kind of fault and every point, or they are not what they are meant to be.
    private var mustSeeAll: Bool {
        options.seeds >= Self.seedsThatSeeAll && !wasInterrupted && failures.isEmpty && options.flaw == nil
            && options.reduction == MemberReduction() && options.processes == nil
    }

    private func shrink(
        _ seed: UInt64, _ outcome: MemberRun.Outcome, _ violation: Violation, _ say: (String) -> Void
    ) {
        var shrinker = MemberShrinker(options.reduction, outcome, rule: violation.rule) { run(seed, $0) }
        shrinker.shrink()
        guard shrinker.smallest != options.reduction, let smaller = shrinker.outcome.violation else {
            return say("no smaller run fails alike, of \(shrinker.runs)")
        }
        say("smaller: \(options.replay(seed, shrinker.smallest))")
        say("  the smallest of \(shrinker.runs) runs that fails alike: \(smaller)")
    }

    private func run(
        _ seed: UInt64, _ reduction: MemberReduction, keeping: Trace.Keeping = .hashOnly
    ) -> MemberRun.Outcome {
        options.willRun?(seed, reduction)
        var one = MemberRun.Options(seed: seed)
        (one.processes, one.isRestless, one.flaw) = (options.processes, options.isRestless, options.flaw)
        one.reduction = reduction
        one.keeping = keeping
        return MemberRun.run(one)
    }
}
