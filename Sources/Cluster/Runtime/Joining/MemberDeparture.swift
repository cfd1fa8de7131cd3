import Automata
import Coordination
import Lifecycle
import Member
import NIOCore
import Synchronization
import WriteAheadLog

/// Removes this member from its cluster at the operator's request, and keeps its data directory from starting again.
final class MemberDeparture: Sendable {
    private enum Phase {
        case member
        /// The removal has been proposed, and may take effect even if its request times out.
        case leaving
        case left
    }

    private let directory: DataDirectory
    private let report: Reporter
    private let control: MemberControl
    private let phase: Mutex<Phase> = Mutex(.member)

    init(_ directory: DataDirectory, control: MemberControl, report: Reporter) {
        (self.directory, self.control, self.report) = (directory, control, report)
    }

    /// Blocks until the member has left, or throws a `ServerError` that says why it has not.
    func leave(_ server: Server, on loop: any EventLoop) throws {
        if phase.withLock({ $0 == .left }) { return }
        if let objection = MembershipRules.objection(toLeaving: server.status) {
            throw ServerError(.failed, objection)
        }
        do {
            try server.call(.linearizableRead, on: loop)
        } catch {
            throw ServerError(.failed, error.membershipReason)
        }
        try loop.makeFutureWithTask { await server.handOver() }.wait()
        phase.withLock { if $0 == .member { $0 = .leaving } }
        do {
            try server.call(.changeMembers(.remove(ProcessID(server.status.memberID))), on: loop)
        } catch {
            if phase.withLock({ $0 == .left }) { return }
            guard error == .unsuitableChange else {
                throw ServerError(
                    .failed, error.membershipReason + ". If the removal still takes effect, the member exits")
            }
            phase.withLock { if $0 == .leaving { $0 = .member } }
            throw ServerError(.failed, "the leader found that the remaining members would have no quorum")
        }
        _ = onRemoved()
    }

    /// The member has been removed. Returns whether it had asked for that. Any thread.
    func onRemoved() -> Bool {
        phase.withLock { phase in
            guard phase == .leaving else { return phase == .left }
            phase = .left
            do {
                try LifecycleFiles.record(.left, in: directory)
            } catch {
                report(.warning, "cannot record in the data directory that this member has left: \(error)")
            }
            report(.info, "this member has left the cluster and stops")
            control.requestExit(.left)
            return true
        }
    }
}
