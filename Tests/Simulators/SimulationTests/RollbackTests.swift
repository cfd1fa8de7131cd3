import ClusterSimulation
import Testing

@Suite("Rollbacks under simulation") struct RollbackTests {
    static let flaw: MemberFlaw = .trustsOldCopies

    /// A run with rollbacks and no other fault.
    private func options(seed: UInt64) -> MemberRun.Options {
        var options = MemberRun.Options(seed: seed)
        for other: MemberFault in MemberFault.all where other != fault("rollbacks") {
            options.reduction.leaveOut(other)
        }
        return options
    }

    @Test("a member on an old copy of its disk gives up its vote, and nothing is lost")
    func isNoticed() {
        var missing: [MemberPoint] = [.rolledBackToSnapshot, .rolledBackToCopy, .rollbackNoticed]
        // Few runs draw a snapshot.
        for seed: UInt64 in 1...200 where !missing.isEmpty {
            let outcome: MemberRun.Outcome = MemberRun.run(options(seed: seed))
            #expect(outcome.violation == nil, "seed \(seed)")
            missing.removeAll { outcome.statistics.points[$0, default: 0] > 0 }
        }
        #expect(missing.isEmpty)
    }

    @Test("the checkers catch members that remember nothing of each other's votes")
    func isCaught() {
        var flawed: MemberRun.Options = options(seed: 65)
        flawed.flaw = Self.flaw
        #expect(MemberRun.run(flawed).violation?.rule == .acceptance)
    }
}
