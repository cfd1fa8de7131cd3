import Automata
import Paxos
import Replica
import Simulation

/// Disks that are intact and not in use.
struct UnmountedDisks {
    struct Disk {
        let process: ProcessID
        let name: DiskID
        let contents: SimulatedDisk
    }

    /// The last disk that a member lost as a whole.
    var lost: Disk?
    /// The disk that replaced it, while the member runs on the lost one again.
    var replacement: Disk?
}

// Faults in the short time in which the change that restores a vote is in flight. Random ones seldom fall into it.
extension MemberRun {
    /// Call it for each record that a member writes.
    mutating func disturbVoteRestoration(_ leader: ProcessID, _ record: ReplicaRecord) {
        guard case .accepted(let acceptance) = record,
            case .configuration(_, let next)? = acceptance.entries.last,
            acceptance.ballot.process == leader, !areFaultsOver, shelter == nil,
            let restored: ProcessID = roster.onNewDisks.first(where: {
                next.disk(of: $0) == disks.disk(of: $0)
            })
        else { return }
        let returnsLostDisk: Bool = unmounted.lost?.process == restored && random.coin()
        if returnsLostDisk {
            cluster.wake(
                Wake.mountLostDisk, after: .milliseconds(random.chance(700_000) ? 0 : random.below(500)))
        }
        guard plan.mix.partitions != nil, returnsLostDisk || random.chance(700_000) else { return }
        // If the others accept the change and lose their leader, the lost disk may have to commit its own replacement.
        let isolated: ProcessID = returnsLostDisk || random.coin() ? leader : restored
        let isStillHeard: Bool = returnsLostDisk || random.coin()
        for other: ProcessID in plan.processes where other != isolated {
            cluster.cut(other, isolated)
            if !isStillHeard { cluster.cut(isolated, other) }
        }
        cluster.wake(
            Wake.heal,
            after: .milliseconds(UInt64(random.number(in: returnsLostDisk ? 2_000...4_000 : 100...3_000))))
        statistics.note(.voteRestorationCut)
    }

    /// The lost disk comes back for a while, as when a volume had only failed to mount. The cluster must tell the two
    /// acceptors apart, although they have the same process ID.
    mutating func mountLostDisk() {
        guard let lost: UnmountedDisks.Disk = unmounted.lost, unmounted.replacement == nil, shelter == nil,
            isRunning(lost.process),
            roster.voteless.contains(lost.process)
                || roster.canSpare(lost.process, of: judge.membership.configuration)
        else { return }
        (unmounted.lost, unmounted.replacement) = (nil, mount(lost))
        roster.giveUpVote(of: lost.process)
        cluster.wake(Wake.mountReplacement, after: .milliseconds(UInt64(random.number(in: 1_000...4_000))))
        statistics.note(.lostDiskReturned)
    }

    mutating func mountReplacement() {
        if let replacement: UnmountedDisks.Disk = unmounted.replacement.take() { _ = mount(replacement) }
    }

    /// The member must be down.
    func mountedDisk(of process: ProcessID) -> UnmountedDisks.Disk {
        UnmountedDisks.Disk(
            process: process, name: disks.disk(of: process), contents: cluster.disk(of: process))
    }

    /// Returns the disk that the member had before.
    private mutating func mount(_ disk: UnmountedDisks.Disk) -> UnmountedDisks.Disk {
        let process: ProcessID = disk.process
        takeDown(process, for: .milliseconds(UInt64(random.number(in: 0...50))))
        let before: UnmountedDisks.Disk = mountedDisk(of: process)
        cluster.attach(disk.contents, to: process)
        disks.restore(disk.name, of: process)
        witness.forget(process)
        votes.forget(process)
        // The store on that disk may have been damaged while it was last in use.
        stores.forget(process)
        stores.noteDamage(of: process)
        return before
    }
}
