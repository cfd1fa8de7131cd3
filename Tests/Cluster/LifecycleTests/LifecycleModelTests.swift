import Glibc
import ModelChecking
import Testing

@Suite("The lifecycle of three servers, by the model checker") struct LifecycleModelTests {
    private typealias Bounds = LifecycleModel.Bounds

    private static let isLong: Bool = getenv("SYNOD_LONG_TESTS") != nil
    private static let bounds: [Bounds] =
        [Bounds(faults: 1, waits: 1), narrow(faults: 2, waits: isLong ? 1 : 0)]
        + (isLong ? [narrow(faults: 1, waits: 2)] : [])

    private static func narrow(faults: Int, waits: Int, clocks: [LifecycleWorld.Clock] = [.behind]) -> Bounds
    {
        Bounds(faults: faults, waits: waits, clocks: clocks, origins: [.bootstrap], allowsLateFaults: false)
    }

    private func trace(_ result: CheckResult<LifecycleModel>, of model: LifecycleModel) -> Comment {
        guard let found = result.counterexample else { return "no counterexample" }
        return Comment(rawValue: ([found.property] + found.trace.lines(model)).joined(separator: "\n"))
    }

    @Test("every rule holds in every state", arguments: bounds)
    private func holds(bounds: Bounds) {
        let model = LifecycleModel(bounds: bounds)
        let result: CheckResult<LifecycleModel> = Checker(model).run()
        #expect(result.verdict == .holds, trace(result, of: model))
    }

    @Test("every rule holds on long runs with many faults")
    func walks() {
        let model = LifecycleModel(bounds: Bounds(faults: 4, waits: 5))
        var options = CheckOptions()
        options.strategy = .randomWalks(count: Self.isLong ? 10_000 : 200, length: 20, seed: 1)
        let result: CheckResult<LifecycleModel> = Checker(model, options).run()
        #expect(result.verdict == .boundReached(.walks), trace(result, of: model))
    }

    @Test("a variant without a rule is refuted", arguments: LifecycleFlaw.allCases)
    func refutes(flaw: LifecycleFlaw) {
        // Each bound lies within one that holds without the flaw.
        let bounds: Bounds =
            flaw == .questionsFailAtOnce
            ? Self.narrow(faults: 2, waits: 0) : Self.narrow(faults: 1, waits: 1, clocks: [.behind, .unset])
        let result: CheckResult<LifecycleModel> = Checker(LifecycleModel(bounds: bounds, flaw: flaw)).run()
        #expect(result.counterexample?.property == flaw.brokenRule.rawValue)
    }
}
