import ClusterSimulation
import TextForms

/// `simulate members --seeds 2000`, or one seed with its trace: `simulate members --seed 7 --trace`.
enum SimulateMembers {
    private static var table: OptionTable<SimulateSweep> { OptionTable(SimulateSweep.rows) }

    static var usage: String {
        """
        usage: simulate members [--seed N | --seeds COUNT --from N] [options]

        Run clusters of one to five voting members, plus learners, in simulated time,
        with an emphasis on clients and storage. Clients put, read, watch, compact and
        hold leases. Stores fill up and revert to their last flush. Members stop, join,
        leave, lose their disks and find their WAL or store damaged. Machines are
        suspended, clocks drift or jump, and disks are slow. Each run is checked against
        the responses that its clients received.

        options:
        \(table.help)

        A sweep of \(MemberSweep.seedsThatSeeAll) seeds or more also fails if some kind of fault or some
        coverage point occurs in none of its runs.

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
