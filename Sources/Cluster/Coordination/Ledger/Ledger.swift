/// One order of changes for several families of state. It applies the commands of the log to the spaces that they
/// are for, and keeps what the spaces share: the revision, the history of changes, leases, and the cluster's own
/// matters, members and alarms.
///
/// The value itself is small and restored from the store; everything else lives in the tables (see `StoreTable`).
public struct Ledger: Sendable {
    /// That of the last change; a new store is at revision 1.
    public internal(set) var revision: Int64
    private var state: LedgerState
    public let families: [any Space.Type]
    var spaces: [any Space]
    /// Of each of them.
    private let ids: [SpaceID]
    /// Those that have a say in what clients may do; see `Space.refusal`.
    private let judges: [Int]
    private var isSettled = false
    package internal(set) var migration: MigrationState
    /// See `JumpRecord.termBase`.
    package private(set) var termBase: UInt64
    package private(set) var skipped: SkippedRevisions

    /// Reads revision, compaction and alarms from the store.
    public init(_ families: [any Space.Type] = Ledger.families, from reader: any OrderedReader) throws {
        precondition(
            families.allSatisfy { $0.id == .unmarked || $0.id.rawValue > 1 },
            "in history the ids 0 and 1 stand for changes of the unmarked family")
        revision = try LedgerReader(reader).revision()
        state = try LedgerState(from: reader)
        migration = try MigrationState(from: reader)
        let jumps = try JumpRecord(from: reader)
        (termBase, skipped) = (jumps.termBase, jumps.skipped)
        self.families = families
        spaces = try families.map { try $0.init(from: reader) }
        ids = families.map { $0.id }
        judges = families.indices.filter { families[$0].judges }
    }

    /// Below it clients can read the past no more; -1 while nothing has been compacted.
    public var compactRevision: Int64 { state.compactRevision }
    /// By member, then kind.
    public var alarms: [Alarm] { state.alarms }

    /// Makes what the store lacks because an earlier version of the program has written it; to be called once in a turn,
    /// before anything is applied. Throws as `apply` does.
    public mutating func settle(in turn: inout Turn) throws {
        guard !isSettled else { return }
        for index in spaces.indices { try spaces[index].settle(in: &turn) }
        if let pending: RevisionJump = try JumpRecord(from: turn.transaction).pending {
            try jump(pending, in: &turn)
        }
        isSettled = true
    }

    /// All members must do this at the same place in the log. Throws as `apply` does.
    package mutating func jump(_ jump: RevisionJump, in turn: inout Turn) throws {
        turn.begin(after: revision, state)
        var record = try JumpRecord(from: turn.transaction)
        record.pending = nil
        if case let target = jump.revision(after: revision), target > revision {
            try turn.advance(to: target)
            for index in spaces.indices where try FamilyTable.holdsAny(of: ids[index], in: turn.transaction) {
                guard var space = spaces[index] as? any JumpingSpace else { continue }
                try space.onJump(jump, in: &turn)
                spaces[index] = space
            }
            record.termBase = jump.counter(after: record.termBase)
            // A distance that the operator has chosen says nothing about the revisions that were lost.
            if jump.followsClock { record.skipped.gaps.append(.init(before: revision, after: target)) }
        }
        if jump.marksCompacted { try turn.compact(at: turn.revision) }
        turn.consequences.hasJumped = true
        try record.write(to: turn.transaction)
        (revision, state, termBase, skipped) = (turn.revision, turn.state, record.termBase, record.skipped)
    }

    /// Clients such as Patroni reject a response whose term is lower than one that they have seen from this cluster ID.
    mutating func raiseTerm(above term: UInt64, in turn: Turn) throws {
        guard term > termBase else { return }
        var record = try JumpRecord(from: turn.transaction)
        (record.termBase, termBase) = (term, term)
        try record.write(to: turn.transaction)
    }

    /// Executes one command. Deterministic: the same commands in the same order give every member the same store,
    /// outcome and consequences. Throws what the store throws, `UnknownCommand`, `CommandDecodingError` and
    /// `WorkAllowance.Spent`; the transaction is then to be rolled back and this value must be the copy from before.
    public mutating func apply(_ command: Command, in turn: inout Turn) throws -> any SpaceOutcome {
        try command.payload.withUnsafeBytes {
            try apply($0, version: command.version, of: command.space, in: &turn)
        }
    }

    public mutating func apply(
        _ payload: UnsafeRawBufferPointer, version: UInt8, of space: SpaceID, in turn: inout Turn
    ) throws -> any SpaceOutcome {
        if let inner = try ConditionalCommand(payload, version: version, of: space) {
            // A preparation has checked the preconditions, and is dropped when a row that it has read changes.
            if turn.prepared == nil, let refusal: any SpaceOutcome = try refusal(of: inner, in: &turn) {
                return refusal
            }
            return try apply(inner.payload, version: inner.version, of: inner.space, in: &turn)
        }
        if space == .ledger, MigrationCommand.has(version: version) {
            return try apply(try MigrationCommand(payload: payload), in: &turn)
        }
        if space == .ledger, version == StagingCommand.currentVersion {
            return try apply(try StagingCommand(decoding: payload, version: version), in: &turn)
        }
        if migration.affectsCommands, try concernsData(payload, version: version, of: space) {
            if try migration.isReadOnly(Self.stateMachine(of: payload, version: version, of: space)) {
                return refuse(payload, version: version, of: space, .readOnly)
            }
            // The standby has no alarms of ours, so it must not get what they refuse.
            let isRefused: Bool = alarms.contains {
                $0.kind == .corrupt || $0.kind == .noSpace && takesRoom(payload, version: version, of: space)
            }
            if !isRefused, migration.standby?.isLost == false {
                try migration.standby?.append(
                    MigrationItem(Command(space: space, version: version, payload: [UInt8](payload))),
                    in: turn)
            }
        }
        if let prepared: PreparedCommand = turn.prepared.take(), publish(prepared, in: &turn) {
            return prepared.outcome
        }
        return try execute(payload, version: version, of: space, in: &turn)
    }

    /// The outcome of the command if one of its preconditions does not hold.
    func refusal(of command: ConditionalCommand, in turn: inout Turn) throws -> (any SpaceOutcome)? {
        turn.begin(after: revision, state)
        return try command.refusal(in: turn, of: families).map {
            refuse(command.payload, version: command.version, of: command.space, $0)
        }
    }

    /// False for the commands about this cluster's own members and alarms.
    private func concernsData(_ payload: UnsafeRawBufferPointer, version: UInt8, of space: SpaceID) throws
        -> Bool
    {
        try ActingCommand.open(payload, version: version, of: space) { payload, version, space, _ in
            guard LedgerCommand.isEncoded(in: payload, version: version, of: space) else {
                return space != .ledger || version != ComparisonCommand.currentVersion
            }
            return try !LedgerCommand(decoding: payload, version: version).isExempt
        }
    }

    /// The one that executes the command, inside any envelope.
    static func stateMachine(of payload: UnsafeRawBufferPointer, version: UInt8, of space: SpaceID) throws
        -> SpaceID
    {
        try ActingCommand.open(payload, version: version, of: space) { payload, version, space, _ in
            guard space == .ledger, version == QuotaExemptCommand.currentVersion else { return space }
            return try QuotaExemptCommand(decoding: payload, version: version).inner.space
        }
    }

    /// Applies a change of a migration's source, although the cluster is read-only.
    mutating func apply(_ item: MigrationItem, in turn: inout Turn) throws {
        try item.payload.withUnsafeBytes { (payload: UnsafeRawBufferPointer) in
            guard item.version == 0 else {
                _ = try execute(payload, version: UInt8(clamping: item.version), of: item.spaceID, in: &turn)
                return
            }
            turn.begin(after: revision, state)
            defer { (revision, state) = (turn.revision, turn.state) }
            guard item.spaceID != .ledger else {
                var decoder: CommandDecoder = CommandDecoder(payload)
                return try turn.advance(to: try decoder.signedNumber())
            }
            let index: Int = try index(of: item.spaceID, 0)
            try spaces[index].applyCopy(payload, in: &turn)
        }
    }

    mutating func execute(
        _ payload: UnsafeRawBufferPointer, version: UInt8, of space: SpaceID, in turn: inout Turn
    ) throws -> any SpaceOutcome {
        turn.begin(after: revision, state)
        return try ActingCommand.open(payload, version: version, of: space) {
            try apply($0, version: $1, of: $2, by: $3, in: &turn)
        }
    }

    private mutating func apply(
        _ payload: UnsafeRawBufferPointer, version: UInt8, of space: SpaceID, by user: ActingUser?,
        in turn: inout Turn
    ) throws -> any SpaceOutcome {
        for judge in judges {
            let refusal = try spaces[judge].refusal(
                of: payload, version: version, of: space, by: user, in: turn)
            if let refusal { return refused(payload, version: version, of: space, refusal) }
        }
        let outcome: any SpaceOutcome
        if LedgerCommand.isEncoded(in: payload, version: version, of: space) {
            outcome = try apply(try LedgerCommand(decoding: payload, version: version), in: &turn)
        } else if space == .ledger, version == QuotaExemptCommand.currentVersion {
            outcome = try applyIgnoringQuota(
                try QuotaExemptCommand(decoding: payload, version: version), in: &turn)
        } else if space == .ledger {
            outcome = try applyYounger(payload, version: version, in: &turn)
        } else {
            let index = try index(of: space, version)
            outcome = try spaces[index].execute(payload, version: version, in: &turn)
        }
        revision = turn.revision
        state = turn.state
        return outcome
    }

    /// One command in a turn of its own.
    public mutating func apply(
        _ command: Command, in transaction: any OrderedTransaction, into consequences: inout Consequences,
        within allowance: WorkAllowance? = nil
    ) throws -> any SpaceOutcome {
        var turn = Turn(in: transaction, within: allowance)
        swap(&turn.consequences, &consequences)
        defer { swap(&turn.consequences, &consequences) }
        return try apply(command, in: &turn)
    }

    /// Whether the command may make the store grow; one that is unknown may.
    public func takesRoom(_ payload: UnsafeRawBufferPointer, version: UInt8, of space: SpaceID) -> Bool {
        (try? ActingCommand.open(payload, version: version, of: space) { payload, version, space, _ in
            mayGrow(payload, version: version, of: space)
        }) ?? true
    }

    private func mayGrow(_ payload: UnsafeRawBufferPointer, version: UInt8, of space: SpaceID) -> Bool {
        if LedgerCommand.isEncoded(in: payload, version: version, of: space) {
            return (try? LedgerCommand(decoding: payload, version: version))?.takesRoom ?? true
        }
        if space == .ledger {
            return MigrationCommand.has(version: version)
                && (try? MigrationCommand(payload: payload))?.takesRoom == true
        }
        guard let index = try? index(of: space, version) else { return true }
        return type(of: spaces[index]).takesRoom(payload, version: version)
    }

    /// What a command that is not proposed would have come to.
    public func refuse(
        _ payload: UnsafeRawBufferPointer, version: UInt8, of space: SpaceID, _ refusal: LedgerRefusal
    ) -> any SpaceOutcome {
        (try? ActingCommand.open(payload, version: version, of: space) { payload, version, space, _ in
            refused(payload, version: version, of: space, refusal)
        }) ?? LedgerOutcome.refused(refusal, revision: revision)
    }

    private func refused(
        _ payload: UnsafeRawBufferPointer, version: UInt8, of space: SpaceID, _ refusal: LedgerRefusal
    ) -> any SpaceOutcome {
        if space == .ledger, MigrationCommand.has(version: version) {
            return MigrationOutcome(refused: refusal, revision: revision)
        }
        guard !LedgerCommand.isEncoded(in: payload, version: version, of: space),
            let index = try? index(of: space, version)
        else { return LedgerOutcome.refused(refusal, revision: revision) }
        return type(of: spaces[index]).refused(refusal, revision: revision)
    }

    private func index(of space: SpaceID, _ version: UInt8) throws -> Int {
        guard let index = ids.firstIndex(of: space) else {
            throw UnknownCommand(space: space, version: version)
        }
        return index
    }

    private mutating func apply(_ command: LedgerCommand, in turn: inout Turn) throws -> LedgerOutcome {
        if !command.isExempt, let refusal = turn.state.refusal(of: command) {
            return .refused(refusal, revision: turn.revision)
        }
        switch command {
        case .grantLease(let lease, let seconds): return try grant(lease, seconds, in: &turn)
        case .revokeLease(let lease):
            guard try end(lease, in: &turn) else {
                return .refused(.leaseNotFound, revision: turn.revision)
            }
            turn.consequences.leases.append(.revoked(lease))
            return .leaseRevoked(revision: turn.revision)
        case .expireLeases(let leases): return try expire(leases, in: &turn)
        case .setAlarm(let alarm, let raised): try turn.state.set(alarm, raised: raised, in: turn.transaction)
        case .publishMember(let id, let name, let peerURLs, let clientURLs):
            let member = ServiceMember(
                id: id, name: name, peerURLs: peerURLs, clientURLs: clientURLs, isLearner: false)
            try turn.transaction.put(member.tableValue, for: MetaKey.member.bytes(of: id), in: .meta)
            turn.consequences.hasChangedMembers = true
        }
        return .done(revision: turn.revision)
    }

    private mutating func applyIgnoringQuota(_ exempt: QuotaExemptCommand, in turn: inout Turn) throws
        -> any SpaceOutcome
    {
        let (inner, alarms): (Command, [Alarm]) = (exempt.inner, turn.state.alarms)
        let index: Int = try index(of: inner.space, inner.version)
        turn.state.alarms.removeAll { $0.kind == .noSpace }
        defer { turn.state.alarms = alarms }
        return try inner.payload.withUnsafeBytes {
            try spaces[index].execute($0, version: inner.version, in: &turn)
        }
    }

    private mutating func applyYounger(
        _ payload: UnsafeRawBufferPointer, version: UInt8, in turn: inout Turn
    ) throws -> LedgerOutcome {
        switch version {
        case FamilyLeaseExpiry.currentVersion:
            let expiry = try FamilyLeaseExpiry(decoding: payload, version: version)
            return try turn.state.refusal(of: expiry).map { .refused($0, revision: turn.revision) }
                ?? expire(expiry.leases, in: &turn)
        case ComparisonCommand.currentVersion:
            turn.consequences.comparisons.append(try ComparisonCommand(decoding: payload, version: version))
            return .done(revision: turn.revision)
        default: throw UnknownCommand(space: .ledger, version: version)
        }
    }

    private mutating func expire(_ leases: [LeaseID], in turn: inout Turn) throws -> LedgerOutcome {
        for lease in leases where try end(lease, in: &turn) {
            turn.consequences.leases.append(.expired(lease))
        }
        return .done(revision: turn.revision)
    }

    /// Takes a lease away, and what of every family is attached to it in a revision of its own; false when there is
    /// none.
    private mutating func end(_ lease: LeaseID, in turn: inout Turn) throws -> Bool {
        guard try turn.transaction.remove(lease.tableKey, in: .lease) else { return false }
        for index in spaces.indices { try spaces[index].ended(lease, in: &turn) }
        turn.closeRevision()
        return true
    }

    /// The commands by which the past below a revision is given up, of those families whose clients can read it.
    public func compactions(at revision: Int64) -> [Command] {
        families.compactMap { $0.compaction(at: revision) }
    }

    /// Physically removes up to `limit` records that compaction has made unreachable, and adds to `removed` how many
    /// have gone; false when none is left. Does not change what any read returns. The host calls it in transactions
    /// of its own between batches.
    public mutating func removeCompacted(
        limit: Int, in transaction: any OrderedTransaction, removed: inout Int
    ) throws -> Bool {
        var isLeft = false
        for index in spaces.indices {
            let isMore = try spaces[index].removeCompacted(
                at: state.compactRevision, limit: limit, in: transaction, removed: &removed)
            isLeft = isLeft || isMore
        }
        return isLeft
    }
}

extension Space {
    public mutating func settle(in turn: inout Turn) throws {}

    public mutating func applyCopy(_ payload: UnsafeRawBufferPointer, in turn: inout Turn) throws {
        throw UnknownCommand(space: Self.id, version: 0)
    }

    public mutating func execute(
        _ payload: UnsafeRawBufferPointer, version: UInt8, in turn: inout Turn
    ) throws -> any SpaceOutcome {
        try decodeAndApply(payload, version: version, in: &turn)
    }

    @inline(__always)
    mutating func decodeAndApply(
        _ payload: UnsafeRawBufferPointer, version: UInt8, in turn: inout Turn
    ) throws -> any SpaceOutcome {
        let command = try decode(payload, version: version)
        if let refusal = turn.state.refusal(of: command) {
            return Outcome(refused: refusal, revision: turn.revision)
        }
        return try apply(command, in: &turn)
    }

    private func decode(_ payload: UnsafeRawBufferPointer, version: UInt8) throws -> Command {
        guard version <= Command.currentVersion else {
            throw UnknownCommand(space: Self.id, version: version)
        }
        return try Command(decoding: payload, version: version)
    }

    fileprivate static func takesRoom(_ payload: UnsafeRawBufferPointer, version: UInt8) -> Bool {
        (try? Command(decoding: payload, version: version))?.takesRoom ?? true
    }

    fileprivate static func refused(_ refusal: LedgerRefusal, revision: Int64) -> any SpaceOutcome {
        Outcome(refused: refusal, revision: revision)
    }
}
