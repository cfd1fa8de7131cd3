import Automata
import Coordination
import Paxos

/// What a host may look at between two turns: it is renewed by `.gathered`, `.beat`, `.durable` where that leaves something
/// to apply, what becomes of the store, and a change of leader.
public struct MemberGlance: Sendable {
    public fileprivate(set) var leader: ProcessID?
    public fileprivate(set) var isLeading = false
    /// When it was heard from last, or as leader a quorum.
    public fileprivate(set) var leaderHeard: Instant?
    /// The round of the highest ballot that this process knows of.
    public fileprivate(set) var ballotRound: UInt64 = 0
    public fileprivate(set) var termBase: UInt64 = 0
    public fileprivate(set) var chosen = Slot.zero
    public fileprivate(set) var applied = Slot.zero
    public fileprivate(set) var revision: Int64 = 1
    public fileprivate(set) var compactRevision: Int64 = -1
    /// Raised, by member.
    public fileprivate(set) var alarms: [Alarm] = []
    public fileprivate(set) var isReadOnly: Bool = false
    package fileprivate(set) var importedSpace: SpaceID?
    package fileprivate(set) var needsMigrationFollower: Bool = false
    public fileprivate(set) var sourceClusterID: UInt64 = 0
    public fileprivate(set) var pendingProposals = 0
    public fileprivate(set) var leases = 0
    /// Whether there is something to write to the store, and it may be written.
    public fileprivate(set) var isBatchDue = false
    public fileprivate(set) var isCompactionDue = false
    /// The host reads it for every batch. Reading a computed property of the member from another module copies the member.
    package fileprivate(set) var hasCompactionLeft: Bool = false
    /// The attempt at a staged command that the host is to run; see `Applier.prepareStaged`.
    package fileprivate(set) var stagingAttempt: Slot?
    /// The host is to call `MemberCore.proposeExpiries`.
    package fileprivate(set) var areExpiriesDue: Bool = false

    public init() {}
}

extension MemberCore {
    mutating func lookAround() {
        glance.leader = leadership.leader
        glance.isLeading = leadership.leader == me
        glance.leaderHeard = replica.leaderHeard
        glance.ballotRound = max(glance.ballotRound, replica.ballot.round)
        glance.termBase = applier.ledger.termBase
        glance.applied = applier.applied
        glance.chosen = max(applier.applied, replica.chosenUpTo)
        glance.revision = applier.ledger.revision
        glance.compactRevision = applier.ledger.compactRevision
        if glance.alarms != alarms { glance.alarms = alarms }
        glance.isReadOnly = applier.ledger.migration.isReadOnly
        glance.importedSpace = applier.ledger.migration.importedSpace
        glance.needsMigrationFollower = applier.ledger.migration.needsFollower
        glance.sourceClusterID = applier.ledger.migration.sourceClusterID
        glance.pendingProposals = proposals.count + staging.queue.count
        glance.stagingAttempt = applier.staged?.attempt
        glance.areExpiriesDue = expiries.isDue
        glance.leases = leases.count
        let mayWrite =
            !isBatchAway && !storage.isSuspended
            && !(storage.space.isStoreFull && now < storage.space.retry)
        glance.isBatchDue = mayWrite && applier.hasWork
        glance.isCompactionDue = mayWrite && !applier.hasWork && storage.compaction.hasWork
        glance.hasCompactionLeft = hasCompactionLeft
    }
}
