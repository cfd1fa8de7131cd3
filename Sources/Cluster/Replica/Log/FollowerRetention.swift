import Paxos

/// How much log a leader retains for lagging followers, beyond what `Replica.Settings` keeps in any case.
///
/// A follower that installs a checkpoint needs the entries that were committed during the transfer. If those are
/// trimmed, it needs another checkpoint, and under a steady load it never catches up.
package struct FollowerRetention: Hashable, Sendable {
    /// A follower that needs more than this gets a checkpoint. 0 retains nothing.
    package var limitBytes: Int
    /// Whether it applies to every follower, or only to one that catches up from a checkpoint.
    package var coversAllFollowers: Bool

    package init(limitBytes: Int = 0, coversAllFollowers: Bool = false) {
        self.limitBytes = limitBytes
        self.coversAllFollowers = coversAllFollowers
    }
}

/// The entries that a leader retains for a follower, with a running total so that no trim has to visit them all.
struct RetainedEntries: Hashable, Sendable {
    /// What an entry takes in memory beside its `sizeHint`.
    static let overheadBytes: Int = 96

    private var after: Slot = .zero
    private var through: Slot = .zero
    private(set) var bytes: Int = 0

    /// Covers the slots behind `start` through `end`, all of which are committed and in the log.
    mutating func move(after start: Slot, through end: Slot, in log: AcceptedLog) {
        if after < log.floor || start < after || start >= through || end < through {
            (after, through, bytes) = (start, start, 0)
        }
        bytes +=
            Self.size(after: through, through: end, in: log)
            - Self.size(after: after, through: start, in: log)
        (after, through) = (start, end)
    }

    private static func size(after start: Slot, through end: Slot, in log: AcceptedLog) -> Int {
        log.sizeHint(after: start, through: end) + Int(end.rawValue - start.rawValue) * overheadBytes
    }
}

extension Replica {
    /// Lowers the floor of a trim to what the slowest follower needs, within `followerRetention`.
    mutating func floorSparingFollowers(_ due: Slot) -> Slot {
        guard isLeader else { return due }
        let log: AcceptedLog = acceptor.accepted
        var needed: Slot = due
        for (index, peer) in leadership!.peers.enumerated() where peer.pulsesUntilGone == nil {
            if let accepted: Slot = peer.accepted, accepted >= due {
                leadership!.peers[index].checkpointSlot = nil
            }
            guard followerRetention.coversAllFollowers || peer.checkpointSlot != nil else { continue }
            let position: Slot = max(peer.checkpointSlot ?? .zero, peer.accepted ?? .zero)
            if position >= log.floor { needed = min(needed, position) }
        }
        guard needed < due, followerRetention.limitBytes > 0 else {
            leadership!.retained = nil
            return due
        }
        var retained: RetainedEntries = leadership!.retained ?? RetainedEntries()
        retained.move(after: needed, through: due, in: log)
        let fits: Bool = retained.bytes <= followerRetention.limitBytes
        leadership!.retained = fits ? retained : nil
        return fits ? needed : due
    }
}
