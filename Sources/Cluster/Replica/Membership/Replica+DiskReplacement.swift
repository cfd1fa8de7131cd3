import Automata
import Paxos

/// Restores the vote of a voter that came back with another disk.
///
/// To Paxos the new disk is a new acceptor, so this is an ordinary reconfiguration that replaces one acceptor with
/// another. The previous configuration chooses it without the new disk's vote, and quorum sizes do not change. Because
/// both acceptors have the same process ID, two more rules keep them apart:
///
/// - A leader counts an answer only if it comes from the disk that the leader's own configuration names.
/// - A leader steps down as soon as a configuration names another disk for it.
extension Replica {
    /// The change that restores the vote of `process`, if this process leads and can propose it now, and the new disk
    /// has accepted everything up to `slot`.
    package func voteRestoration(for process: ProcessID, having slot: Slot) -> ConfigurationChange? {
        guard isReady, !cannotPropose, let disk = replacementDisk(of: process, having: slot) else {
            return nil
        }
        return .replace(process, with: process, disk: disk)
    }

    /// The disk with which a voter now follows this leader, if it has nearly caught up and the configured disk has
    /// stopped answering. The second condition keeps a duplicate process from taking the vote of a running member.
    func replacementDisk(of process: ProcessID, having slot: Slot = .zero) -> DiskID? {
        guard configuration.isVoter(process), let index = leadership!.peer(process) else { return nil }
        let peer: Peer = leadership!.peers[index]
        guard let disk = peer.standing?.disk, disk != configuration.disk(of: process) else { return nil }
        guard leadership!.rounds.isRecent(peer.followedRound) else { return nil }
        guard !leadership!.isPresent(process) else { return nil }
        // The tally still holds what the lost disk accepted, so it says nothing about the progress of this one.
        guard let accepted = peer.accepted, accepted >= slot,
            accepted.advanced(by: settings.promotionLagLimit) >= acceptedUpTo
        else { return nil }
        return disk
    }

    /// The sender judges its vote by its own configuration, which may be older or newer than this leader's.
    func verified(_ standing: ReplicaMessage.Standing, from process: ProcessID) -> ReplicaMessage.Standing {
        let isConfiguredDisk: Bool = standing.disk == configuration.disk(of: process)
        return ReplicaMessage.Standing(isVote: standing.isVote && isConfiguredDisk, disk: standing.disk)
    }
}
