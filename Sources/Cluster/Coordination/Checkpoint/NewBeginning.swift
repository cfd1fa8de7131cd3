/// Makes of a checkpoint the state with which a new cluster begins: keys, revisions, leases and history stay, and what
/// concerned the cluster that it was taken from goes.
public enum NewBeginning {
    /// In the log of the new cluster all that the store holds counts as the entry of its first slot. So a member that
    /// comes without it, as its disk is empty, is behind the log, and is sent a checkpoint.
    public static let slot: UInt64 = 1

    /// Removes members, configuration and alarms: the new cluster has others, and where the cause of an alarm is still
    /// there it is raised again.
    ///
    /// Throws `CheckpointError` if the store holds a counter or a duration that commands could not use.
    public static func begin(in transaction: any OrderedTransaction) throws {
        try RestoredNumbers(reader: transaction).checkAll()
        try forgetMembers(except: nil, in: transaction)
        try MigrationState.forget(in: transaction)
        try JumpRecord.schedule(nil, in: transaction)
        for key: MetaKey in [.configuration, .journalIndex, .commandLink] {
            try transaction.remove(key.bytes, in: .meta)
        }
        try AppliedState.setSlot(slot, in: transaction)
    }

    /// What members have said of themselves goes, and every alarm.
    public static func forgetMembers(except member: UInt64?, in transaction: any OrderedTransaction) throws {
        for known in try LedgerReader(transaction).members() where known.id != member {
            try transaction.remove(MetaKey.member.bytes(of: known.id), in: .meta)
            try transaction.remove(MetaKey.member.bytes(of: ~known.id), in: .meta)
        }
        // A member of the new cluster may have a former member's ID, and run another release.
        try ClusterSettings.remove(.commandVersions, in: transaction)
        var state = try LedgerState(from: transaction)
        state.alarms = []
        try state.write(to: transaction)
    }
}
