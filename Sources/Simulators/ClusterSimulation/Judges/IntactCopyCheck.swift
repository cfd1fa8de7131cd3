import Automata
import Paxos

/// Decides whether members are right to wait after all faults have stopped, because an acknowledged write may have no
/// intact copy. Damage at one member, or torn last writes at all of them, never justify that.
package enum IntactCopyCheck {
    /// What the check needs to know of a running member.
    package struct Member {
        package var process: ProcessID
        package var disk: DiskID
        /// The latest configuration that the member knows to be chosen.
        package var configuration: Configuration
        package var hasLostItsVote: Bool = false
        /// Nil unless the member repairs its WAL. Zero if only its last write is damaged.
        package var lostVotesUpTo: Slot?

        package init(_ process: ProcessID, on disk: DiskID, in configuration: Configuration) {
            (self.process, self.disk, self.configuration) = (process, disk, configuration)
        }
    }

    package static func justifiesWaiting(_ members: [Member]) -> Bool {
        // An election runs in the latest configuration that a member knows to be chosen, even if a later one is chosen.
        guard let configuration: Configuration = members.map(\.configuration).max(by: { $0.epoch < $1.epoch })
        else { return false }
        let voting: [Member] = members.filter { member in
            guard configuration.isVoter(member.process) else { return false }
            // A member may not know yet that it has its vote back. A wiped member that had joined later starts as a
            // newcomer, and does not know that it has lost a vote.
            if configuration.epoch > 1, let disk: DiskID = configuration.disk(of: member.process) {
                return disk == member.disk
            }
            return !member.hasLostItsVote
        }
        let lost: [Slot] = voting.compactMap(\.lostVotesUpTo)
        let intact: [ProcessID] = voting.filter { $0.lostVotesUpTo == nil }.map(\.process)
        guard !lost.isEmpty, !configuration.isPhase1Quorum(intact) else { return false }
        return voting.count < configuration.voters.count || lost.count > 1 && lost.contains { $0 > .zero }
    }
}
