import ClusterSimulation
import Testing

/// Each deliberate error breaks one rule on which the safety of the replica rests. A checker that lets one
/// of them pass would let the same error in the replica pass.
@Suite("Deliberate errors are caught") struct MutationTests {
    struct Mutation: Sendable, CustomTestStringConvertible {
        let flaw: MemberFlaw
        let processes: Int
        /// One of these must be seen to be broken.
        let rules: [Violation.Rule]
        var isRestless = false
        /// The search begins at a seed that is known to catch the error, which saves time.
        var firstSeed: UInt64 = 1

        var testDescription: String { "\(flaw)" }
    }

    private static let unsafe: [Violation.Rule] = [.acceptance, .agreement, .state, .linearizability]

    static let mutations: [Mutation] = [
        Mutation(flaw: .answersBeforeDurable, processes: 3, rules: [.durability]),
        Mutation(flaw: .forgetsPromises, processes: 3, rules: unsafe, isRestless: true, firstSeed: 15),
        Mutation(flaw: .losesTail, processes: 3, rules: unsafe + [.recovery], firstSeed: 4),
        Mutation(flaw: .readsWithoutQuorum, processes: 3, rules: [.linearizability], firstSeed: 2),
        Mutation(flaw: .retriesProposals, processes: 3, rules: [.atMostOnce], firstSeed: 2),
        Mutation(flaw: .hidesAccepted, processes: 3, rules: unsafe),
        Mutation(flaw: .countsOneForAll, processes: 5, rules: unsafe),
        Mutation(flaw: .emptyMembersVote, processes: 3, rules: unsafe, firstSeed: 38),
        Mutation(flaw: .startsWithoutLog, processes: 3, rules: unsafe + [.recovery], firstSeed: 4),
        Mutation(flaw: .appliesOutOfOrder, processes: 3, rules: unsafe),
    ]

    private static let mostSeeds: UInt64 = 100

    @Test("the checkers see it within a bounded number of seeds, and name the seed", arguments: mutations)
    func isCaught(_ mutation: Mutation) {
        for seed in mutation.firstSeed..<mutation.firstSeed + Self.mostSeeds {
            var options = MemberRun.Options(seed: seed)
            options.processes = mutation.processes
            options.flaw = mutation.flaw
            options.isRestless = mutation.isRestless
            guard let violation = MemberRun.run(options).violation else { continue }
            // A flaw may first show as a cluster that does not recover; what counts is the rule it breaks.
            guard mutation.rules.contains(violation.rule) else { continue }
            print(
                "\(mutation.flaw) is caught by seed \(seed) of \(mutation.processes) processes: \(violation)")
            return
        }
        Issue.record("\(mutation.flaw) is not caught by \(Self.mostSeeds) seeds from \(mutation.firstSeed)")
    }

    @Test("every deliberate error has its test")
    func allAreListed() {
        #expect(
            Set(Self.mutations.map(\.flaw) + MemberRunTests.flaws + [RollbackTests.flaw])
                == Set(MemberFlaw.allCases))
    }

    @Test("a failing sweep says the seed, the rule, the last of the trace and the command that replays it")
    func failureIsReplayable() {
        var options = MemberSweep.Options()
        options.seeds = 5
        options.flaw = .appliesOutOfOrder
        (options.processes, options.isRestless, options.shrinks) = (3, true, false)
        options.lastLines = 20
        var sweep = MemberSweep(options)
        var lines: [String] = []
        #expect(!sweep.run { lines.append($0) })
        let seed = sweep.failures[0].seed
        let replay = "synod simulate --seed \(seed) --processes 3 --flaw appliesOutOfOrder --restless --trace"
        #expect(lines.contains("replay: \(replay)"))
        #expect(lines.contains { $0.hasPrefix("seed \(seed) fails: ") })
        #expect(lines.count > 20)
    }
}
