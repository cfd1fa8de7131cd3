import Automata
import Paxos
import Replica

/// Checks that one list of initial members never yields two clusters.
///
/// A bootstrap may be repeated if a disk is lost before a quorum knows the formation. So the checker counts only the
/// disks that members really have at the moment.
struct FormationChecker {
    private struct Holder: Equatable {
        let process: ProcessID
        let disk: DiskID
        let formation: Formation
    }

    private var holders: [Holder] = []
    /// The formation that has had a quorum, and so may have acknowledged writes.
    private var established: Formation?

    /// The member has made `formation` durable on its present disk.
    mutating func onBegan(_ process: ProcessID, _ formation: Formation, _ disks: DiskNames) throws(Violation)
    {
        func hasAllDisks(_ formation: Formation) -> Bool {
            formation.founders.allSatisfy { disks.disk(of: $0.process) == $0.disk }
        }
        if let other: Holder = holders.first(where: { $0.formation != formation && hasAllDisks($0.formation) }
        ),
            hasAllDisks(formation)
        {
            throw Violation(
                .agreement, "\(other.process) and \(process) are in two clusters, although no disk was lost")
        }
        let holder = Holder(process: process, disk: disks.disk(of: process), formation: formation)
        if !holders.contains(holder) { holders.append(holder) }
        let voting: [ProcessID] = holders.filter {
            $0.formation == formation && $0.disk == disks.disk(of: $0.process)
                && formation.isFounder($0.process, $0.disk)
        }.map(\.process)
        guard formation.configuration.isPhase1Quorum(voting), formation.configuration.isPhase2Quorum(voting)
        else { return }
        guard established == nil || established == formation else {
            throw Violation(.agreement, "\(voting) form a second cluster, which lacks the data of the first")
        }
        established = formation
    }
}
