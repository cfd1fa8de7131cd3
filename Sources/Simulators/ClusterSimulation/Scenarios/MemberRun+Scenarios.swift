import Simulation

extension MemberRun {
    mutating func runScenarios(_ options: Options, trace: inout [String]) throws(Violation) {
        guard plan.simulatesJoins else { return }
        for stream: UInt64 in 1...4 {
            let scheduler = ScenarioScheduler(
                seed: options.seed ^ stream << 48, keepsTrace: options.keeping != .hashOnly)
            defer {
                scheduler.finish()
                trace += scheduler.trace
                statistics += scheduler.statistics
            }
            scheduler.note("the join scenario begins")
            do { try JoinScenario(scheduler).run() } catch {
                let violation: Violation = error as? Violation ?? Violation(.recovery, "\(error)")
                throw Violation(violation.rule, "in the join scenario, \(violation.detail)")
            }
        }
    }
}
