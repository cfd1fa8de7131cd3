import Coordination
import Member
import Paxos
import Replica
import WriteAheadLog

/// Makes a cluster of one from the data of a member whose others are lost for good.
///
/// ```
///   the log's end     ─► store       what was accepted counts, also where it is not known to be chosen: some client may
///                                    have been told
///   the succession    ─► store       only for `synod admin recover`; see `Successions`
///   a new formation   ─► identity    former members are strangers from here on, should one come back
///   the one member    ─► store
///   a mark            ─► directory   the next start that asks for it finds it done
/// ```
///
/// A process may be killed at any of these steps: the next one that is asked takes all of them again.
enum SoleSurvivor {
    /// Returns how the cluster of one began. What was recovered is closed then.
    ///
    /// - Parameter formerMembers: nil unless the new cluster is declared the successor of the old one.
    static func beginAnew(
        from recovery: HostRecovery, in directory: DataDirectory, _ own: OwnFormation,
        succeeding formerMembers: [Identity.Member]?, jump: RevisionJump?, _ report: Reporter
    ) throws -> OwnFormation {
        defer {
            recovery.log.close()
            recovery.store.replace(by: nil)
        }
        guard let disk = own.disk else {
            throw ServerError(
                .badOptions,
                "cannot use --force-new-cluster: \(directory.path) was created by an older release "
                    + "and has no disk ID. Take a backup and restore it instead")
        }
        let store = try recovery.store.store
        let me = recovery.member.replica.settings.process
        // An entry that stayed in the WAL would be committed by the new cluster, and could bring former members back.
        let remaining: [Entry] = recovery.member.replica.readableEntries(
            after: recovery.member.applier.applied)
        try apply(remaining, by: recovery.member, to: store)

        let formation = Formation(
            nonce: FormationStamp.newNonce(isDeliberate: true), founders: [.init(me, disk)])
        if let formerMembers, let predecessor: UInt64 = own.known?.nonce {
            let members: [Successions.FormerMember] = formerMembers.flatMap { (member: Identity.Member) in
                member.peerURLs.map { Successions.FormerMember(id: member.id.rawValue, peerURL: $0) }
            }
            let entry = Successions.Entry(
                successor: formation.nonce, predecessor: predecessor, members: members)
            try store.write { try Successions.add(entry, in: $0) }
        }
        try store.synchronize()
        try directory.formAnew(DataDirectory.Formation(formation))

        // The former members could not follow a jump, so it comes after they have become strangers.
        let revisions: (before: Int64, after: Int64) = try store.write {
            try leaveLostHistory(by: jump, recovery.member.applier.ledger.families, in: $0)
        }
        if revisions.after > revisions.before {
            report(
                .info,
                "raised the revision from \(revisions.before, as: "from") to \(revisions.after, as: "revision"), above any that the lost members can have issued"
            )
        }

        try store.write { transaction in
            let before = try ConfigurationCodec.decode(try AppliedState(from: transaction).configuration)
            let alone = Configuration(
                epoch: before.epoch + 1, voters: [me], disks: [Configuration.MemberDisk(me, disk)])
            try AppliedState.setConfiguration(ConfigurationCodec.encode(alone), in: transaction)
            try NewBeginning.forgetMembers(except: me.rawValue, in: transaction)
            // These changes take a slot that the WAL does not hold. A new member therefore gets a checkpoint, instead
            // of replaying the old entries into a store that still has the former members and alarms.
            try AppliedState.setSlot(try AppliedState.slot(in: transaction) + 1, in: transaction)
        }
        try store.synchronize()
        if let record = recovery.member.replica.recordAbandoningRepair {
            try recovery.log.append(record.encoded)
            try recovery.log.synchronize()
            report(
                .warning,
                "the WAL is damaged, and the new cluster lacks the writes in its unreadable records. Check your data"
            )
        }
        try LifecycleFiles.removeMarks(from: directory)
        try LifecycleFiles.recordForcing(hex(formation.nonce), in: directory)
        report(
            .warning,
            """
            forced a new cluster with this member as its only member, after applying \(remaining.count, as: "entries") \
            remaining WAL entries, which may include uncommitted ones. Remove --force-new-cluster before the \
            next start, if you have set it
            """
        )
        return OwnFormation(disk: disk, formation: formation)
    }

    /// Clients and a standby may have seen writes that only the other members had.
    private static func leaveLostHistory(
        by wanted: RevisionJump?, _ families: [any Space.Type], in transaction: any OrderedTransaction
    ) throws -> (before: Int64, after: Int64) {
        var turn = Turn(in: transaction)
        try StandbySlot.invalidate(in: turn)
        var ledger = try Ledger(families, from: transaction)
        let before: Int64 = ledger.revision
        try ledger.settle(in: &turn)
        // A cluster that follows another one must keep that one's revisions.
        if var jump: RevisionJump = wanted, !ledger.migration.isReadOnly || ledger.migration.isFenced {
            jump.unixMilliseconds = WallClock.unixMilliseconds
            try ledger.jump(jump, in: &turn)
        }
        return (before, ledger.revision)
    }

    /// Returns how many there were. At most `limit` entries are applied.
    static func applyAccepted(by member: MemberCore, to store: any ServerStore, limit: Int = .max) throws
        -> Int
    {
        let entries = Array(member.replica.acceptedEntries(after: member.applier.applied).prefix(limit))
        try apply(entries, by: member, to: store)
        return entries.count
    }

    private static func apply(_ entries: [Entry], by member: MemberCore, to store: any ServerStore) throws {
        var applier = member.applier
        applier.enqueue(first: applier.applied.next, entries)
        while applier.hasWork { applier.adopt(try store.write { try applier.batch(in: $0) }) }
    }
}
