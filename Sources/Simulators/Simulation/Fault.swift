import Automata

/// One kind of fault: a row of the table in `Fault+Table.swift`. A mix draws from the rows, a cluster strikes
/// and heals by them, and a harness takes its counters and command-line names from them.
package struct Fault<Process: SimulatedProcess> {
    package typealias Cluster = SimulatedCluster<Process>

    /// How a fault strikes that comes at times of its own.
    struct Strike {
        let times: KeyPath<FaultMix, FaultMix.Strikes?>
        /// A sheltered machine is never the victim. Faults of links spare sheltered links themselves.
        var isOfOneMachine = true
        let hit: (inout Cluster, _ victim: ProcessID, _ lasting: TimeSpan) -> Cluster.Occurrence
    }

    /// As on a command line.
    package let name: String
    var family = FaultFamily.common
    /// Draws whether a run has the fault, and how often.
    let draw: (inout FaultMix, inout FaultDice) -> Void
    /// Takes the fault out of a mix.
    package let remove: (inout FaultMix) -> Void
    /// Nil for a fault that comes with a message, a sync, a start or a crash.
    var strike: Strike?
    /// Ends the fault in the whole cluster.
    var heal: ((inout Cluster) -> Void)?
    /// Ends the fault on the machine with this index.
    var healMachine: ((inout Cluster, Int) -> Void)?
    package var count: (title: String, path: KeyPath<Cluster.Counts, Int>)?
}

/// Faults that are drawn together. A new row comes last in its family, so that seeds keep their other draws.
package enum FaultFamily {
    /// Every simulation has them: `FaultMix.drawn`.
    case common
    /// They need processes that speak over connections.
    case connections
    /// They need processes that survive a machine's sleep and a clock's leap.
    case machines
}

/// The draws that the rows of the table share.
struct FaultDice {
    var random: SeededRandom
    let processes: Int
    private var drawnConnectionGap: TimeSpan?

    init(random: SeededRandom, processes: Int) { (self.random, self.processes) = (random, processes) }

    /// True in about two of three runs.
    mutating func isPresent() -> Bool { random.chance(650_000) }

    mutating func milliseconds(_ range: ClosedRange<UInt64>) -> TimeSpan {
        random.span(in: .milliseconds(range.lowerBound) ... .milliseconds(range.upperBound))
    }

    /// All times are milliseconds. The mean gap and the longest duration are drawn from their ranges.
    mutating func strikes(
        every: ClosedRange<UInt64>, shortest: UInt64, longest: ClosedRange<UInt64>
    ) -> FaultMix.Strikes {
        FaultMix.Strikes(every: milliseconds(every), lasting: .milliseconds(shortest)...milliseconds(longest))
    }

    /// Nil in every second run. All faults of connections have the same mean gap.
    mutating func connectionStrikes() -> FaultMix.Strikes? {
        let gap = drawnConnectionGap ?? milliseconds(200...3_000)
        drawnConnectionGap = gap
        return random.coin() ? FaultMix.Strikes(every: gap, lasting: .zero ... .zero) : nil
    }
}

extension FaultMix {
    /// Draws the faults of one family for `count` processes, in the order of the table.
    package mutating func draw(_ family: FaultFamily, processes count: Int, from random: inout SeededRandom) {
        var dice = FaultDice(random: random, processes: count)
        for fault in Fault<NoProcess>.all where fault.family == family { fault.draw(&self, &dice) }
        random = dice.random
    }
}

/// The draws of the table are the same for every kind of process, so a mix reads those of this one.
private struct NoProcess: SimulatedProcess {
    struct Nothing: Hashable, TraceValue {
        func trace(into hash: inout StableHash) {}
        var traceText: String { "" }
    }

    typealias Message = Nothing
    typealias Timer = Nothing
    typealias Request = Nothing
    typealias Report = Nothing

    func step(
        _ input: SimulatedInput<Nothing, Nothing, Nothing>, at now: Instant,
        into outputs: inout [SimulatedOutput<Nothing, Nothing, Nothing>]
    ) {}
}
