import Coordination
import NIOCore
import Synchronization

// Reports membership changes, so that the process can keep its dynamic configuration file current.
extension ZooKeeperServer {
    private static let ensembleInterval: TimeAmount = .milliseconds(200)

    /// Calls `onChange` on a background thread with the `server.N` lines of the ensemble whenever they have changed.
    /// Calls do not overlap.
    package func followEnsemble(on eventLoop: any EventLoop, onChange: @escaping @Sendable ([UInt8]) -> Void)
    {
        let follower = EnsembleFollower(ClusterConfiguration.lines(settings.servers))
        let task: RepeatedTask = eventLoop.scheduleRepeatedAsyncTask(
            initialDelay: Self.ensembleInterval, delay: Self.ensembleInterval
        ) { [self] _ in
            guard let lines: [UInt8] = try? ensembleLines(), follower.isNew(lines) else {
                return eventLoop.makeSucceededVoidFuture()
            }
            let done: EventLoopPromise<Void> = eventLoop.makePromise()
            reads.submit(for: ObjectIdentifier(follower)) {
                onChange(lines)
                done.succeed()
            }
            return done.futureResult
        }
        keep(task)
    }

    /// Nil until the members have changed, and while they do not include this server, which could not restart from
    /// such a list.
    private func ensembleLines() throws -> [UInt8]? {
        let status: ServiceStatus = service.status
        guard status.configurationEpoch > 1, status.isEnsemble(file: settings.servers),
            status.members.contains(where: { $0.id == status.memberID && !$0.peerURLs.isEmpty })
        else { return nil }
        let node: TreeNode? = try service.read { try TreeReader($0).node(at: ClusterConfiguration.path) }
        return ClusterConfiguration.lines(ClusterConfiguration(status, node, file: settings.servers).servers)
    }
}

/// Remembers the lines that were reported last.
private final class EnsembleFollower: Sendable {
    private let reported: Mutex<[UInt8]>

    init(_ lines: [UInt8]) { reported = Mutex(lines) }

    func isNew(_ lines: [UInt8]) -> Bool { reported.withLock { exchange(&$0, with: lines) != lines } }
}
