import ClusterSimulation
import TextForms

/// `simulate --seeds 2000 --processes 3`, or one seed with its trace: `simulate --seed 7 --processes 3 --trace`.
/// `simulate snapshots` is a sweep of its own.
struct SimulateProgram {
    private static var table: OptionTable<SimulateSweep> {
        let own: [OptionRow<SimulateSweep>] = [
            .value("--processes", .number(2...15), "Voting members per cluster, from 2 to 15 (default 3).") {
                $0.options.processes = $1
            },
            .flag(
                "--restless", "Force frequent leader changes, with few other faults.",
                set: { $0.options.isRestless = true }),
        ]
        return OptionTable(
            own + SimulateSweep.rows,
            commands: ["members", "snapshots", "programs", "multicast", "migration", "gossip"])
    }

    static var usage: String {
        """
        usage: simulate [--seed N | --seeds COUNT --from N] [options]
               simulate members [--seed N | --seeds COUNT --from N] [options]
               simulate snapshots [--seed N | --runs COUNT --from N] [--trace]
               simulate programs [--seed N | --runs COUNT --from N] [--trace]
                                 [--interruption N|every]
               simulate multicast [--kind KIND] [--seed N | --runs COUNT --from N]
                                  [--trace]
               simulate migration [--seed N | --runs COUNT --from N] [--trace]
               simulate gossip [--seed N] [options]

        Run clusters of Synod's production code in simulated time. Without a command,
        the runs stress the consensus protocol with crashes, network partitions, lost
        and reordered messages, torn writes, slow links and different quorum systems.
        The seed determines the whole run.

        commands:
          members    Simulate clusters with an emphasis on clients and storage.
          snapshots  Simulate the Chandy-Lamport and Lai-Yang snapshot algorithms.
          programs   Simulate snapshots and rollbacks while processes join and leave.
          multicast  Simulate the multicast and group membership protocols.
          migration  Simulate the cutover of a live migration.
          gossip     Measure SWIM's failure detection with and without Lifeguard.

        options:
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
        if arguments.first == "migration" {
            return SimulateMigration.run(Array(arguments.dropFirst()), say: say, complain: Console.complain)
        }
        if arguments.first == "gossip" {
            return SimulateGossip.run(Array(arguments.dropFirst()), say: say, complain: Console.complain)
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
