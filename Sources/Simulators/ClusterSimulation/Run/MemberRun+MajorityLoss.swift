import Automata
import Paxos
import Simulation

extension MemberRun {
    /// Ends a run by wiping all initial members but one, which is down. `FormationChecker` sees it if they bootstrap
    /// again. No cluster survives this, so it comes after all other checks.
    mutating func loseMajority() throws(Violation) {
        guard plan.host.founds, plan.troubles.lossGap != nil, plan.voters.count > 2 else { return }
        let wiped: [ProcessID] = plan.voters.dropLast().filter { cluster.isUp($0) }
        for process: ProcessID in roster.started where !wiped.contains(process) { cluster.stop(process) }
        for process: ProcessID in wiped { replaceDisk(of: process, after: .zero) }
        let end: Instant = cluster.now + plan.host.replica.electionTimeout * 4
        while cluster.now < end, let occurrence: SimulatedCluster<MemberHost>.Occurrence = cluster.advance() {
            try onOccurrence(occurrence)
        }
    }
}
