import Automata

extension Ledger {
    /// The API to which the command in a log entry belongs.
    package static func account(of entry: Payload) throws -> SpaceID {
        try EntryPayload.withCommand(in: entry) { payload, version, space in
            // A staged expiry names one lease, and holds back the writes of the API that owns it.
            if space == FamilyLeaseExpiry.space, version == FamilyLeaseExpiry.currentVersion {
                let leases: [LeaseID] = try FamilyLeaseExpiry(decoding: payload, version: version).leases
                if leases.count == 1 { return StorageUsage.account(of: leases[0].space) }
            }
            return StorageUsage.account(of: try stateMachine(of: payload, version: version, of: space))
        }
    }

    /// Such a command may overtake a large one that waits for its turn, because the time of sessions goes on meanwhile.
    package static func isRenewal(_ entry: Payload) -> Bool {
        (try? EntryPayload.withCommand(in: entry) {
            SizeProbe.spaces[Int($2.rawValue)]?.isRenewal($0, version: $1) == true
        }) ?? false
    }

    /// While the cluster follows another one, that one decides the revisions.
    package var allowsStaging: Bool { !migration.isReadOnly && migration.importedSpace == nil }

    mutating func apply(_ command: StagingCommand, in turn: inout Turn) throws -> LedgerOutcome {
        if case .skip(let target) = command, target > revision, allowsStaging,
            let item = try? MigrationItem(advancingTo: target)
        {
            if migration.standby?.isLost == false { try migration.standby?.append(item, in: turn) }
            try apply(item, in: &turn)
        }
        return .done(revision: revision)
    }

    /// Executes the command as if other APIs had used all revisions below `target`.
    mutating func executeAhead(_ entry: Payload, at target: Int64, in turn: inout Turn) throws
        -> any SpaceOutcome
    {
        revision = target - 1
        let refused: (any SpaceOutcome)? = try EntryPayload.withWholeCommand(in: entry) {
            guard let conditional = try ConditionalCommand($0, version: $1, of: $2) else { return nil }
            return try refusal(of: conditional, in: &turn)
        }
        if let refused { return refused }
        return try EntryPayload.withCommand(in: entry) { try execute($0, version: $1, of: $2, in: &turn) }
    }

    /// Takes the place of executing the command. Returns false, without any effect, if it does not fit here.
    mutating func publish(_ prepared: PreparedCommand, in turn: inout Turn) -> Bool {
        guard prepared.revision == revision + 1,
            turn.journalDraft?.isFollowed(by: prepared.journalRows) ?? (prepared.journalRows == nil),
            (turn.transaction as? any PublishingTransaction)?.publish(prepared.writes) == true
        else { return false }
        for index: Int in spaces.indices where families[index].account == prepared.account {
            spaces[index] = prepared.ledger.spaces[index]
        }
        revision = prepared.revision
        turn.consequences = prepared.consequences
        turn.journalDraft?.stagedRows = prepared.journalRows
        return true
    }
}
