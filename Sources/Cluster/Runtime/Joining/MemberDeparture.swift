import Automata
import Coordination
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

    static let markName: String = "left-the-cluster"

    private let directory: DataDirectory
    private let report: Reporter
    private let left: @Sendable () -> Void
    private let phase: Mutex<Phase> = Mutex(.member)

    /// Throws if the directory's member has left.
    init(_ directory: DataDirectory, report: Reporter, left: @escaping @Sendable () -> Void) throws {
        guard try directory.read(Self.markName) == nil else {
            throw ServerError(
                .foreignDirectory,
                "the member in \(directory.path) has left its cluster with synod leave. To join as a new member, "
                    + "delete that directory and start the server with --join")
        }
        self.directory = directory
        self.report = report
        self.left = left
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
                try directory.replace(Self.markName, with: Array("This member has left its cluster.\n".utf8))
            } catch {
                report(.warning, "cannot record in the data directory that this member has left: \(error)")
            }
            report(.info, "this member has left the cluster and stops")
            left()
            return true
        }
    }
}
