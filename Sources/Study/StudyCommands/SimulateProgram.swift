import ClusterSimulation
import TextForms

/// `simulate --seeds 2000 --processes 3`, or one seed with its trace: `simulate --seed 7 --processes 3 --trace`.
/// `simulate snapshots` is a sweep of its own.
struct SimulateProgram {
    private static var table: OptionTable<SimulateSweep> {
        let own: [OptionRow<SimulateSweep>] = [
            .value("--processes", .number(2...15), "voters of each cluster, from 2 to 15 (default 3)") {
                $0.options.processes = $1
            },
            .flag(
                "--restless", "leaders change all the time, and little else goes wrong",
                set: { $0.options.isRestless = true }),
        ]
        return OptionTable(
            own + SimulateSweep.rows, commands: ["members", "snapshots", "programs", "multicast"])
    }

    static var usage: String {
        """
        usage: simulate [--seed N | --seeds COUNT --from N] [options]
               simulate members [--seed N [--trace] | --seeds COUNT --from N]
               simulate snapshots [--seed N [--trace] | --runs COUNT --from N]
               simulate programs [--seed N [--trace] | --runs COUNT --from N] [--interruption N|every]
               simulate multicast [--kind reliable|uniform|causal] [--seed N [--trace] | --runs COUNT --from N]

        Clusters of production members in simulated time, with the stress on the protocol: crashes, partitions, lost
        and reordered messages, torn writes, slow links and quorums of every kind, each drawn from its seed.

        \(table.help)

        \(SimulateSweep.closingHelp)
        """
    }

    let say: (String) -> Void

    func run(_ arguments: [String]) -> Int32 {
        if let snapshots = arguments.first.flatMap(SimulateSnapshots.init) {
            return snapshots.run(Array(arguments.dropFirst()), say: say, complain: Console.complain)
        }
        if arguments.first == "members" {
            return SimulateMembers.run(
                Array(arguments.dropFirst()), say: say, complain: Console.complain)
        }
        if arguments.first == "multicast" {
            return MulticastProgram(say: say, complain: Console.complain).run(Array(arguments.dropFirst()))
        }
        let defaults = SimulateSweep(processes: 3)
        return Self.table.run("simulate", usage: Self.usage, arguments, defaults, say, Console.complain) {
            sweep, _ in sweep.run(say: say)
        }
    }
}
