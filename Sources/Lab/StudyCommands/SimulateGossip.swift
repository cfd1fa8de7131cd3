import GossipSimulation
import TextForms

/// `simulate gossip`.
enum SimulateGossip {
    private static func row(
        _ name: String, _ range: ClosedRange<Int>, _ help: String,
        _ field: WritableKeyPath<GossipExperiment, Int>
    ) -> OptionRow<GossipExperiment> {
        let limits: String = "from \(range.lowerBound) to \(range.upperBound)"
        return .value(
            name, .number(range), "\(help), \(limits) (default \(GossipExperiment()[keyPath: field]))."
        ) {
            $0[keyPath: field] = $1
        }
    }

    private static var table: OptionTable<GossipExperiment> {
        OptionTable([
            row("--members", 2...2000, "Members of the pool", \.members),
            row("--loss", 0...50, "Percentage of packets lost", \.lossPercent),
            row("--seconds", 10...3600, "Simulated seconds", \.seconds),
            row("--crashes", 0...1000, "Members that crash in the first half of the run", \.crashes),
            row("--slow", 0...100, "Members that stall repeatedly", \.slowMembers),
            row("--stall", 1...120, "Seconds that a stall lasts", \.stallSeconds),
            row("--gap", 1...3600, "Seconds between stalls", \.gapSeconds),
            .value("--seed", .seed, "Seed of the run (default 1).") { $0.seed = $1 },
        ])
    }

    private static var usage: String {
        """
        usage: simulate gossip [options]

        Simulate a gossip pool with and without Lifeguard, and compare detection times,
        false positives and traffic. A stall delays all that a slow member sends and
        receives. A false positive is one member declaring another dead that is neither
        slow nor crashed. The exit code is 1 if the run ends before every healthy member
        knows of every crash.

        options:
        \(table.help)
        """
    }

    /// Returns the exit code.
    static func run(_ arguments: [String], say: (String) -> Void, complain: (String) -> Void) -> Int32 {
        table.run("simulate gossip", usage: usage, arguments, GossipExperiment(), say, complain) { plan, _ in
            guard plan.healthyMembers > 0 else {
                throw OptionError(
                    "--members must be more than --crashes (\(plan.crashes)) plus --slow (\(plan.slowMembers))"
                )
            }
            say(
                "\(plan.members) members, \(plan.slowMembers) slow, \(plan.lossPercent)% loss, "
                    + "\(plan.seconds) s, seed \(plan.seed)")
            let (swim, lifeguard) = (plan.run(usesLifeguard: false), plan.run(usesLifeguard: true))
            let rows: [[String]] = zip(swim.rows, lifeguard.rows).map { [$0.name, $0.value, $1.value] }
            TextTable.lines([["", "SWIM", "Lifeguard"]] + rows).forEach(say)
            return min(swim.crashesKnownToAll, lifeguard.crashesKnownToAll) == plan.crashes ? 0 : 1
        }
    }
}
