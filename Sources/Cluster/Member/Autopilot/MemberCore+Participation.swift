import Automata
import Coordination
import Paxos
import Replica

// What a member does about a fault of its own storage.
//
//     short of disk space, and the others need it     raises NOSPACE, and uses its reserve for deletions
//     short of disk space, and they do not            aside
//     unable to write, and they do not need it        withdrawn
//     its files are deleted                           withdrawn, because a restart would forget its votes
extension MemberCore {
    /// Less than the smallest reserve of a store.
    private static let unconfirmedBytesLimit: Int = 512 << 10

    /// Whether the other members go on without this one's disk.
    var isDiskDispensable: Bool {
        storage.space.isDiskShort && hasAvailableQuorum(countingSelf: false)
    }

    func hasAvailableQuorum(countingSelf: Bool) -> Bool {
        let voters: [ProcessID] = replica.configuration.voters.filter {
            $0 == me ? countingSelf : isAvailable($0)
        }
        return !voters.isEmpty && replica.configuration.isPhase1Quorum(voters)
            && replica.configuration.isPhase2Quorum(voters)
    }

    mutating func updateParticipation(_ outputs: inout [MemberOutput]) {
        // The only voter has nobody to leave the cluster to.
        let mustNotVote: Bool =
            supervision.isRecovering || supervision.areFilesMissing && replica.configuration.voters != [me]
        var next: Participation = .full
        if mustNotVote || isDiskDispensable {
            let since: Instant = supervision.asideSince ?? now
            supervision.asideSince = since
            // A transfer pauses the writes for less time than an election.
            let isHandingOver: Bool = replica.isLeader && now < since + settings.electionTimeout
            next = (mustNotVote || storage.space.isDiskFull) && !isHandingOver ? .withdrawn : .aside
        } else {
            supervision.asideSince = nil
            supervision.bytesWhileAside = 0
        }
        if next != participation { supervision.events.append(.participationChanged(next)) }
        participation = next
        if next == .aside { giveUpLeadership(&outputs) }
        followDisk(&outputs)
    }

    private mutating func giveUpLeadership(_ outputs: inout [MemberOutput]) {
        guard replica.isLeader, !transfer.isHandingOver, transfer.mayOffer(at: now),
            let heir: ProcessID = replica.heirs.first(where: { isAvailable($0) })
        else { return }
        transfer.offered(nextAt: now + settings.electionTimeout * 5)
        step(.transferRequested(to: heir), &outputs)
    }

    /// Notices the end of a shortage, and ends the alarm that it has caused.
    private mutating func followDisk(_ outputs: inout [MemberOutput]) {
        guard replica.configuration.voters != [me] else { return }
        if storage.space.isOverQuota {
            supervision.diskAlarmUntil = nil
        } else if storage.space.isDiskShort {
            // The member may have to catch up before it sees its own alarm.
            supervision.diskAlarmUntil = now + .seconds(60)
        } else if let until: Instant = supervision.diskAlarmUntil, now < until {
            setNoSpace(false, &outputs)
        }
        guard storage.space.isDiskShort, !storage.space.isDiskFull, canReachLeader,
            supervision.nextDiskProbe <= now
        else { return }
        // The store and the WAL ask for disk space only when they write, and the cluster may be idle.
        supervision.nextDiskProbe = now + .seconds(2)
        propose(ClusterSettings.emptyCommand, .publishMember)
    }

    /// Disks of one size fill together, and the peers' reports of that take a moment. Until then a heavy load must not
    /// use up the space that all of them have reserved for deletions.
    mutating func admitsWhileAside(bytes: Int) -> Bool {
        guard now < (supervision.asideSince ?? now) + settings.electionTimeout else { return true }
        guard supervision.bytesWhileAside + bytes <= Self.unconfirmedBytesLimit else { return false }
        supervision.bytesWhileAside += bytes
        return true
    }
}
