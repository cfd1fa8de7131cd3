import Coordination
import Member
import WriteAheadLog

extension ReplicaThread {
    /// The version of the migration commands that release 0.5 introduced.
    private static let migrationVersion: UInt8 = 5

    /// An earlier release stops at a command that it does not know, but would misread the state that a live
    /// migration leaves in the store: it would not know which APIs are read-only, or which leases must not expire.
    /// After an error, such as a full disk, the next beat tries again.
    func preventUnsafeDowngrade() {
        guard member.applier.ledger.migration.appliedVersion >= Self.migrationVersion else { return }
        try? directory.excludeEarlierReleases()
    }
}
