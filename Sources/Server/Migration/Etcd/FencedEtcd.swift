import CommandSupport
import Coordination
import NIOCore
import NIOPosix
import Runtime

/// Watches an etcd after the cutover. Its fence stops neither lease renewals nor changes of users.
///
/// An imported lease is held for as long as etcd could still renew it. While etcd does not respond, a lease stays held
/// unless its holder renews it here.
final class FencedEtcd {
    private let target: MigrationTarget
    private var source: EtcdSource?
    private var nextRound: NIODeadline = .now()
    private var failures: Int = 0
    /// The first reading of each held lease's remaining time, in the term that it names.
    private var readings: (term: UInt64, leases: [LeaseID: (seconds: Int64, time: NIODeadline)]) = (0, [:])
    /// The version of the source's users that could not be carried over.
    private var conflict: (version: String, problem: String)?

    init(_ target: MigrationTarget) { self.target = target }

    func watch() throws {
        let servers: [SourceServer] = target.record.ensemble.servers
        if !servers.isEmpty, servers.allSatisfy({ $0.agent.fencedAttempt > 0 }) {
            return try target.propose(MigrationCommand(.retire))
        }
        let start: NIODeadline = .now()
        guard start >= nextRound else { return pause(.milliseconds(100)) }
        let held: Set<LeaseID> = try target.server.read { try LeaseHold.read(from: $0).leases }
        let next: Set<LeaseID>
        if let live: Set<LeaseID> = askSource() {
            (next, target.problem) = (live, conflict?.problem ?? "")
        } else {
            next = try held.filter { try !isRenewedHereOrGone($0) }
            // One more round makes sure that a single failed call does not end the watch.
            if next.isEmpty, failures > 1 { return try target.propose(MigrationCommand(.retire)) }
            target.problem =
                next.isEmpty
                ? ""
                : "\(counted(next.count, "lease")) cannot expire, because the old etcd does not respond and may still renew "
                    + "leases; if it is stopped for good, run synod migrate retire"
        }
        if next != held {
            var batch = MigrationBatch()
            batch.hold = LeaseHold(next)
            try target.apply(batch)
        }
        if target.problem != target.record.report.problem { try target.reportIfDue() }
        nextRound = .now() + max(.seconds(1), (NIODeadline.now() - start) * 2)
    }

    /// The leases that the source would renew; nil if it does not say.
    private func askSource() -> Set<LeaseID>? {
        do {
            let opened: EtcdSource = try source ?? EtcdSource(target, offset: failures)
            source = opened
            let version: String = try opened.connection.accessVersion().text
            if version != target.record.accessVersion, version != conflict?.version {
                try carryUsersOver(from: opened, version)
            }
            let live: Set<LeaseID> = Set(try opened.leases().filter(\.isLive).map(\.id))
            failures = 0
            return live
        } catch {
            (source, failures) = (nil, failures + 1)
            return nil
        }
    }

    private func carryUsersOver(from source: EtcdSource, _ version: String) throws {
        var batch = MigrationBatch([try EtcdSource.users(of: source.download())])
        batch.accessVersion = version
        do { try target.apply(batch) } catch let refusal as MigrationTarget.Refusal {
            conflict = (
                version,
                "users or roles were changed on the old etcd, and were not carried over: \(refusal). Repeat the change here, "
                    + "stop the old etcd, and run synod migrate retire"
            )
        }
    }

    /// Only a renewal or an election gives a held lease more than one second.
    private func isRenewedHereOrGone(_ lease: LeaseID) throws -> Bool {
        let answer: ServiceAnswer = try target.server.call(
            .leaseTimeToLive(lease), on: MultiThreadedEventLoopGroup.singleton.any())
        guard case .leaseTimeToLive(let remaining, let granted) = answer else { return false }
        guard granted > 0 else { return true }
        if case let term = target.server.status.term, term != readings.term { readings = (term, [:]) }
        guard let first = readings.leases[lease] else {
            readings.leases[lease] = (remaining, .now())
            return false
        }
        let elapsed: Int64 = (NIODeadline.now() - first.time).nanoseconds / 1_000_000_000
        return remaining > 1 && remaining + elapsed > first.seconds + 1
    }
}
