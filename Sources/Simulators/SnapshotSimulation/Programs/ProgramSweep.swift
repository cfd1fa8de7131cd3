import Automata
import RollbackRecovery

/// Many runs of a program that goes back to its snapshots, each drawn from its seed.
package struct ProgramSweep {
    package private(set) var total = ProgramRun.Outcome()
    package private(set) var runs = 0
    package var interruptions = Interruptions.none
    package var flaw: RecoverableProcess.Flaw?

    /// Which crashes there are while a program goes back, as `ProgramRun.Options.interruption` counts them.
    package enum Interruptions: Hashable, Sendable {
        /// Those that the seeds draw among other faults.
        case none
        case one(Int)
        /// Each seed is run over and over, every time with the next crash, until there was every one.
        case every
    }

    package init() {}

    /// Returns whether all went well. `say` is given a line for each failure and one at the end.
    package mutating func run(count: Int, from first: UInt64 = 1, say: (String) -> Void) -> Bool {
        var isWell = true
        for seed in first..<first + UInt64(count) {
            switch interruptions {
            case .none: isWell = run(seed, nil, say).violation == nil && isWell
            case .one(let number): isWell = run(seed, number, say).violation == nil && isWell
            case .every:
                for number in 0... {
                    let outcome = run(seed, number, say)
                    isWell = outcome.violation == nil && isWell
                    // All were back before.
                    if outcome.crashes < 2 { break }
                }
            }
        }
        say(
            "\(runs) runs, \(total.events) events: \(total.snapshots) snapshots (\(total.witnesses) with their "
                + "witnesses, \(total.messagesInChannels) messages in channels) and \(total.failedSnapshots) that came "
                + "to nothing, \(total.crashes) crashes, \(total.exclusions) exclusions, \(total.returns) times back "
                + "and \(total.failedReturns) times not; \(total.hash)")
        return isWell
    }

    private mutating func run(
        _ seed: UInt64, _ interruption: Int?, _ say: (String) -> Void
    ) -> ProgramRun.Outcome {
        var options = ProgramRun.Options(seed: seed)
        options.interruption = interruption
        options.flaw = flaw
        let outcome = ProgramRun.run(options)
        runs += 1
        total.hash.combine(outcome.hash.value.low)
        total.events += outcome.events
        total.crashes += outcome.crashes
        total.exclusions += outcome.exclusions
        total.snapshots += outcome.snapshots
        total.failedSnapshots += outcome.failedSnapshots
        total.returns += outcome.returns
        total.failedReturns += outcome.failedReturns
        total.messagesInChannels += outcome.messagesInChannels
        total.witnesses += outcome.witnesses
        if let violation = outcome.violation {
            say("seed \(seed)\(interruption.map { ", interruption \($0)," } ?? "") fails: \(violation)")
        }
        return outcome
    }
}
