import Automata
import Simulation
import Testing

@testable import ClusterSimulation

@Suite("The protocol under simulation") struct ProtocolRunTests {
    @Test("the same seed gives the same trace twice", arguments: [(11, 3), (13, 5)])
    func sameTrace(seed: UInt64, processes: Int) {
        var options = MemberRun.Options(seed: seed)
        (options.processes, options.keeping) = (processes, .everything)
        options.reduction.milliseconds = 3_000
        let (first, second) = (MemberRun.run(options), MemberRun.run(options))
        #expect(first.trace.count > 1_000)
        #expect(first.hash == second.hash)
        #expect(first.trace == second.trace)
        #expect(first.statistics == second.statistics)
    }

    /// A few of what `make simulate` runs; `Tests/System/test_simulation.py` runs more of them, built for speed.
    @Test(
        "with faults of every kind nothing goes wrong, and once they stop everything is well again",
        arguments: [(3, 1, 6), (5, 1, 12)])
    func sweep(processes: Int, firstSeed: UInt64, seeds: Int) {
        var options = MemberSweep.Options()
        (options.processes, options.firstSeed, options.seeds) = (processes, firstSeed, seeds)
        var sweep = MemberSweep(options)
        var lines: [String] = []
        let isWell = sweep.run { lines.append($0) }
        #expect(isWell, "\(lines.joined(separator: "\n"))")

        // Runs that see nothing of interest would prove nothing.
        let seen = sweep.statistics
        let counts: [RunCount] = [
            .elections, .checkpoints, .trims, .reconfigurations, .readsAnswered, .acknowledged, .unknown,
            .shelters,
        ]
        for count in counts { #expect(seen[count] > 0, "no \(count.rawValue)") }
        for name in ["crashes", "power-losses", "partitions", "pauses", "clogged-links"] {
            #expect(seen.strikes(of: fault(name))! > 0, "no \(name)")
        }
        for point in [ProtocolPoint.segmentBegun, .segmentKept] {
            #expect(seen.protocolPoints[point] != nil, "no \(point.rawValue)")
        }
    }

    @Test("a cluster forms although its founder lost its log before any other member heard of the formation")
    func founderLosesLog() throws {
        var options = MemberRun.Options(seed: 1)
        options.processes = 3
        for fault in MemberFault.all { options.reduction.leaveOut(fault) }
        var run = try MemberRun(options)
        let voters = run.plan.voters
        for voter in voters { run.cluster.start(voter) }
        while !run.knowsFormation(voters[0]) {
            let occurrence = run.cluster.advance()
            try run.onOccurrence(try #require(occurrence))
        }
        #expect(voters.filter { run.knowsFormation($0) } == [voters[0]])
        run.lose(.log, of: voters[0], for: .milliseconds(10))
        try run.recover()
        #expect(run.statistics.points[.logMissed] == 1)
        #expect(voters.filter { run.knowsFormation($0) } == voters)
    }
}
