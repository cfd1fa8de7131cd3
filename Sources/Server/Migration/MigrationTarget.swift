import AdminAPI
import CommandSupport
import Coordination
import NIOCore
import NIOPosix
import Runtime

/// This cluster, as its follower sees it under one claim.
final class MigrationTarget {
    /// The ledger has refused a command.
    struct Refusal: Error, CustomStringConvertible { let description: String }

    /// A source collects about this much for one batch, so that most batches are a single command.
    static let batchBytes: Int = 768 << 10
    static let olderMemberRefusal: String =
        "a member of this cluster is down or runs an earlier release; start or upgrade it first"
    private static let partBytes: Int = 1 << 20
    /// A fenced source still holds elections, and clients see their terms.
    private static let termMargin: UInt64 = 1 << 16

    let server: Server
    var record: MigrationRecord
    /// What the follower waits for.
    var problem: String = ""
    private let claim: UInt64 = .random(in: 1 ... .max)
    /// The oldest position of the source that the target has not reached, and when the source had it.
    private var goal: (position: Int64, unixMilliseconds: Int64)?
    private var sourcePosition: Int64 = 0
    private var currentUnixMilliseconds: Int64
    private var hasCaughtUp: Bool = false
    private var reports = Interval(.seconds(1))

    init(_ server: Server, _ record: MigrationRecord, problem: String) throws {
        (self.server, self.record) = (server, record)
        currentUnixMilliseconds = record.report.currentUnixMilliseconds
        var command = MigrationCommand(.claim)
        command.record.report.problem = problem
        try propose(command)
    }

    var position: Int64 { record.position }

    /// An operator or another follower has ended this claim.
    func isSuperseded(by record: MigrationRecord) -> Bool { record.follower != claim }

    func propose(_ command: MigrationCommand) throws {
        var command: MigrationCommand = command
        command.record.follower = claim
        let answer: ServiceAnswer
        do {
            answer = try server.call(
                .command(command.command), on: MultiThreadedEventLoopGroup.singleton.any())
        } catch ServiceError.notUnderstoodByAll where [.finish, .describe].contains(command.action) {
            throw ServiceError.notUnderstoodByAll
        } catch {
            throw MigrationFailure(
                "this cluster has not accepted a change of the source: \(AdminFailure(error).message)")
        }
        if case .outcome(MigrationOutcome.refused(let reason), _) = answer {
            throw Refusal(description: reason)
        }
        record = try server.read { try MigrationRecord.read(from: $0) } ?? record
    }

    /// Whether every member understands `KeyIndexImport`, and with it all earlier commands of Consul's state machine.
    ///
    /// A member checks that for a command that it proposes, but not for the items of a batch. So this proposes such a
    /// command, which changes nothing.
    func canImportKeyIndexes() throws -> Bool {
        do {
            _ = try server.call(
                .command(KeyIndexImport([]).command), on: MultiThreadedEventLoopGroup.singleton.any())
            return true
        } catch ServiceError.notUnderstoodByAll {
            return false
        } catch {
            throw MigrationFailure(
                "this cluster has not accepted a change of the source: \(AdminFailure(error).message)")
        }
    }

    /// Applies the batch atomically, whatever its size. `command` is `apply` or `finish`.
    func apply(_ batch: MigrationBatch, by command: MigrationCommand = MigrationCommand(.apply)) throws {
        // A standby gets this command from its primary.
        if batch.items.contains(where: { $0.holds(SessionRestore.self) }), try !canImportKeyIndexes() {
            throw MigrationFailure(Self.olderMemberRefusal)
        }
        var (rest, last): (ArraySlice<UInt8>, MigrationCommand) = (batch.encoded[...], command)
        while rest.count > Self.partBytes {
            var part = MigrationCommand(.stage, number: last.number)
            part.bytes = Array(rest.prefix(Self.partBytes))
            try propose(part)
            (rest, last.number) = (rest.dropFirst(Self.partBytes), last.number + 1)
        }
        last.bytes = Array(rest)
        last.carriesLaterCommands = batch.items.contains {
            $0.holds(SequenceCounters.self) || $0.holds(SessionRestore.self)
        }
        try propose(last)
        noteProgress()
    }

    /// Records the source's servers. That waits until every member runs this release.
    func describe(_ ensemble: SourceEnsemble) throws {
        guard !record.hasLaterVersion || ensemble.withReports(of: record.ensemble) != record.ensemble else {
            return
        }
        var command = MigrationCommand(.describe)
        command.record.ensemble = ensemble
        do { try propose(command) } catch ServiceError.notUnderstoodByAll {}
    }

    /// Applies the changes and makes the cluster writable.
    ///
    /// - Parameter jumps: raises the revision above any that the source can have issued after its last change that has arrived.
    func finish(with changes: ClosingChanges, _ result: MigrationResult, jumps: Bool) throws {
        let clock = RevisionJump(toClockAt: PointInTime.nowUnixMilliseconds)
        var plain = MigrationCommand(.finish)
        plain.record.result = result
        var (batch, command): (MigrationBatch, MigrationCommand) = (
            MigrationBatch(changes.items, position: changes.position), plain
        )
        if jumps { command.jump = clock }
        // A standby that release 0.5 has created has no `keptSecret` yet. During an alarm, only an empty batch is accepted.
        if record.keptSecret.isEmpty, server.status.alarms.isEmpty {
            batch.accessVersion = record.source.secret
        }
        if record.importedSpace == nil {
            command.sourceTerm =
                changes.term.map { $0 + Self.termMargin } ?? clock.counter(after: server.status.term)
        }
        (batch.hold, command.record.awaitsSourceEnd) = (
            changes.heldLeases.map(LeaseHold.init), changes.heldLeases != nil
        )
        do {
            do { try apply(batch, by: command) } catch ServiceError.notUnderstoodByAll where jumps {
                // A member with release 0.5 cannot refuse single revisions, so etcd's whole history must go. That of the APIs
                // that were serving has lost nothing.
                command.jump?.raisesSequences = false
                command.jump?.marksCompacted = record.importedSpace == nil
                try apply(batch, by: command)
            }
        } catch ServiceError.notUnderstoodByAll where record.request.isForced {
            // A cutover that is forced must not wait for a member that is down or older.
            batch.hold = nil
            if jumps {
                let revision: Int64 = clock.revision(after: max(server.status.revision, batch.position))
                batch.items += [
                    try MigrationItem(advancingTo: revision),
                    MigrationItem(KeyValueCommand.compact(revision: revision).command),
                ]
            }
            plain.record.result.text +=
                "\na member is down or runs an earlier release, so the term and the counters were not raised; restart all clients"
            try apply(batch, by: plain)
        }
    }

    /// Reads a view of the store, for as long as it takes.
    func scan<Value>(_ body: (any OrderedReader) throws -> Value) throws -> Value {
        do {
            let view: any OrderedView = try server.openView()
            defer { view.close() }
            return try body(view)
        } catch let error as StoreError {
            server.note(failedReading: error)
            throw error
        }
    }

    // MARK: Lag

    /// The source has just said that this is its latest change.
    func observe(sourcePosition: Int64) {
        self.sourcePosition = sourcePosition
        if goal == nil { goal = (sourcePosition, PointInTime.nowUnixMilliseconds) }
        noteProgress()
    }

    private func noteProgress() {
        guard let reached = goal, position >= reached.position, record.phase != .loading else { return }
        (goal, currentUnixMilliseconds) = (nil, reached.unixMilliseconds)
        hasCaughtUp = PointInTime.nowUnixMilliseconds - reached.unixMilliseconds < 1000
    }

    /// Whether the target has been less than a second behind since the last call.
    func takeCaughtUp() -> Bool { exchange(&hasCaughtUp, with: false) }

    func reportIfDue() throws {
        guard problem != record.report.problem || reports.isDue() else { return }
        var command = MigrationCommand(.report)
        command.record.report.behind = max(0, sourcePosition - position)
        command.record.report.currentUnixMilliseconds = currentUnixMilliseconds
        command.record.report.problem = problem
        try propose(command)
    }
}
