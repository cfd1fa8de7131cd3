import AdminAPI
import AdminCLI
import CommandSupport
import Coordination
import NIOCore
import Runtime
import Synchronization

/// After a forced promotion, tells the members of the former primary to stop, for as long as this member is the leader.
///
/// A lost site can return at any time, so the calls never end. A starting member of a primary waits for one before it
/// serves clients; see `Lifecycle.standbyListeningTime`.
final class PromotionNotifier: Sendable {
    private enum Outcome: Equatable {
        case stopped
        /// The member runs release 0.5, and its cluster now refuses requests.
        case fenced
        /// The member belongs to a cluster of which this one was never the standby, or which has detached it.
        case unrelated
        case unreachable
    }

    private static let intervalSeconds: Int64 = 1
    /// For a member that needs no further call while it runs.
    private static let slowIntervalSeconds: Int64 = 30
    private static let patienceSeconds: Int64 = 2

    private let server: Server
    private let log: Reporter
    private let isRunning: Atomic<Bool> = Atomic(true)

    init(_ server: Server, log: Reporter) { (self.server, self.log) = (server, log) }

    func start() {
        Task {
            while isRunning.load(ordering: .relaxed) {
                if let promotion: MigrationRecord = forcedPromotion() { await notifyAll(of: promotion) }
                try await Task.sleep(for: .seconds(Self.intervalSeconds))
            }
        }
    }

    /// It does not wait, because the former primary may not respond.
    func stop() { isRunning.store(false, ordering: .relaxed) }

    private var isResponsible: Bool {
        guard isRunning.load(ordering: .relaxed) else { return false }
        let status: ServiceStatus = server.status
        return status.leaderID == status.memberID && status.sourceClusterID != 0
    }

    private func forcedPromotion() -> MigrationRecord? {
        guard isResponsible,
            let promotion: MigrationRecord = try? server.read({
                try MigrationRecord.read(from: $0)?.promotion
            })
        else { return nil }
        return promotion.request.isForced && !promotion.keptSecret.isEmpty ? promotion : nil
    }

    /// Each address has a thread, so that one that does not respond delays no other.
    private func notifyAll(of promotion: MigrationRecord) async {
        let urls: [ServerURL] = (try? promotion.source.urls()) ?? []
        let tasks: [Task<Void, any Error>] = urls.map { (url: ServerURL) in
            Task { try await onOwnThread { self.keepNotifying(url, of: promotion) } }
        }
        for task: Task<Void, any Error> in tasks { _ = await task.result }
    }

    private func keepNotifying(_ url: ServerURL, of promotion: MigrationRecord) {
        var (last, nextCall): (Outcome?, NIODeadline) = (nil, .distantPast)
        while isResponsible {
            let start: NIODeadline = .now()
            if start >= nextCall {
                let (outcome, line): (Outcome, LogLine) = notify(url, of: promotion)
                if outcome != last { log(outcome == .stopped || outcome == .fenced ? .warning : .info, line) }
                // A member that has just found its leader may refuse once, before it has caught up.
                if outcome == last, outcome == .fenced || outcome == .unrelated {
                    nextCall = start + .seconds(Self.slowIntervalSeconds)
                }
                last = outcome
            }
            let rest: TimeAmount = (start + TimeAmount.seconds(Self.intervalSeconds)) - NIODeadline.now()
            if rest > .zero { pause(rest) }
        }
    }

    private func notify(_ url: ServerURL, of promotion: MigrationRecord) -> (Outcome, LogLine) {
        let member: LogLine = "the former primary's address \(url.text, as: "address")"
        do {
            let client: AdminClient = try promotion.source.adminClient(
                url, authorization: "Standby " + promotion.keptSecret)
            do {
                _ = try client.send(.POST, "standby/promoted", patienceSeconds: Self.patienceSeconds)
                return (.stopped, member + " has responded, and its cluster stops")
            } catch let failure as AdminFailure where failure.status == 404 {
                _ = try client.send(
                    .POST, "standby/fence", ["number": "\(promotion.attempt)"],
                    patienceSeconds: Self.patienceSeconds)
                return (
                    .fenced,
                    member + " has a server of an earlier release, whose cluster is now fenced; stop it"
                )
            }
        } catch let failure as AdminFailure where failure.status == 403 {
            return (
                .unrelated, member + " has a server that is not this cluster's primary, and it keeps running"
            )
        } catch {
            let reason: String = MigrationFailure(error).description
            let cause: LogLine = " does not take the order to stop, which is repeated: \(reason, as: "error")"
            return (.unreachable, member + cause)
        }
    }
}
