import ClusterSimulation
import TextForms

/// `simulate members --seeds 2000`, or one seed with its trace: `simulate members --seed 7 --trace`.
enum SimulateMembers {
    private static var table: OptionTable<SimulateSweep> { OptionTable(SimulateSweep.rows) }

    static var usage: String {
        """
        usage: simulate members [--seed N [--trace] | --seeds COUNT --from N] [options]

        Clusters of one to five production members and some learners in simulated time, with the stress on clients
        and stores. Clients put, read, watch, compact and hold leases. Stores get full and go back to their last
        durable point. Members stop, join, leave, lose their disks and find their logs damaged. Machines sleep,
        clocks run wrong or leap, and disks are slow. Each run is judged by what its clients were told.

        \(table.help)

        A sweep of \(MemberSweep.seedsThatSeeAll) seeds or more also fails when no run came by some kind of fault or point.
        \(SimulateSweep.closingHelp)
        """
    }

    /// Returns the exit code.
    static func run(_ arguments: [String], say: (String) -> Void, complain: (String) -> Void) -> Int32 {
        table.run("simulate members", usage: usage, arguments, SimulateSweep(processes: nil), say, complain) {
            sweep, _ in sweep.run(say: say)
        }
    }
}
