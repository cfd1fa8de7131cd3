import Simulation

extension MemberRun {
    mutating func runScenarios(_ options: Options, trace: inout [String]) throws(Violation) {
        func run(_ name: String, stream: UInt64, _ body: (ScenarioScheduler) throws -> Void) throws(Violation)
        {
            let scheduler = ScenarioScheduler(
                seed: options.seed ^ stream << 48, keepsTrace: options.keeping != .hashOnly)
            defer {
                scheduler.finish()
                trace += scheduler.trace
                statistics += scheduler.statistics
            }
            scheduler.note("the \(name) scenario begins")
            do { try body(scheduler) } catch {
                let violation: Violation = error as? Violation ?? Violation(.recovery, "\(error)")
                throw Violation(violation.rule, "in the \(name) scenario, \(violation.detail)")
            }
        }
        if plan.simulatesJoins {
            for stream: UInt64 in 1...4 { try run("join", stream: stream) { try JoinScenario($0).run() } }
        }
        if plan.simulatesReplacements {
            for stream: UInt64 in 5...6 {
                try run("replacement", stream: stream) { try ReplacementScenario($0).run() }
            }
        }
    }
}
