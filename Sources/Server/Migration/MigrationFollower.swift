import AdminAPI
import Automata
import CommandSupport
import ConsulDialect
import Coordination
import Glibc
import NIOCore
import NIOPosix
import Runtime
import Synchronization
import ZooKeeperDialect

/// Runs the follower of a migration whenever this member is the leader of a cluster that has one.
package final class MigrationFollower: Sendable {
    private static let idleInterval: Duration = .milliseconds(200)

    private let server: Mutex<Server?> = Mutex(nil)
    private let notifier: Mutex<PromotionNotifier?> = Mutex(nil)

    package init() {}

    package var metrics: [ServiceMetric] {
        (try? server.withLock { $0 }?.read { try MigrationStatus($0, unixSeconds: time(nil)).metrics }) ?? []
    }

    /// - Parameter consul: this member's settings, which must suit a Consul source.
    package func start(on started: Server, consul: ConsulSettings, quorum: SourceQuorum, log: Reporter) {
        server.withLock { $0 = started }
        let created = PromotionNotifier(started, log: log)
        notifier.withLock { $0 = created }
        created.start()
        Task {
            while server.withLock({ $0 != nil }) {
                if (try? work(of: started)) != nil {
                    try? await onOwnThread { [self] in
                        let run = FollowerRun(started, consul: consul, quorum: quorum, log: log)
                        while let record: MigrationRecord = try work(of: started) { run.step(record) }
                    }
                }
                try await Task.sleep(for: Self.idleInterval)
            }
        }
    }

    /// It does not wait, because the source may not respond.
    package func stop() {
        server.withLock { $0 = nil }
        notifier.withLock { $0.take() }?.stop()
    }

    /// Nil unless this member has something to do.
    private func work(of started: Server) throws -> MigrationRecord? {
        guard server.withLock({ $0 != nil }) else { return nil }
        let status: ServiceStatus = started.status
        guard status.needsMigrationFollower, status.leaderID == status.memberID,
            let record: MigrationRecord = try started.read({ try MigrationRecord.read(from: $0) })
        else { return nil }
        return record.needsFollower ? record : nil
    }
}

/// The host of one `MigrationPlanner`, for as long as this member stays the leader.
private final class FollowerRun {
    private static let retryDelay: TimeAmount = .milliseconds(250)
    /// A problem is replicated, so its length is bounded.
    private static let maxProblemCharacters: Int = 1000

    private let server: Server
    private let consul: ConsulSettings
    private let quorum: SourceQuorum
    private let log: Reporter
    private var planner = MigrationPlanner()
    private var target: MigrationTarget?
    private var source: (any SourceConnection)?
    private var fencedEtcd: FencedEtcd?
    private var closing: (attempt: UInt64, changes: ClosingChanges)?
    private var failures: Int = 0
    private var warnings = Interval(.seconds(30))
    private var lastWarning: String = ""
    /// Stays in the status until the target makes progress, because a new connection may fail only after a while.
    private var lastFailure: (reason: String, position: Int64)?

    init(_ server: Server, consul: ConsulSettings, quorum: SourceQuorum, log: Reporter) {
        (self.server, self.consul, self.quorum, self.log) = (server, consul, quorum, log)
    }

    private var now: Instant { Instant(nanoseconds: NIODeadline.now().uptimeNanoseconds) }

    func step(_ record: MigrationRecord) {
        if target?.isSuperseded(by: record) == true {
            (planner, target, source) = (MigrationPlanner(), nil, nil)
        }
        target?.record = record
        let action: MigrationPlanner.Action = planner.next(record, at: now)
        do {
            planner.onOutcome(try perform(action, record), of: action, at: now)
        } catch {
            let cause = String(MigrationFailure(error).description.prefix(Self.maxProblemCharacters))
            let reason: String = cause + (record.source.credentialsRemedy(for: cause).map { ". " + $0 } ?? "")
            (target, source, failures) = (nil, nil, failures + 1)
            lastFailure = (reason, record.position)
            planner.onOutcome(.failed(reason), of: action, at: now)
            if exchange(&lastWarning, with: reason) != reason && record.phase == .fencing || warnings.isDue()
            {
                log(.warning, "the migration has failed and will retry: \(reason, as: "error")")
            }
            pause(Self.retryDelay)
        }
    }

    private func perform(_ action: MigrationPlanner.Action, _ record: MigrationRecord) throws
        -> MigrationPlanner.Outcome
    {
        if case .claim(let problem) = action {
            target = try MigrationTarget(server, record, problem: problem)
            fencedEtcd = nil
            return .done
        }
        guard let target else { throw MigrationFailure("the follower has no claim") }
        switch action {
        case .wait, .claim: break
        case .follow:
            try connection(to: target).follow()
            let isCaughtUp: Bool = target.takeCaughtUp()
            if isCaughtUp || target.position != lastFailure?.position { lastFailure = nil }
            // What a cutover waits for stays visible between its tries.
            try report(record.phase == .verifying ? target.problem : lastFailure?.reason ?? "", to: target)
            return isCaughtUp ? .done : .pending("the target does not catch up with the source")
        case .verify:
            let result: MigrationResult = try connection(to: target).verify()
            _ = target.takeCaughtUp()
            return .compared(result)
        case .prepare:
            let outcome: MigrationPlanner.Outcome = try connection(to: target).prepare()
            guard target.record.hasLaterVersion else { return .refused(MigrationTarget.olderMemberRefusal) }
            return try reporting(outcome, to: target)
        case .fence(let attempt):
            return try reporting(try connection(to: target).fence(attempt: attempt), to: target)
        case .watchSource:
            if fencedEtcd == nil { fencedEtcd = FencedEtcd(target) }
            try fencedEtcd?.watch()
        case .drain: closing = (record.attempt, try connection(to: target).drain())
        case .release(let attempt, let isLast):
            let hasFence: Bool = kind(of: record) == .synod || kind(of: record) == .etcd && attempt > 0
            if hasFence { try connection(to: target).release(attempt: attempt, isLast: isLast) }
        case .propose(let kind, let result): try propose(kind, result, record, to: target)
        }
        return .done
    }

    private func reporting(_ outcome: MigrationPlanner.Outcome, to target: MigrationTarget) throws
        -> MigrationPlanner.Outcome
    {
        if case .pending(let obstacle) = outcome {
            try report(String(obstacle.prefix(Self.maxProblemCharacters)), to: target)
        }
        return outcome
    }

    private func report(_ problem: String, to target: MigrationTarget) throws {
        target.problem = problem
        try target.reportIfDue()
    }

    private func propose(
        _ action: MigrationCommand.Action, _ result: MigrationResult, _ record: MigrationRecord,
        to target: MigrationTarget
    ) throws {
        var result: MigrationResult = result
        guard action == .finish else {
            let stopped: [SourceServer] = record.ensemble.servers.filter {
                $0.agent.fencedAttempt == record.attempt
            }
            if action == .conclude, record.phase == .fencing, !stopped.isEmpty {
                result.text +=
                    "\nsynod migrate fence now lifts its fences; then start \(stopped.map(\.label).joined(separator: ", "))"
            }
            let silent: [SourceServer] = record.ensemble.servers.filter {
                $0.agent.isPresent && $0.agent.fencedAttempt != record.attempt
            }
            if action == .conclude, record.phase == .fencing, !silent.isEmpty {
                result.text +=
                    "\nif one of \(silent.map(\.name).joined(separator: ", ")) has stopped, "
                    + "run synod migrate fence there again, and then start it"
            }
            var command = MigrationCommand(action)
            command.record.result = result
            return try target.propose(command)
        }
        var changes: ClosingChanges =
            try closing.flatMap { $0.attempt == record.attempt ? $0.changes : nil }
            ?? closingWithoutSource(record, target)
        if kind(of: record) == .synod {
            let members: [ServiceMember] = server.status.members
            changes.items += try target.scan {
                try MemberNodes.keepingNodes(ofOthersThan: members, in: CatalogReader($0))
            }
            .map { MigrationItem($0.command) }
        }
        result.text = ([result.text] + changes.notices).joined(separator: "\n")
        try target.finish(
            with: changes, result, jumps: !planner.hasAllWrites && !record.request.keepsRevisions)
        source = nil
        log(.info, "the migration has finished, and the cluster accepts writes: \(result.text, as: "result")")
    }

    private func kind(of record: MigrationRecord) -> SourceKind? { SourceKind(rawValue: record.source.kind) }

    private func closingWithoutSource(_ record: MigrationRecord, _ target: MigrationTarget) throws
        -> ClosingChanges
    {
        switch kind(of: record) {
        case .etcd?: EtcdSource.closing(leases: nil)
        case .zookeeper?: try ZooKeeperSource.closingWithoutLogs(at: record.position)
        case .consul?: try ConsulSource.closingWithoutSnapshot(for: target)
        case .synod?, nil: ClosingChanges()
        }
    }

    private func connection(to target: MigrationTarget) throws -> any SourceConnection {
        if let source { return source }
        let opened: any SourceConnection =
            switch kind(of: target.record) {
            case .etcd?: try EtcdSource(target, offset: failures)
            case .zookeeper?: ZooKeeperSource(target, quorum)
            case .consul?: try ConsulSource(target, offset: failures, own: consul)
            case .synod?: try PrimarySource(target, offset: failures)
            case nil: throw MigrationFailure("this release cannot follow \(target.record.source.kind)")
            }
        source = opened
        return opened
    }
}
