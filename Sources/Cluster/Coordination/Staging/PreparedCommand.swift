import Automata

/// The effect of a command that was executed ahead of its place in the log.
public final class PreparedCommand: Sendable {
    /// The revision of its changes.
    package let revision: Int64
    let account: SpaceID
    /// The state after the command. Only the state machines of `account` are of use.
    let ledger: Ledger
    let outcome: any SpaceOutcome
    let consequences: Consequences
    let journalRows: JournalIndex?
    let writes: any StagedWrites

    /// Fails if the command changes nothing, or changes state that other APIs share.
    ///
    /// - Parameters:
    ///   - revision: above that of `ledger`. The revisions between the two are left to other APIs.
    ///   - ledger: the state that `transaction` sees.
    package init?(
        _ entry: Payload, at revision: Int64, on ledger: Ledger, journal: ChangeJournal?,
        unixMilliseconds: Int64, responseBudget: ResponseBudget, in transaction: any StagingTransaction,
        within allowance: WorkAllowance?
    ) throws {
        account = try Ledger.account(of: entry)
        let tracked = TrackedTransaction(transaction, account: account)
        var turn = Turn(in: tracked, within: allowance)
        turn.responseBudget = responseBudget
        turn.consequences.omitsChanges = true
        var rows: JournalIndex? = try journal?.beginStaging(
            &turn, at: revision, after: ledger.revision, unixMilliseconds: unixMilliseconds)
        entry.withUnsafeBytes { (bytes: UnsafeRawBufferPointer) in
            var origin: UnsafeRawBufferPointer?
            if case .origin(let encoded) = OriginEnvelope.open(bytes).contents { origin = encoded }
            turn.journalDraft?.begin(origin: origin)
        }
        var after: Ledger = ledger
        outcome = try after.executeAhead(entry, at: revision, in: &turn)
        guard after.revision == revision, !tracked.hasWrittenOutside else { return nil }
        try turn.journalDraft?.writeAllRows(through: revision, in: tracked)
        try rows?.addRows(in: tracked)
        (self.revision, self.ledger, consequences, journalRows) = (revision, after, turn.consequences, rows)
        writes = transaction.finish()
    }
}

extension Turn {
    /// Lets a preparation yield or be canceled within work that was charged to the allowance in advance.
    func allowInterruption() throws {
        // Only a preparation omits its changes.
        if consequences.omitsChanges { try allowance?.spend(2) }
    }
}
