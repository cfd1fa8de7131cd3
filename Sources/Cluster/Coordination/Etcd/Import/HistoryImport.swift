/// Fills an empty store with what another server has kept of its keys: revisions, versions, leases and users are what they
/// were there. Events come in order, and `finish` last.
public struct HistoryImport {
    /// Of the last event.
    public private(set) var revision: Int64 = 1
    public private(set) var events = 0
    private var next = HistoryPosition(revision: 0)

    public init() {}

    /// - Parameter sub: its place among the events of its revision.
    ///
    /// Throws `CheckpointError` for one that is out of order.
    public mutating func add(
        _ event: Change, sub: UInt32, to transaction: any OrderedTransaction
    ) throws {
        let position = HistoryPosition(revision: event.revision, sub: sub)
        guard position >= next, position.revision > 0, !event.key.isEmpty
        else { throw CheckpointError(.damaged, "a history whose events are out of order") }
        try ImportedNumber.check(position.revision, "revision")
        try ImportedNumber.check(event.version, "key version")
        guard sub < .max else {
            throw CheckpointError(.damaged, "the sub-revision \(sub) in the imported data is out of range")
        }
        next = HistoryPosition(revision: position.revision, sub: position.sub + 1)
        var record: [UInt8] = []
        ChangeRecord.append(event, to: &record)
        let version: Version
        switch event.kind {
        case .put:
            version = Version(
                position: position, createRevision: event.created,
                version: event.version, lease: event.lease)
        case .delete: version = Version(tombstoneAt: position)
        }
        try append(record, at: position, to: transaction)
        var key = IndexKey.prefix(of: event.key)
        IndexKey.append(position, to: &key)
        try key.withUnsafeBytes { key in
            try version.withIndexValue { try transaction.put($0, for: key, in: .index) }
        }
        revision = position.revision
        events += 1
    }

    private func append(
        _ record: [UInt8], at position: HistoryPosition, to transaction: any OrderedTransaction
    ) throws {
        try record.withUnsafeBytes { record in
            try position.withHistoryKey { try transaction.append(record, for: $0, in: .history) }
        }
    }

    public func add(_ lease: LeaseID, seconds: Int64, to transaction: any OrderedTransaction) throws {
        guard seconds <= Ledger.longestLeaseSeconds else {
            throw CheckpointError(.damaged, "the lease TTL \(seconds) in the imported data is out of range")
        }
        try transaction.put(
            lease.tableValue(of: .seconds(UInt64(max(seconds, 0)))), for: lease.tableKey, in: .lease)
    }

    // MARK: Users

    /// The key by which tokens are known is drawn when the first user asks for one.
    public func set(rulesEnabled: Bool, revision: Int64, in transaction: any OrderedTransaction) throws {
        try ImportedNumber.check(revision, "auth revision")
        var rules = AccessRules()
        (rules.areEnabled, rules.revision) = (rulesEnabled, max(revision, 1))
        try rules.write(to: transaction)
    }

    public func add(
        user name: [UInt8], passwordHash: [UInt8]?, roles: [[UInt8]], to transaction: any OrderedTransaction
    ) throws {
        var record = UserRecord(passwordHash: passwordHash, passwordRevision: 0)
        record.roles = roles.sorted { compareBytes($0, $1) < 0 }
        try UserTable.users.put(record.encoded, for: name, in: transaction)
    }

    public func add(
        role name: [UInt8], _ permissions: [KeyPermission], to transaction: any OrderedTransaction
    ) throws {
        try UserTable.roles.put(permissions.encoded, for: name, in: transaction)
    }

    // MARK: The end

    /// - Parameters:
    ///   - revision: the store's is at least this one: of what it was about nothing may be left.
    ///   - compacted: below it nothing can be read; -1 for none.
    public mutating func finish(
        revision last: Int64, compactedAt compacted: Int64, in transaction: any OrderedTransaction
    ) throws {
        try ImportedNumber.check(last, "revision")
        try ImportedNumber.check(compacted, "compact revision")
        if last > revision {
            // A change of no key, which the history of keys passes over.
            var record: [UInt8] = []
            ChangeRecord.append(Change(.delete, [0], of: .users), to: &record)
            try append(record, at: HistoryPosition(revision: last), to: transaction)
            revision = last
        }
        var attachments: [[UInt8]] = []
        var walk = try VersionWalk(over: KeyRange(key: [], end: []), at: .max, in: transaction)
        while let version = try walk.next() {
            guard version.lease != 0 else { continue }
            var key: [UInt8] = []
            AttachmentKey.append(version.lease, walk.userKey, to: &key)
            attachments.append(key)
        }
        for key in attachments { try transaction.put([], for: key, in: .attachment) }
        try KeyCounts.Stretches.countAll(in: transaction, within: nil)
        var state = LedgerState()
        state.compactRevision = compacted
        try state.write(to: transaction)
        guard compacted > 0 else { return }
        // The removal of compacted versions starts again from the first key.
        var progress = CompactionProgress()
        (progress.target, progress.isFinished) = (compacted, false)
        try progress.write(to: transaction)
    }
}
