import ClusterSimulation
import Testing

@Suite("Rollbacks under simulation") struct RollbackTests {
    static let flaw: MemberFlaw = .trustsOldCopies

    /// A run with both kinds of rollback and no other fault.
    private var options: MemberRun.Options {
        var options = MemberRun.Options(seed: 65)
        for other: MemberFault in MemberFault.all where other != fault("rollbacks") {
            options.reduction.leaveOut(other)
        }
        return options
    }

    @Test("a member on an old copy of its disk gives up its vote, and nothing is lost")
    func isNoticed() {
        let outcome: MemberRun.Outcome = MemberRun.run(options)
        #expect(outcome.violation == nil)
        for point: MemberPoint in [.rolledBackToSnapshot, .rolledBackToCopy, .rollbackNoticed] {
            #expect(outcome.statistics.points[point, default: 0] > 0, "\(point.rawValue)")
        }
    }

    @Test("the checkers catch members that remember nothing of each other's votes")
    func isCaught() {
        var flawed: MemberRun.Options = options
        flawed.flaw = Self.flaw
        #expect(MemberRun.run(flawed).violation?.rule == .acceptance)
    }
}
