// The commands of a migration's target. They decide when the cluster is writable, whatever its followers believe.
extension Ledger {
    private struct Refusal: Error { let reason: String }

    /// Each attempt has a fence of its own at the source, numbered in 16 bits.
    private static let maxAttempts: UInt64 = 0xFFFF

    mutating func apply(_ command: MigrationCommand, in turn: inout Turn) throws -> MigrationOutcome {
        if command.takesRoom, let alarm: Alarm = alarms.first(where: \.kind.concernsAll) {
            return MigrationOutcome(refused: alarm.kind == .noSpace ? .noSpace : .corrupt, revision: revision)
        }
        let outcome: MigrationOutcome
        do {
            switch command.action {
            case .attach, .acknowledge, .fence, .release, .detach:
                outcome = try applyToSlot(command, in: turn)
            case .dropBacklog:
                try StandbySlot.invalidate(in: turn)
                outcome = .done(0)
            case .start: outcome = try start(command, in: turn.transaction)
            default: outcome = try applyToRecord(command, in: &turn)
            }
        } catch let refusal as Refusal { return .refused(refusal.reason) }
        migration = try MigrationState(from: turn.transaction)
        return outcome
    }

    private func require(_ condition: Bool, _ reason: @autoclosure () -> String) throws {
        if !condition { throw Refusal(reason: reason()) }
    }

    private func start(_ command: MigrationCommand, in store: any OrderedTransaction) throws
        -> MigrationOutcome
    {
        let known: MigrationRecord? = try MigrationRecord.read(from: store)
        if let space: SpaceID = command.record.importedSpace, known == nil || known?.phase == .finished {
            return try start(command.record, into: space, after: known, in: store)
        }
        guard var record: MigrationRecord = known else {
            try require(migration.standby == nil, "this cluster has a standby")
            try require(
                try isEmpty(except: UInt8(clamping: command.number), in: store),
                "this cluster already holds data, and etcd's revisions can move only into a new, empty cluster"
            )
            try command.record.write(to: store)
            return .done(0)
        }
        try require(
            record.phase != .finished,
            "this cluster has already finished a migration, and etcd's revisions can move only into a new, empty cluster"
        )
        try require(
            record.source.kind == command.record.source.kind,
            "the migration from \(record.source.kind) has not finished; cut over first")
        try require(![.verifying, .fencing].contains(record.phase), "a verification or cutover is under way")
        if record.phase == .aborted {
            try require(record.source.secret.isEmpty, "an aborted standby cannot resume; create it again")
            (record.phase, record.isReleased) = (.loading, false)
            // The copy is replaced as a whole, so the source may be another one.
            if record.importedSpace != nil { record.position = -1 }
        }
        let secret: String = record.source.secret
        record.source = command.record.source
        (record.source.secret, record.follower, record.report) = (secret, 0, MigrationReport())
        try record.write(to: store)
        return .done(0)
    }

    /// The other state machines keep serving their clients.
    private func start(
        _ wanted: MigrationRecord, into space: SpaceID, after finished: MigrationRecord?,
        in store: any OrderedTransaction
    ) throws -> MigrationOutcome {
        try require(
            migration.standby == nil, "this cluster has a standby; detach it with synod migrate abort")
        try require(
            migration.heldLeases.isEmpty,
            "the etcd of the last migration may still renew leases; stop it, and run synod migrate retire")
        try require(
            try Self.isUnused(space, in: store),
            "this cluster already holds data of that API, which the migration would replace")
        var record: MigrationRecord = wanted
        record.hasLaterVersion = true
        if var finished {
            (finished.predecessor, finished.awaitsSourceEnd) = ([], false)
            (record.predecessor, record.sourceClusterID) = (finished.encoded, finished.sourceClusterID)
        }
        try record.write(to: store)
        return .done(0)
    }

    private func isEmpty(except space: UInt8, in reader: any OrderedReader) throws -> Bool {
        let others: [any Space.Type] = families.filter {
            !$0.judges && $0.id != .unmarked && $0.id.rawValue != space
        }
        return try (revision == 1 || space != 0) && !reader.cursor(in: .index).seekToFirst()
            && !others.contains { try FamilyTable.holdsAny(of: $0.id, in: reader) }
            && LedgerReader(reader).allLeases().allSatisfy { $0.id.space.rawValue == space }
    }

    private mutating func applyToRecord(_ command: MigrationCommand, in turn: inout Turn) throws
        -> MigrationOutcome
    {
        guard var record: MigrationRecord = try MigrationRecord.read(from: turn.transaction) else {
            try require(
                migration.standby == nil, "this cluster is the primary; run the command on its standby")
            throw Refusal(reason: "no migration has been started; run synod migrate start")
        }
        let outlastsCutover: Bool =
            [.noteServer, .retire].contains(command.action)
            || record.awaitsSourceEnd && [.claim, .report, .stage, .apply].contains(command.action)
        try require(
            record.phase != .finished || outlastsCutover,
            "the migration has finished, and this cluster accepts writes")
        switch command.action {
        case .request: try request(command.record.request, in: &record)
        case .noteServer: try note(command.record, in: &record)
        case .retire:
            try require(record.phase == .finished, "the migration has not finished")
            (record.awaitsSourceEnd, record.report) = (false, MigrationReport())
            try LeaseHold().write(to: turn.transaction)
        case .abort where record.position == 0 && record.source.secret.isEmpty:
            // Nothing was copied, so the cluster can be used again.
            for key: MetaKey in [.migration, .stagedPart] {
                try MigrationState.removeRows(of: key, in: turn.transaction)
            }
            if !record.predecessor.isEmpty {
                try record.predecessor.withUnsafeBytes { try MigrationRecord(stored: $0) }.write(
                    to: turn.transaction)
            }
            return .done(0)
        case .abort:
            record.phase = .aborted
            record.result = MigrationResult(isSuccess: false, "the migration was aborted")
            record.result.request = record.request.number
        case .claim:
            // The first claim after a start would report a failure of the earlier settings.
            if record.follower != 0 { record.report.problem = command.record.report.problem }
            record.follower = command.record.follower
        default:
            try require(command.record.follower == record.follower, "another follower has taken over")
            try follow(command, &record, in: &turn)
        }
        if record.phase != .fencing { record.ensemble.removeTails() }
        try record.write(to: turn.transaction)
        return .done(record.request.number)
    }

    private func note(_ sent: MigrationRecord, in record: inout MigrationRecord) throws {
        guard sent.id == record.id, let server: SourceServer = sent.ensemble.servers.first,
            let index: Int = record.ensemble.servers.firstIndex(where: { $0.name == server.name })
        else { throw Refusal(reason: "the server is not part of this migration's source") }
        record.ensemble.servers[index].agent = server.agent
    }

    private func request(_ wanted: MigrationRequest, in record: inout MigrationRecord) throws {
        try require(record.phase != .aborted, "the migration was aborted")
        try require(record.phase != .loading, "the first copy is not complete; see synod migrate status")
        try require(record.phase == .following || wanted.isForced, "a verification or cutover is under way")
        try require(record.attempt < Self.maxAttempts, "the cutover has failed too often; start again")
        let number: UInt64 = record.request.number + 1
        record.request = wanted
        record.request.number = number
        if wanted.isForced { record.attempt += 1 }
        record.phase = wanted.isForced ? .fencing : .verifying
    }

    private mutating func follow(
        _ command: MigrationCommand, _ record: inout MigrationRecord, in turn: inout Turn
    ) throws {
        let isOfRequest: Bool = command.record.result.request == record.request.number
        try require(
            (record.phase == .aborted) == (command.action == .noteReleased), "the migration was aborted")
        switch command.action {
        case .report: record.report = command.record.report
        case .describe where record.phase == .fencing:
            // The proof of the fence relies on the servers as they were when it began.
            if command.record.ensemble.spared.isEmpty { record.ensemble.spared = "" }
        case .describe:
            record.ensemble = command.record.ensemble.withReports(of: record.ensemble)
            record.hasLaterVersion = true
        case .stage:
            if command.number == 0 { try MigrationState.removeRows(of: .stagedPart, in: turn.transaction) }
            try turn.transaction.put(
                command.bytes, for: MetaKey.stagedPart.bytes(of: command.number), in: .meta)
        case .apply: try applyBatch(of: command, &record, in: &turn)
        case .conclude:
            try require(
                isOfRequest && [.verifying, .fencing].contains(record.phase), "the request has ended")
            (record.phase, record.result) = (.following, command.record.result)
        case .beginFence:
            try require(isOfRequest && record.phase == .verifying, "the request has ended")
            (record.phase, record.attempt) = (.fencing, record.attempt + 1)
        case .finish:
            try require(isOfRequest && record.phase == .fencing, "the request has ended")
            try applyBatch(of: command, &record, in: &turn)
            if let wanted: RevisionJump = command.jump { try jump(wanted, in: &turn) }
            try raiseTerm(above: command.sourceTerm, in: turn)
            record.awaitsSourceEnd = command.record.awaitsSourceEnd
            if record.awaitsSourceEnd {
                record.usersRevision = try Self.usersRevision(in: turn.transaction)
            }
            (record.phase, record.result, record.report) = (
                .finished, command.record.result, MigrationReport()
            )
            record.source.secret = ""
        case .noteReleased: (record.isReleased, record.report.problem) = (true, "")
        default: preconditionFailure("\(command.action) is not a follower's command")
        }
    }

    private mutating func applyBatch(
        of command: MigrationCommand, _ record: inout MigrationRecord, in turn: inout Turn
    ) throws {
        var bytes: [UInt8] = []
        for part: UInt64 in 0..<command.number {
            let key: [UInt8] = MetaKey.stagedPart.bytes(of: part)
            guard let staged: [UInt8] = try turn.transaction.value(of: key, in: .meta) else {
                throw Refusal(reason: "a part of the batch is missing")
            }
            try turn.allowance?.spend(bytes: staged.count)
            bytes += staged
        }
        guard let batch: MigrationBatch = try? MigrationBatch(decoding: (bytes + command.bytes)[...]) else {
            throw Refusal(reason: "the batch cannot be decoded")
        }
        let carriesLateUsers: Bool = record.phase == .finished && !batch.accessVersion.isEmpty
        if carriesLateUsers {
            try require(
                try migration.standby == nil
                    && Self.usersRevision(in: turn.transaction) == record.usersRevision,
                "this cluster has changed its users or attached a standby since the cutover")
        }
        if command.number > 0 { try MigrationState.removeRows(of: .stagedPart, in: turn.transaction) }
        let budget: ResponseBudget = exchange(&turn.responseBudget, with: .unwanted)
        defer { turn.responseBudget = budget }
        for item in batch.items {
            try turn.allowance?.spend(5 + item.payload.count >> 10)
            try apply(item, in: &turn)
        }
        try batch.hold?.write(to: turn.transaction)
        if carriesLateUsers { record.usersRevision = try Self.usersRevision(in: turn.transaction) }
        if batch.position != 0 { record.position = batch.position }
        if batch.sourceClusterID != 0 { record.sourceClusterID = batch.sourceClusterID }
        if !batch.accessVersion.isEmpty { record.accessVersion = batch.accessVersion }
        if batch.endsLoading { turn.consequences.hasLoadedSnapshot = true }
        if batch.endsLoading, record.phase == .loading { record.phase = .following }
    }

    private func applyToSlot(_ command: MigrationCommand, in turn: Turn) throws -> MigrationOutcome {
        if command.action == .attach {
            try require(
                migration.standby == nil,
                "the source already has a standby; to detach it, run synod migrate abort on the source")
            try require(
                !migration.isReadOnly && migration.importedSpace == nil,
                "the source is itself following another cluster")
            try command.slot.write(to: turn.transaction)
            return .done(0)
        }
        guard var slot: StandbySlot = migration.standby, slot.secret == command.slot.secret else {
            throw Refusal(reason: "the standby is not attached")
        }
        switch command.action {
        case .acknowledge: try slot.acknowledge(command.number, in: turn)
        case .fence:
            try require(command.number > slot.releasedAttempt, "the standby has given up this attempt")
            slot.fencedAttempt = max(slot.fencedAttempt, command.number)
        case .release: slot.releasedAttempt = max(slot.releasedAttempt, command.number)
        default:
            try slot.acknowledge(slot.last, in: turn)
            try MigrationState.removeRows(of: .standby, in: turn.transaction)
            return .done(slot.last)
        }
        try slot.write(to: turn.transaction)
        return .done(slot.last)
    }
}
