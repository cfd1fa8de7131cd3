/// What every command needs to know of the `MigrationRecord` and the `StandbySlot`.
package struct MigrationState: Sendable {
    package let sourceClusterID: UInt64
    /// The cluster has handed over to its standby, or is doing so.
    package let isFenced: Bool
    /// Whether all state machines are read-only.
    package let isReadOnly: Bool
    /// The one state machine that follows a source while the others serve their clients.
    package let importedSpace: SpaceID?
    /// Whether the leader has to run the follower.
    package let needsFollower: Bool
    /// Whether a command may be refused, or must be kept for a standby.
    let affectsCommands: Bool
    /// The latest version of `MigrationCommand` that every member has applied, or will; 0 for none.
    package let appliedVersion: UInt8
    package internal(set) var standby: StandbySlot?
    package let heldLeases: LeaseHold

    package init(from reader: any OrderedReader) throws {
        let record: MigrationRecord? = try MigrationRecord.read(from: reader)
        standby = try StandbySlot.read(from: reader)
        (sourceClusterID, isFenced) = (record?.sourceClusterID ?? 0, standby?.isFenced == true)
        let isFollowing: Bool = record != nil && record?.phase != .finished
        importedSpace = isFollowing ? record?.importedSpace : nil
        isReadOnly = isFenced || isFollowing && importedSpace == nil
        needsFollower = record?.needsFollower == true
        affectsCommands = isFollowing || standby != nil
        appliedVersion =
            record?.hasLaterVersion == true
            ? MigrationCommand.versions.upperBound
            : record != nil || standby != nil ? MigrationCommand.version : 0
        heldLeases = record?.awaitsSourceEnd == true ? try LeaseHold.read(from: reader) : LeaseHold()
    }

    package func isReadOnly(_ space: SpaceID) -> Bool { isReadOnly || space == importedSpace }

    /// The same without loading the held leases.
    package static func isReadOnly(_ space: SpaceID, in reader: any OrderedReader) throws -> Bool {
        if try StandbySlot.read(from: reader)?.isFenced == true { return true }
        guard let record: MigrationRecord = try MigrationRecord.read(from: reader) else { return false }
        return record.phase != .finished && record.importedSpace ?? space == space
    }

    /// Whether another cluster may still renew the lease, so that it must not expire here.
    package func holds(_ lease: LeaseID) -> Bool {
        lease.space == importedSpace || heldLeases.contains(lease)
    }

    /// A restored cluster is independent: it follows no source and has no standby.
    static func forget(in transaction: any OrderedTransaction) throws {
        for key: MetaKey in [.stagedPart, .standby, .standbyEntry, .leaseHold] {
            try removeRows(of: key, in: transaction)
        }
        guard var record: MigrationRecord = try MigrationRecord.read(from: transaction), record.isSeed else {
            return try removeRows(of: .migration, in: transaction)
        }
        record.isSeed = false
        try record.write(to: transaction)
    }

    static func removeRows(of key: MetaKey, in transaction: any OrderedTransaction) throws {
        var keys: [[UInt8]] = []
        do {
            let cursor: any OrderedCursor = try transaction.cursor(in: .meta)
            var isOnRow: Bool = try cursor.seek(atOrAfter: key.bytes)
            while isOnRow, cursor.key.first == key.rawValue {
                keys.append([UInt8](cursor.key))
                isOnRow = try cursor.next()
            }
        }
        for key in keys { try transaction.remove(key, in: .meta) }
    }
}
