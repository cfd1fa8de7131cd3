import Automata

/// What commands may do to the ledger: their transaction, the revisions and places in history of the one that is
/// applied, and what follows from all of them for those who watch, count time or keep members.
///
/// One turn serves the commands of one transaction, one after the other.
public struct Turn {
    public let transaction: any OrderedTransaction
    /// What all of them may cost.
    public let allowance: WorkAllowance?
    public internal(set) var consequences = Consequences()
    /// The budget that each command starts with. The host sets it before a command that needs another one.
    public var responseBudget: ResponseBudget = ResponseBudget()
    /// The budget of the command that is being applied, or was applied last.
    public internal(set) var response: ResponseBudget = ResponseBudget()
    /// The size of all changes that this turn has appended to history. `consequences` holds a copy of them.
    public private(set) var recordedBytes: Int = 0
    /// Nil unless the member keeps a change journal.
    package var journalDraft: JournalDraft?
    /// The result of the turn's only command, if it has been prepared and nothing has conflicted with it since.
    package var prepared: PreparedCommand?
    var state = LedgerState()
    var counted = CountedLast()
    private var revisionBefore: Int64 = 0
    private var sub: UInt32 = 0

    public init(in transaction: any OrderedTransaction, within allowance: WorkAllowance? = nil) {
        self.transaction = transaction
        self.allowance = allowance
    }

    /// The next command begins, on a ledger at this revision.
    mutating func begin(after revision: Int64, _ state: LedgerState) {
        self.state = state
        response = responseBudget
        revisionBefore = revision
        sub = 0
    }

    /// That of the store with what was written so far.
    public var revision: Int64 { sub == 0 ? revisionBefore : revisionBefore + 1 }

    /// That of the changes which the command records.
    public var nextRevision: Int64 { revisionBefore + 1 }

    /// Where the next change goes.
    var nextPosition: HistoryPosition { HistoryPosition(revision: revisionBefore + 1, sub: sub) }

    /// Appends a change to history, at `nextRevision`, which is returned, and tells of it.
    @discardableResult
    public mutating func record(_ change: Change) throws -> Int64 {
        var record: [UInt8] = []
        try self.record(change, in: &record)
        return nextRevision
    }

    /// `record` is a buffer, so that a family with many changes need not make one for each.
    mutating func record(_ change: Change, in record: inout [UInt8]) throws {
        record.removeAll(keepingCapacity: true)
        ChangeRecord.append(change, to: &record)
        try record.withUnsafeBytes { record in
            try nextPosition.withHistoryKey { try transaction.append(record, for: $0, in: .history) }
        }
        if !consequences.omitsChanges {
            consequences.changes.append(change)
            consequences.changes[consequences.changes.count - 1].revision = nextRevision
        }
        recordedBytes += record.count
        sub += 1
    }

    /// Allocates the memory for a large number of changes at once.
    mutating func expect(changes count: Int) {
        guard count > consequences.changes.count, !consequences.omitsChanges else { return }
        consequences.changes.reserveCapacity(consequences.changes.count + count)
    }

    /// What is written from now on belongs to a revision of its own.
    mutating func closeRevision() {
        revisionBefore = revision
        sub = 0
    }

    /// Makes `revision` that of the next change, which must follow. False if the store is past it.
    mutating func skip(to revision: Int64) -> Bool {
        guard revision >= nextRevision else { return false }
        if revision > nextRevision { (revisionBefore, sub) = (revision - 1, 0) }
        return true
    }

    /// Raises the store's revision. History defines that revision, so it gets a change that no client can see.
    mutating func advance(to revision: Int64) throws {
        guard revision > self.revision, skip(to: revision) else { return }
        try record(Change(.delete, [0], of: ActingCommand.space))
    }

    /// There is something to remove physically: `Space.removeCompacted` is called between batches.
    mutating func requestCompaction() { consequences.hasCompacted = true }

    /// Below it clients can read the past no more; -1 while nothing has been compacted.
    public var compactRevision: Int64 { state.compactRevision }

    /// From now on nothing below `revision` can be read. What cannot be read is removed later, by each member at its
    /// own pace.
    mutating func compact(at revision: Int64) throws {
        state.compactRevision = revision
        try state.write(to: transaction)
        consequences.hasCompacted = true
    }
}

/// For each family that counts (see `StretchCounts`) the stretch that was changed last in the transaction.
struct CountedLast: Sendable {
    private var entries: [(space: SpaceID, stretch: Stretch?)] = []

    subscript(space: SpaceID) -> Stretch? {
        get { entries.first { $0.space == space }?.stretch }
        _modify {
            let place = entries.firstIndex { $0.space == space } ?? entries.count
            if place == entries.count { entries.append((space, nil)) }
            yield &entries[place].stretch
        }
    }
}

/// What follows from applied commands beyond the store and the outcome: the same on every member.
public struct Consequences: Sendable {
    public enum LeaseChange: Hashable, Sendable {
        case granted(LeaseID, TimeSpan)
        case revoked(LeaseID)
        case expired(LeaseID)
    }

    /// Something that no client has asked for, and that an operator will look for.
    public struct Incident: Hashable, Sendable {
        /// Which of `Space.operations` counts it.
        public let operation: String
        public let text: String
    }

    public var incidents: [Incident] = []
    /// Every change, in order.
    public var changes: [Change] = []
    /// The changes of a staged command are too many to pass around, and must be read from history.
    package internal(set) var omitsChanges: Bool = false
    /// A recovery has raised the revision, so some watchers may wait for revisions that are skipped or compacted.
    package internal(set) var hasJumped: Bool = false
    public var leases: [LeaseChange] = []
    /// A member has published itself.
    public var hasChangedMembers = false
    /// There may be something to remove physically.
    public var hasCompacted = false
    /// A migration has copied a snapshot, whose changes do not tell which keys are new.
    public var hasLoadedSnapshot: Bool = false
    /// What members want to know of each other's stores, and say of them.
    public var comparisons: [ComparisonCommand] = []

    public init() {}
}
