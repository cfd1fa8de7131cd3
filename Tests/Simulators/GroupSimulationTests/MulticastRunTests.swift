import Glibc
import Testing

@testable import GroupSimulation

@Suite("Multicast under simulation") struct MulticastRunTests {
    /// A debug build needs minutes for all kinds. `Tests/System/test_simulation.py` runs them on the release binary.
    private static let kinds =
        getenv("SYNOD_LONG_TESTS") == nil ? ["causal", "sequencer"] : MulticastKind.allCases.map(\.name)

    @Test(
        "with loss, duplicates, reordering, cuts and crashes every promise is kept; the release runs ten times as many seeds",
        arguments: kinds)
    func promises(name: String) throws {
        let kind = try #require(MulticastKind(name: name))
        var held = 0
        for seed in 1...4 as ClosedRange<UInt64> {
            let run = kind.run(seed: seed)
            #expect(run.violation == nil, "seed \(seed): \(run.violation ?? "")")
            held = max(held, run.mostHeld)
        }
        #expect(held > 5, "runs in which nothing happens prove nothing")
    }

    @Test(
        "what promises less is told from what promises more",
        arguments: [
            (StaticKind.reliable, StaticKind.uniform), (.reliable, .causal), (.bestEffort, .flooding),
            (.flooding, .uniformFlooding),
        ])
    func weaker(running: StaticKind, promising: StaticKind) {
        let broken = (1...1000 as ClosedRange<UInt64>).first {
            running.run(seed: $0, promising: promising).violation != nil
        }
        #expect(broken != nil, "\(promising) is not told from \(running)")
    }

    @Test("in groups too")
    func weakerInGroups() {
        for (running, promising) in [
            (GroupKind.viewsFIFO, GroupKind.viewsCausal), (.viewsFIFO, .viewsUniform),
            (.viewsCausal, .sequencer),
            (.sequencer, .sequencerUniform), (.agreed, .agreedUniform),
        ] {
            let broken = (1...400 as ClosedRange<UInt64>).first {
                GroupRun(running, seed: $0, promising: promising).tally.violation != nil
            }
            #expect(broken != nil, "\(promising) is not told from \(running)")
        }
    }

    @Test("without the flush, and with a sequencer that orders again, promises are broken")
    func flaws() {
        let unflushed = (1...40 as ClosedRange<UInt64>).lazy.compactMap {
            GroupRun(.viewsFIFO, seed: $0, flaw: .skipsFlush).tally.violation
        }
        #expect(unflushed.contains { $0.contains("end view") })
        let repeated = (1...40 as ClosedRange<UInt64>).lazy.compactMap {
            GroupRun(.sequencer, seed: $0, flaw: .ordersAgain).tally.violation
        }
        #expect(repeated.contains { $0.contains("delivers one twice") })
    }

    @Test(
        "where two members do not hear each other the group goes on without one of them",
        arguments: [GroupKind.viewsFIFO, .agreed])
    func brokenLinks(kind: GroupKind) {
        let runs = (1...25 as ClosedRange<UInt64>).map {
            (seed: $0, run: GroupRun(kind, seed: $0, multicasts: 40, breaksLink: true))
        }
        for (seed, run) in runs {
            #expect(run.tally.violation == nil, "seed \(seed): \(run.tally.violation ?? "")")
        }
        #expect(runs.count { !$0.run.breaksLink } > 5)
    }

    @Test("members come and go")
    func views() {
        let runs = (1...40 as ClosedRange<UInt64>).map { GroupRun(.agreed, seed: $0) }
        #expect(runs.reduce(0) { $0 + $1.tally.views } > 100)
        #expect(runs.contains { $0.history.processes.contains { $0.hasStopped == .left } })
        #expect(runs.contains { $0.history.processes.contains { $0.hasStopped == .excluded } })
        #expect(runs.contains { $0.history.processes.contains { ($0.log.first?.view.number ?? 0) > 1 } })
    }

    @Test("senders wait for room, and nothing grows beyond the windows")
    func flowControl() {
        let runs = (1...20 as ClosedRange<UInt64>).map { StaticKind.causal.run(seed: $0, multicasts: 40) }
        #expect(runs.contains { $0.refusals > 0 })
        #expect(runs.allSatisfy { $0.violation == nil })
    }

    @Test(
        "however long it goes on, what is held stays within the windows",
        arguments: kinds)
    func soak(name: String) throws {
        let kind = try #require(MulticastKind(name: name))
        let short = MulticastSoak(kind, multicasts: 600, seed: 1)
        let long = MulticastSoak(kind, multicasts: 3000, seed: 1)
        #expect(short.isComplete && long.isComplete)
        #expect(long.mostHeld > 10 && long.mostHeld <= MulticastSoak.bound)
        #expect(long.messages < 6 * short.messages, "of five times as many multicasts")
    }

    @Test("the same seed gives the same trace", arguments: ["causal", "sequencer", "skeen"])
    func replays(name: String) throws {
        let kind = try #require(MulticastKind(name: name))
        let first = kind.run(seed: 3, keepsTrace: true).trace
        let second = kind.run(seed: 3, keepsTrace: true).trace
        #expect(first.count > 100 && second == first)
    }
}
