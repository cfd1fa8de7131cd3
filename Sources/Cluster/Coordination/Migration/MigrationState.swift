/// What every command needs to know of the `MigrationRecord` and the `StandbySlot`.
package struct MigrationState: Sendable {
    package let sourceClusterID: UInt64
    /// The cluster has handed over to its standby, or is doing so.
    package let isFenced: Bool
    package let isReadOnly: Bool
    /// Whether a command may be refused, or must be kept for a standby.
    let affectsCommands: Bool
    /// Whether every member has applied a `MigrationCommand`, or will.
    let isInUse: Bool
    var standby: StandbySlot?

    package init(from reader: any OrderedReader) throws {
        let record: MigrationRecord? = try MigrationRecord.read(from: reader)
        standby = try StandbySlot.read(from: reader)
        (sourceClusterID, isFenced) = (record?.sourceClusterID ?? 0, standby?.isFenced == true)
        isReadOnly = isFenced || record != nil && record?.phase != .finished
        (affectsCommands, isInUse) = (isReadOnly || standby != nil, record != nil || standby != nil)
    }

    /// A restored cluster is independent: it follows no source and has no standby.
    static func forget(in transaction: any OrderedTransaction) throws {
        for key: MetaKey in [.stagedPart, .standby, .standbyEntry] {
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
